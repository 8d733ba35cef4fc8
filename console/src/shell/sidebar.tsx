import { useConnection, useSession } from "../api";
import type { Connection } from "../api/connection";
import { logOut } from "../api/session";
import { token } from "../api/token";
import { Button, href, Icon, type IconName, type Tone, useRoute, useTheme } from "../ui";
import { toggleTheme } from "../ui/theme";
import { offeredViews } from "./views";

const states: Record<Connection["state"], { tone: Tone; text: string }> = {
  connecting: { tone: "neutral", text: "Connecting" },
  live: { tone: "ok", text: "Live" },
  noLeader: { tone: "warn", text: "No leader" },
  unreachable: { tone: "bad", text: "Offline" },
};

export function Brand() {
  return (
    <span class="brand">
      <img src="icon.svg" alt="" width={28} height={28} />
      <span>Holdfast</span>
    </span>
  );
}

function IconButton({ icon, label, onClick }: { icon: IconName; label: string; onClick: () => void }) {
  return <Button kind="quiet" icon={icon} aria-label={label} title={label} onClick={onClick} />;
}

export function Sidebar({ onSkip }: { onSkip: () => void }) {
  const route = useRoute();
  const { member, user } = useSession();
  const { tone, text } = states[useConnection().state];
  const dark = useTheme() === "dark";
  const themeLabel = `Switch to the ${dark ? "light" : "dark"} theme`;
  return (
    <header class="sidebar">
      <button type="button" class="button skip" onClick={onSkip}>Skip to content</button>
      <Brand />
      <nav aria-label="Views">
        {offeredViews().map(({ path, label, icon }) => (
          <a key={path} href={href(path)} aria-current={path === route.view ? "page" : undefined}>
            <Icon name={icon} />
            {label}
          </a>
        ))}
      </nav>
      <div class="sidebar-foot">
        {user !== undefined && (
          <div class="sidebar-line sidebar-user">
            <Icon name="user" />
            <span class="truncate" title={user}>{user}</span>
            {token.value !== undefined && (
              <IconButton icon="logout" label="Log out" onClick={() => void logOut()} />
            )}
          </div>
        )}
        <div class={`sidebar-line connection tone-${tone}`}>
          <Icon name={tone} />
          <span class="truncate" title={`This page is connected to the member ${member}`}>
            <strong>{text}</strong> <span class="sidebar-member">{member}</span>
          </span>
          <IconButton icon={dark ? "sun" : "moon"} label={themeLabel} onClick={toggleTheme} />
        </div>
      </div>
    </header>
  );
}
