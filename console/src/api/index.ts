export { compareBytes, fromBytes, toBytes } from "./bytes";
export { call, PARTLY_APPLIED, RequestError } from "./client";
export { useConnection, useStale } from "./connection";
export { type Live, useLive, useWatch } from "./live";
export { collect, type Collected } from "./pages";
export { type Access, can, canPrefix, keyRangeOf, type Kind, scopes } from "./permissions";
export { read } from "./read";
export { useSession } from "./session";
export type { ApiError, Bytes, Int64, Outcome, Request, Response, Schemas, Watch, WatchEvent } from "./types";
