// The tokens that clients still use although the tokens have ended or will expire soon.
import type { Schemas } from "../api";
import { Age, Badge, Card, Command, formatDuration, formatTime, Notice, Table, useNow } from "../ui";
import { Address, UserName } from "./parts";

type Token = Schemas["Cluster.TokenUse"];

function State({ token: { ended, expiresMs } }: { token: Token }) {
  const remainingMs = Number(expiresMs) - useNow();
  if (ended) return <Badge tone="bad">Ended</Badge>;
  return (
    <span title={formatTime(expiresMs)}>
      <Badge tone="warn">Expires in {remainingMs < 1000 ? "<1 s" : formatDuration(remainingMs)}</Badge>
    </span>
  );
}

export function Tokens({ tokens }: { tokens: Token[] }) {
  const rows = tokens.filter(({ ended, expiring }) => ended || expiring);
  if (rows.length === 0) return null;
  return (
    <Card title="Tokens that need attention" flush>
      <div class="clients-advice stack">
        {rows.some(({ ended }) => ended) && (
          <Notice tone="bad" title="Clients depend on a token or login that has ended">
            These clients lose their leases and watches when they reconnect, for example after a member
            restarts. Give each client a new token or the current password before you restart a member.
          </Notice>
        )}
        {rows.some(({ ended }) => !ended) && (
          <Notice tone="warn" title="Tokens in use will expire soon">
            The members reject new requests with an expired token. Issue a new token, and give it to the
            clients before the old token expires.
          </Notice>
        )}
        <Command args={["user", "token", "USER", "--ttl", "365d"]} />
      </div>
      <Table
        label="Tokens that need attention"
        rows={rows}
        rowKey={({ id, address }) => `${id} ${address}`}
        rowTone={({ ended }) => (ended ? "bad" : "warn")}
        columns={[
          { header: "User", cell: ({ user }) => <UserName user={user} /> },
          { header: "Address", cell: ({ address }) => <Address address={address} /> },
          { header: "State", cell: (token) => <State token={token} /> },
          { header: "Token ID", cell: ({ id }) => <span class="mono">{id}</span> },
          { header: "Last used", cell: ({ lastUsedMs }) => <Age sinceMs={lastUsedMs} suffix=" ago" /> },
        ]}
      />
    </Card>
  );
}
