import { useEffect, useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { useSession } from "../api";
import { Button, Card, Command, Empty, href, navigate, Notice, Page, useRoute } from "../ui";
import { sentence, Toast } from "../ui/status";
import { ConnectionBanner, ReadOnlyBanner } from "./banners";
import { ExpiredLogin, LoginPage } from "./login";
import { Sidebar } from "./sidebar";
import { offeredViews, startPath, views } from "./views";

export function App() {
  const { phase, user } = useSession();
  const { view, rest } = useRoute();
  const main = useRef<HTMLElement>(null);

  // When a link removes itself by navigating, keyboard users continue at the new content.
  const visited = useRef(false);
  useEffect(() => {
    const lostFocus = visited.current && document.activeElement === document.body;
    if (lostFocus) main.current?.focus({ preventScroll: true });
    visited.current = true;
  }, [view, rest]);
  useEffect(() => scrollTo(0, 0), [view]);
  useLayoutEffect(() => {
    if (user !== undefined && view === "") navigate(href(startPath()), { replace: true });
  }, [user]);

  if (phase === "login") return <LoginPage />;
  return (
    <div class="shell">
      <Sidebar onSkip={() => main.current?.focus()} />
      <main ref={main} tabIndex={-1}>
        {phase === "starting" ? (
          <Starting />
        ) : (
          <>
            <ConnectionBanner />
            <ReadOnlyBanner />
            <CurrentView key={`${view}/${user}`} path={view} />
          </>
        )}
        {phase === "expired" && <ExpiredLogin />}
        <Toast />
      </main>
    </div>
  );
}

function Starting() {
  const { error } = useSession();
  if (!error) return <p class="loading" role="status">Connecting…</p>;
  // Behind a proxy, the member's message cannot name the host that the browser uses.
  const option = `--allow-host ${location.hostname}`;
  return (
    <Page title="Not connected">
      <Notice tone="bad" title="The console could not start">
        <p>{sentence(error.message)} The console keeps trying.</p>
        {error.code === "permission_denied" && !error.message.includes(option) && (
          <p>
            To allow this host name, start the member with <code>{option}</code>.
          </p>
        )}
      </Notice>
    </Page>
  );
}

function CurrentView({ path }: { path: string }) {
  const { user = "USER" } = useSession();
  const [crash, retry] = useErrorBoundary((error) => console.error(error)) as [unknown, () => void];
  const view = views.find((candidate) => candidate.path === path);

  if (!view) {
    return (
      <Page title="Page not found">
        <p>The console has no page at this address. <a href={href("")}>Go to the start page.</a></p>
      </Page>
    );
  }
  if (view.needs && !offeredViews().includes(view)) {
    const [access, kind] = view.needs;
    return (
      <Page title={view.label}>
        <Card>
          <Empty icon="user" title="You do not have access to this view">
            <p>An administrator can grant the permission to a role of the user {user}:</p>
            <Command args={["role", "grant", "ROLE", access, kind === "cluster" ? kind : `${kind}:PREFIX`]} />
          </Empty>
        </Card>
      </Page>
    );
  }
  if (crash) {
    return (
      <Page title={view.label}>
        <Notice tone="bad" title="This view crashed" actions={<Button small onClick={retry}>Retry</Button>}>
          The cause is a bug in the console. The browser's log has the details.
        </Notice>
      </Page>
    );
  }
  return <view.component />;
}
