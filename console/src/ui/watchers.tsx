// The clients that watch some keys or a service. Each request queries all members, so only a click sends one.
// That rules out `useLive`, which also loads after a reconnection and when the tab becomes visible.

import { useEffect, useState } from "preact/hooks";
import { type ApiError, call, type Outcome, type Request, type Response } from "../api";
import { useSession } from "../api";
import { Button, Segmented } from "./controls";
import { formatCount, formatName, formatTime, plural } from "./format";
import { Card } from "./layout";
import { Pager, usePages } from "./pager";
import { Badge, Notice, sentence } from "./status";
import { type Column, Table } from "./table";

type Subject = Pick<Request<"cluster/watchers">, "keys" | "service">;
type Report = Response<"cluster/watchers">;
type Watcher = Report["watchers"][number];

const PAGE_SIZE = 50;
const FILTERS = [
  { value: "all", label: "All" },
  { value: "rejecting", label: "Rejecting" },
] as const;

export function Watchers({ of }: { of: Subject }) {
  const { user } = useSession();
  return <Section key={JSON.stringify([of, user])} subject={of} />;
}

function Section({ subject }: { subject: Subject }) {
  const [requests, setRequests] = useState(0);
  const [filter, setFilter] = useState<"all" | "rejecting">("all");
  const actions = (
    <>
      {requests > 0 && <Segmented label="Filter" value={filter} options={FILTERS} onChange={setFilter} />}
      <Button key="load" small icon="refresh" onClick={() => setRequests(requests + 1)}>
        {requests > 0 ? "Refresh" : "List watchers"}
      </Button>
    </>
  );
  return (
    <div class="watchers">
      <Card title="Watchers" actions={actions} flush>
        {requests > 0 ? (
          <List key={`${filter}${requests}`} subject={subject} problemsOnly={filter === "rejecting"} />
        ) : (
          <p class="watchers-note muted">The list is loaded on request, because it queries all members.</p>
        )}
      </Card>
    </div>
  );
}

function List({ subject, problemsOnly }: { subject: Subject; problemsOnly: boolean }) {
  const pages = usePages();
  const { cursor } = pages;
  const [loaded, setLoaded] = useState<{ cursor: string; outcome: Outcome<Report>; atMs: number }>();
  useEffect(() => {
    const controller = new AbortController();
    // With a revision, the member leaves out the console's own watches. Every cluster starts at revision 1.
    const request = { ...subject, revision: 1, problemsOnly, page: { cursor, limit: PAGE_SIZE } };
    void call("cluster/watchers", request, controller.signal).then((outcome) => {
      if (!controller.signal.aborted) setLoaded({ cursor, outcome, atMs: Date.now() });
    });
    return () => controller.abort();
  }, [cursor]);
  const { outcome, atMs = 0 } = loaded?.cursor === cursor ? loaded : {};
  const report = outcome?.status === "ok" ? outcome.value : undefined;
  return (
    <>
      {!outcome && <p class="loading" role="status">Loading…</p>}
      {outcome && outcome.status !== "ok" && <Failure error={outcome.error} />}
      {report && <Summary report={report} atMs={atMs} />}
      {report && (
        <Table
          label="Watchers"
          rows={report.watchers}
          rowKey={({ member, number }) => `${number} ${member}`}
          rowTone={({ rejectedRevision }) => (rejectedRevision === 0 ? undefined : "warn")}
          empty={problemsOnly ? "No rejecting watchers to list." : "No watchers to list."}
          columns={COLUMNS}
        />
      )}
      <Pager pages={pages} next={report?.page?.next} of="the watchers" />
    </>
  );
}

function Failure({ error }: { error: ApiError }) {
  const isDenied = error.code === "permission_denied";
  const title = isDenied ? "You have no permission to list these watchers" : "The list could not be loaded";
  return <Notice tone="bad" title={title}>{sentence(error.message)}</Notice>;
}

function Summary({ report: { total, rejecting, hidden, missing }, atMs }: { report: Report; atMs: number }) {
  return (
    <>
      <div class="watchers-note spread" role="status">
        <span class="row">
          <strong>{plural(total, "watcher")}</strong>
          <Badge tone={rejecting === 0 ? "neutral" : "warn"}>{formatCount(rejecting)} rejecting</Badge>
          {hidden !== 0 && <Badge>{formatCount(hidden)} hidden</Badge>}
        </span>
        <span class="muted small">As of {formatTime(atMs)}</span>
      </div>
      {hidden !== 0 && (
        <Notice tone="info">
          The watchers of other users are only counted. Listing them needs the permission to read the cluster.
        </Notice>
      )}
      {missing.length > 0 && (
        <Notice tone="warn" title="The list and the counts are incomplete">
          These members did not respond: {missing.map(formatName).join(", ")}
        </Notice>
      )}
    </>
  );
}

const none = <span class="muted">–</span>;
const text = (name: string) => (name === "" ? none : <bdi class="wrap">{formatName(name)}</bdi>);

const COLUMNS: Column<Watcher>[] = [
  {
    header: "Client",
    cell: ({ name, address }) => (
      <>
        {name === "" ? <span class="muted">Unnamed</span> : text(name)}
        <div class="watchers-address mono muted small">{formatName(address)}</div>
      </>
    ),
  },
  { header: "User", cell: ({ user }) => text(user) },
  { header: "Protocol", cell: ({ protocol }) => protocol, secondary: true },
  { header: "Member", cell: ({ member }) => text(member), secondary: true },
  { header: "Delivered", cell: ({ deliveredRevision }) => deliveredRevision, numeric: true },
  {
    header: "Rejected",
    cell: ({ rejectedRevision: revision }) => (revision === 0 ? none : <Badge tone="warn">{revision}</Badge>),
    numeric: true,
  },
];
