import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, useSession } from "../api";
import { isLoopback, logIn } from "../api/session";
import { Button, Dialog, Field, Notice } from "../ui";
import { sentence } from "../ui/status";
import { ConnectionBanner } from "./banners";
import { Brand } from "./sidebar";

function LoginForm({ knownUser = "" }: { knownUser?: string }) {
  const [user, setUser] = useState(knownUser);
  const [password, setPassword] = useState("");
  const [running, setRunning] = useState(false);
  const [error, setError] = useState<ApiError>();
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => form.current?.querySelector<HTMLElement>("input:invalid")?.focus(), []);

  async function submit(event: Event) {
    event.preventDefault();
    if (running) return;
    setRunning(true);
    setError(undefined);
    setError(await logIn(user, password));
    setRunning(false);
  }

  return (
    <form ref={form} class="stack" onSubmit={(event) => void submit(event)}>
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
      <Field label="Password">
        <input
          required
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={(event) => setPassword(event.currentTarget.value)}
        />
      </Field>
      {error && (
        <div role="alert">
          <Notice tone="bad">{sentence(error.message)}</Notice>
        </div>
      )}
      {location.protocol === "http:" && !isLoopback(location.hostname) && (
        <Notice tone="warn">This connection does not use TLS, so the password is sent in plaintext.</Notice>
      )}
      <Button type="submit" kind="primary" aria-busy={running}>Log in</Button>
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
