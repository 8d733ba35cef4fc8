// The shared style sheets come first, so that a view's rules can override them.
import "./ui/tokens.css";
import "./ui/base.css";
import "./ui/controls.css";
import "./ui/components.css";
import "./shell/shell.css";

import { render } from "preact";
import { startSession } from "./api/session";
import { startStream } from "./api/stream";
import { App } from "./shell/app";
import { installShortcuts } from "./shell/shortcuts";

startSession();
startStream();
installShortcuts();
render(<App />, document.body);
