import { Store } from "./store";
import type { ApiError } from "./types";

// Every member and path prefix of one host shares sessionStorage, and may belong to another cluster.
const storageKey = `holdfast.token:${location.pathname}`;

/** The login token of this tab. It is never stored in a cookie, so no other site can make use of it. */
export const token = new Store(sessionStorage.getItem(storageKey) ?? undefined);
token.subscribe(() => {
  if (token.value === undefined) sessionStorage.removeItem(storageKey);
  else sessionStorage.setItem(storageKey, token.value);
});

/** Counts the requests that the member has rejected for lack of a valid login. */
export const rejections = new Store(0);

/** Ignores the rejection of a request that was sent before the latest login. */
export function noteRejection(error: ApiError, sentToken: string | undefined): void {
  if (error.code !== "invalid_token" && error.code !== "not_logged_in") return;
  if (sentToken === token.value) rejections.set(rejections.value + 1);
}
