// The tables of accounts, addresses and prefixes.
import type { Int64, Schemas } from "../api";
import { Badge, Card, type Column, formatCount, formatName, formatSize, Meter, Table } from "../ui";
import { AccountName, Address, Names, UserName } from "./parts";

type Use = Schemas["Cluster.ClientUse"];

/** A load of this many percent is highlighted. */
const HIGH_LOAD = 50;
const RESOURCES = new Map([["time", "event loop"], ["bytes", "network"]]);

const millionthsToPercent = (millionths: Int64) => Number(millionths) / 10_000;
const keyOf = ({ user, address }: Use) => JSON.stringify([user, address]);

function formatPercent(percent: number): string {
  if (percent === 0) return "0%";
  return percent < 0.1 ? "<0.1%" : `${percent.toFixed(percent < 10 ? 1 : 0)}%`;
}

function Load({ use: { user, address, load, resource } }: { use: Use }) {
  const percent = millionthsToPercent(load);
  const label = `Load of ${formatName(`${user} ${address}`.trim())}`;
  return (
    <div class="clients-share">
      <span>
        {formatPercent(percent)} <span class="muted small">{RESOURCES.get(resource) ?? resource}</span>
      </span>
      <Meter label={label} value={percent} max={100} tone={percent >= HIGH_LOAD ? "warn" : "info"} />
    </div>
  );
}

function Failures({ perMinute, label }: { perMinute: Int64; label: string }) {
  if (Number(perMinute) === 0) return null;
  return (
    <div>
      <Badge tone="warn">{formatCount(perMinute)} {label}</Badge>
    </div>
  );
}

const USE_COLUMNS: Column<Use>[] = [
  { header: "Load", cell: (use) => <Load use={use} /> },
  {
    header: "Requests/min",
    numeric: true,
    cell: (use) => (
      <>
        {formatCount(use.requestsPerMinute)}
        <Failures perMinute={use.rejectedPerMinute} label="rejected" />
      </>
    ),
  },
  {
    header: "Bytes/s",
    numeric: true,
    cell: (use) => (
      <>
        <div>{formatSize(use.receivedPerSecond)} <span class="muted small">in</span></div>
        <div>{formatSize(use.sentPerSecond)} <span class="muted small">out</span></div>
      </>
    ),
  },
  {
    header: "Event loop",
    numeric: true,
    cell: (use) => formatPercent(millionthsToPercent(use.loopMicrosPerSecond)),
  },
  { header: "Connections", numeric: true, cell: (use) => formatCount(use.connections) },
  { header: "Watches", numeric: true, cell: (use) => formatCount(use.watches) },
  { header: "Leases", numeric: true, cell: (use) => formatCount(use.leases) },
  {
    header: "Logins",
    numeric: true,
    cell: (use) => (
      <>
        {/* The member counts logins only for the accounts of users. */}
        {use.address === "" ? formatCount(use.logins) : <span class="muted">–</span>}
        <Failures perMinute={use.failedLoginsPerMinute} label="failed/min" />
      </>
    ),
  },
];

export function Accounts({ rows }: { rows: Use[] }) {
  return (
    <Card title="Accounts" flush>
      <Table
        label="Accounts"
        rows={rows}
        rowKey={keyOf}
        empty="No recent requests, connections or leases."
        columns={[
          { header: "User or address", cell: (use) => <AccountName user={use.user} address={use.address} /> },
          ...USE_COLUMNS,
        ]}
      />
    </Card>
  );
}

export function Addresses({ rows }: { rows: Use[] }) {
  const client = ({ user, address }: Use) => (
    <>
      <div><UserName user={user} /></div>
      <Address address={address} />
    </>
  );
  return (
    <Card title="By user and address" flush>
      <Table
        label="By user and address"
        rows={rows}
        rowKey={keyOf}
        columns={[{ header: "Client", cell: client }, ...USE_COLUMNS]}
      />
    </Card>
  );
}

export function Prefixes({ rows }: { rows: Schemas["Cluster.PrefixUse"][] }) {
  return (
    <Card title="Busiest prefixes" flush>
      <Table
        label="Busiest prefixes"
        rows={rows}
        rowKey={({ kind, prefix, user, address }) => JSON.stringify([kind, prefix, user, address])}
        empty="No recent requests for keys, services or locks."
        columns={[
          { header: "Prefix", cell: (use) => <Names kind={use.kind} text={formatName(use.prefix) || "*"} /> },
          { header: "User or address", cell: (use) => <AccountName user={use.user} address={use.address} /> },
          { header: "Requests/min", numeric: true, cell: (use) => formatCount(use.requestsPerMinute) },
        ]}
      />
    </Card>
  );
}
