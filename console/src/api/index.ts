export { compareBytes, fromBytes, toBytes } from "./bytes";
export { call, read, RequestError } from "./client";
export { useConnection } from "./connection";
export { type Live, useLive, useWatch } from "./live";
export { type Access, can, canPrefix, type Kind, scopes } from "./permissions";
export { useSession } from "./session";
export type { ApiError, Bytes, Int64, Outcome, Request, Response, Schemas, Watch, WatchEvent } from "./types";
