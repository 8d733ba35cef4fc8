export { type Loss, readLosses } from "./losses";
export type { Event, EventFilter, EventKind } from "./pages";
export { Timeline } from "./timeline";
export { KIND_LABELS } from "./wording";
