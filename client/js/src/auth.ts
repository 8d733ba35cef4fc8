// Ref: docs/internals/client-protocol.md, "Authentication".
import { hasCode, RejectedError } from "./errors.js";
import { Failure } from "./failure.js";
import type { Config, Credentials } from "./options.js";
import { now } from "./time.js";
import { type Limits, settles } from "./waiting.js";

const WRONG_PASSWORD_PAUSE_MS = 5000;
const AUTH_OFF_PAUSE_MS = 60_000;

type LogIn = (request: { user: string; password: string }) =>
  Promise<{ token: string; refreshAfterMs?: string }>;

/** Supplies the token for each attempt. Concurrent calls share one login. */
export class Auth {
  readonly #credentials: Credentials;
  readonly #warn: (message: string) => void;
  readonly #send: LogIn;
  #loginToken: string | undefined;
  #lastToken: string | undefined;
  #login: Promise<void> | undefined;
  #anonymousUntil = 0;
  /** When to replace a login that ends with its JWT. */
  #refreshAt = Infinity;
  #wrong: { password: string; message: string; until: number } | undefined;
  /** The last token whose rejection was logged. */
  #loggedToken: string | undefined;

  constructor({ credentials, warn }: Config, send: LogIn) {
    this.#warn = warn;
    this.#credentials = credentials;
    this.#send = send;
  }

  /** The token in use. Another token can belong to another user. */
  get current(): string | undefined {
    return this.#loginToken ?? this.#credentials.token?.reveal();
  }

  /** Throws Failure if a login is needed and does not succeed within the limits. */
  async token(limits: Limits): Promise<string | undefined> {
    const { password, token } = this.#credentials;
    if (!password) return token?.reveal();
    if (now() >= (this.#loginToken === undefined ? this.#anonymousUntil : this.#refreshAt)) {
      password.reload();
      const login = this.#login ??= this.#logIn(password.reveal())
        .finally(() => { this.#login = undefined; });
      if (this.#loginToken !== undefined) { // The current login serves until its replacement succeeds.
        this.#refreshAt = now() + WRONG_PASSWORD_PAUSE_MS;
        login.catch(() => undefined);
        return this.#loginToken;
      }
      if (!await settles(login, limits)) throw new Failure("temporary", "the login did not finish");
      await login;
    }
    return this.#loginToken;
  }

  /** Does not wait for a new login, because a connection can renew with a token that has ended. */
  async renewalToken(limits: Limits): Promise<string | undefined> {
    if (this.#lastToken === undefined) return this.token(limits);
    try {
      return await this.token({ ...limits, deadline: now() });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return this.#lastToken;
    }
  }

  /** Handles the failure of an attempt with `used`. Returns true if another token may succeed. */
  recover(failure: Failure, used: string | undefined): boolean {
    const needsLogin = failure.code === "permission_denied" && used === undefined;
    if (!needsLogin && !failure.concernsCredentials) return false;
    const { password, token } = this.#credentials;
    if (token) {
      token.reload();
      const isReplaced = token.reveal() !== used;
      if (!isReplaced && used !== this.#loggedToken) {
        this.#loggedToken = used;
        this.#logRejection("with the configured token", failure);
      }
      return isReplaced;
    }
    if (this.#loginToken === used) this.#loginToken = undefined;
    this.#anonymousUntil = 0;
    return password !== undefined;
  }

  async #logIn(password: string): Promise<void> {
    if (this.#wrong?.password === password && now() < this.#wrong.until) {
      throw new Failure("rejected", this.#wrong.message, "wrong_password");
    }
    try {
      const { token, refreshAfterMs } = await this.#send({ user: this.#credentials.user, password });
      this.#loginToken = this.#lastToken = token;
      this.#refreshAt = now() + (Number(refreshAfterMs) || Infinity);
      this.#wrong = undefined;
    } catch (error) {
      if (!(error instanceof RejectedError)) throw error;
      if (hasCode(error, "auth_off")) {
        this.#anonymousUntil = now() + AUTH_OFF_PAUSE_MS;
        return;
      }
      if (error.code === "wrong_password") {
        if (!this.#wrong) this.#logRejection(`of user "${this.#credentials.user}"`, error);
        this.#wrong = { password, message: error.message, until: now() + WRONG_PASSWORD_PAUSE_MS };
      }
      throw Failure.fromError({ code: error.code, message: error.message });
    }
  }

  #logRejection(subject: string, { code, message }: Failure | RejectedError): void {
    this.#warn(`the cluster rejected the login ${subject}: ${code}: ${message}`);
  }
}
