import { call, RequestError, toApiError, watchEvents } from "./client";
import { connection, reconnections } from "./connection";
import { read } from "./read";
import { Store, useStore } from "./store";
import { visible } from "./tabs";
import { rejections, token } from "./token";
import type { ApiError, Response, Schemas } from "./types";

/** Each refresh notices changed permissions, and keeps the login of a visible tab from expiring. */
const refreshEveryMs = 15_000;

/** Marks a token that the user entered. Logging out does not revoke it, because other programs may use it. */
const enteredKey = `holdfast.tokenEntered:${location.pathname}`;

export interface Session {
  /** In "expired", the view stays mounted behind the login form, so that no draft is lost. */
  phase: "starting" | "login" | "ready" | "expired";
  member: string;
  user: string | undefined;
  readOnly: boolean;
  /** Undefined if the user may do everything. */
  rights: Schemas["Auth.Right"][] | undefined;
  /** The reason why the session could not be started. */
  error: ApiError | undefined;
}

export const session = new Store<Session>({
  phase: "starting",
  member: "",
  user: undefined,
  readOnly: true,
  rights: [],
  error: undefined,
});

export function useSession(): Session {
  return useStore(session);
}

export function isLoopback(host: string): boolean {
  return /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(host);
}

async function allowsRemoteWrites(): Promise<boolean> {
  const config = (await (await fetch("config.json")).json()) as { mode: string };
  return config.mode === "write";
}

/** Tests for a client certificate with a watch, because a browser logs every status 401 as an error. */
async function hasCertificate(): Promise<boolean> {
  if (location.protocol !== "https:") return false;
  const controller = new AbortController();
  const watches = [{ id: "probe", keys: { range: { key: "probe" }, startRevision: 1 } }];
  try {
    for await (const { event, data } of watchEvents({ watches }, controller.signal)) {
      if (event === "watching") return true;
      if (event === "ended") return data.error.code !== "not_logged_in";
    }
    return false;
  } finally {
    controller.abort();
  }
}

/**
 * Returns undefined if the member does not know the token and has no leader. Only the leader could tell an
 * invalid token from a new one, so the member waits for a leader instead of rejecting the token.
 */
async function readCaller(): Promise<Response<"auth/show"> | undefined> {
  const hasNoLeader = () => connection.value.state === "noLeader";
  try {
    return await read("auth/show", hasNoLeader() ? { call: { timeoutMs: 1000 } } : {});
  } catch (thrown) {
    if (thrown instanceof RequestError && thrown.error.code === "unavailable" && hasNoLeader()) return;
    throw thrown;
  }
}

async function readSession(): Promise<Partial<Session>> {
  const { member } = await read("cluster/self", {});
  session.update({ member: member.name });
  if (member.authMode !== "on") {
    token.set(undefined);
    const readOnly = !isLoopback(location.hostname) && !(await allowsRemoteWrites());
    return { phase: "ready", user: undefined, rights: undefined, readOnly };
  }
  if (token.value === undefined && !(await hasCertificate())) return { phase: loginPhase() };
  const caller = await readCaller();
  if (!caller) return { phase: loginPhase() };
  const { users, roles } = caller;
  const rights = users[0]?.roles.includes("root") ? undefined : roles.flatMap((role) => role.rights);
  return { phase: "ready", user: users[0]?.name, rights, readOnly: false };
}

function loginPhase(): Session["phase"] {
  return session.value.user === undefined ? "login" : "expired";
}

let lastRefresh = 0;

async function refresh(): Promise<void> {
  const thisRefresh = ++lastRefresh;
  const fields = await readSession().catch((thrown: unknown) => ({ error: toApiError(thrown) }));
  if (thisRefresh === lastRefresh) session.update({ error: undefined, ...fields });
}

export function startSession(): void {
  const refreshIfReachable = () => {
    if (visible.value && connection.value.state !== "unreachable") void refresh();
  };
  rejections.subscribe(() => {
    session.update({ phase: loginPhase() });
    token.set(undefined);
    void refresh(); // Authentication may have been disabled, which also ends all logins.
  });
  visible.subscribe(refreshIfReachable);
  connection.subscribe(() => session.value.error && refreshIfReachable());
  reconnections.subscribe(() => void refresh());
  setInterval(refreshIfReachable, refreshEveryMs);
  void refresh();
}

/** Returns the error if the login has failed. */
export async function logIn(user: string, password: string): Promise<ApiError | undefined> {
  const outcome = await call("auth/logIn", { user, password });
  if (outcome.status !== "ok") return outcome.error;
  token.set(outcome.value.token);
  sessionStorage.removeItem(enteredKey);
  await refresh();
  return session.value.error;
}

/** Unlike a password, a token needs no quorum. Returns the error if the member rejects the token. */
export async function logInWithToken(text: string): Promise<ApiError | undefined> {
  // Other characters cannot be sent in a header.
  if (!/^[!-~]+$/.test(text)) return { code: "invalid_token", message: "this text is not a token" };
  token.set(text);
  const message = "this member does not know the token, and cannot verify it without a quorum";
  const error = await readCaller().then(
    (caller) => (caller ? undefined : { code: "unavailable", message }),
    toApiError,
  );
  if (error) {
    token.set(undefined);
    return error;
  }
  sessionStorage.setItem(enteredKey, "1");
  await refresh();
  return session.value.error;
}

/** Reloads the page, so that the next user finds no data or draft of this user. */
export async function logOut(): Promise<void> {
  if (!sessionStorage.getItem(enteredKey)) await call("auth/logOut", { call: { timeoutMs: 1000 } });
  sessionStorage.clear();
  location.replace(location.pathname);
}
