import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, useConnection, useSession } from "../api";
import { isLoopback, logIn, logInWithToken } from "../api/session";
import { Button, Dialog, Field, Notice, Segmented } from "../ui";
import { sentence } from "../ui/status";
import { ConnectionBanner } from "./banners";
import { Brand } from "./sidebar";

const METHODS = [
  { value: "password", label: "Password" },
  { value: "token", label: "Token" },
] as const;
type Method = (typeof METHODS)[number]["value"];

function LoginForm({ knownUser = "" }: { knownUser?: string }) {
  const [method, setMethod] = useState<Method>("password");
  const [user, setUser] = useState(knownUser);
  const [secret, setSecret] = useState("");
  const [running, setRunning] = useState(false);
  const [error, setError] = useState<ApiError>();
  const needsQuorum = useConnection().state === "noLeader" && method === "password";
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => form.current?.querySelector<HTMLElement>("input:invalid")?.focus(), [method]);

  function choose(chosen: Method) {
    if (chosen === method) return;
    setMethod(chosen);
    setSecret("");
    setError(undefined);
  }

  async function submit(event: Event) {
    event.preventDefault();
    if (running) return;
    setRunning(true);
    setError(undefined);
    setError(await (method === "token" ? logInWithToken(secret.trim()) : logIn(user, secret)));
    setRunning(false);
  }

  const secretInput = (autocomplete: string) => (
    <input
      required
      type="password"
      autocomplete={autocomplete}
      value={secret}
      onInput={(event) => setSecret(event.currentTarget.value)}
    />
  );
  const tokenHint = (
    <>
      <code>holdfast user token USER</code> issues a token.
    </>
  );
  return (
    <form ref={form} class="stack" onSubmit={(event) => void submit(event)}>
      <div class="login-method">
        <Segmented label="Log in with" value={method} options={METHODS} onChange={choose} />
      </div>
      {needsQuorum && (
        <Notice tone="warn">
          A login with a password needs a quorum. Use a token that was issued earlier.
        </Notice>
      )}
      {method === "token" ? (
        <Field key="token" label="Token" hint={tokenHint}>
          {secretInput("off")}
        </Field>
      ) : (
        <>
          <Field label="User">
            <input
              required
              autocomplete="username"
              autocapitalize="off"
              spellcheck={false}
              value={user}
              onInput={(event) => setUser(event.currentTarget.value)}
            />
          </Field>
          <Field label="Password">{secretInput("current-password")}</Field>
        </>
      )}
      {error && (
        <div role="alert">
          <Notice tone="bad">{sentence(error.message)}</Notice>
        </div>
      )}
      {location.protocol === "http:" && !isLoopback(location.hostname) && (
        <Notice tone="warn">This connection does not use TLS, so the {method} is sent in plaintext.</Notice>
      )}
      <Button type="submit" kind="primary" aria-busy={running}>
        Log in
      </Button>
    </form>
  );
}

export function LoginPage() {
  const { member } = useSession();
  useEffect(() => {
    document.title = "Log in · Holdfast";
  }, []);
  return (
    <main class="login">
      <ConnectionBanner />
      <div class="login-panel stack">
        <Brand />
        <div class="card card-body stack">
          <div>
            <h1>Log in</h1>
            <p class="muted">Connected to member {member}</p>
          </div>
          <LoginForm />
        </div>
      </div>
    </main>
  );
}

export function ExpiredLogin() {
  return (
    <Dialog title="Your login has expired" onClose={undefined}>
      <p>Log in again to continue where you left off.</p>
      <LoginForm knownUser={useSession().user} />
    </Dialog>
  );
}
