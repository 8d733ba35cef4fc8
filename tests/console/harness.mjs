// Everything that a console test imports.
export { startCluster } from "./cluster.mjs";
export { MARKUP, consoleUrl, expectFailedRequests, openPage } from "./browser.mjs";
export { checkAccessibility, checkNarrowLayout, checkView, screenshots } from "./view_checks.mjs";
export { eventually } from "./processes.mjs";
