// The page of one lease: its remaining time, and everything that is attached to it.
import { type Int64, useLive, useStale } from "../api";
import { Card, Command, Empty, formatId, href, Loaded, Page, Pager, Stat, Table, usePages } from "../ui";
import { AttachmentName, attachmentOf, formatTtl, hasTtl, Owner, Remaining } from "./parts";
import { type Lease, readLease } from "./store";

/** No watch reports renewals. */
const POLL_MS = 2000;
const ATTACHMENTS_PER_PAGE = 50;

export function LeasePage({ id }: { id: Int64 }) {
  const pages = usePages();
  const page = { cursor: pages.cursor, limit: ATTACHMENTS_PER_PAGE };
  const live = useLive(async (signal) => ({ lease: await readLease(id, page, signal) }), [pages.cursor], {
    everyMs: POLL_MS,
  });
  const lease = live.data?.lease;
  return (
    <Page
      title={`Lease ${formatId(id)}`}
      subtitle={lease?.owner && <>Owner: <Owner lease={lease} /></>}
      crumbs={[{ label: "Leases", href: href("leases") }]}
    >
      {lease && <Times lease={lease} />}
      <Card title={lease && "Attached"} flush>
        <Loaded live={live}>{() => (lease ? <Attachments lease={lease} /> : <MissingLease />)}</Loaded>
        <Pager pages={pages} next={lease?.page?.next} of="the attachments" />
      </Card>
      <Command args={["lease", "show", formatId(id)]} />
    </Page>
  );
}

function Times({ lease }: { lease: Lease }) {
  const renewal = lease.unlocked
    ? "An operator or a maximum hold time has stopped the renewals"
    : "unless the lease is renewed";
  const hint = useStale() ? "Only the leader knows this time" : renewal;
  return (
    <div class="stats">
      <Stat label="Remaining" value={<Remaining lease={lease} />} hint={hasTtl(lease) && hint} />
      <Stat label="TTL" value={formatTtl(lease)} hint={hasTtl(lease) && "after each renewal"} />
    </div>
  );
}

function Attachments({ lease }: { lease: Lease }) {
  return (
    <Table
      label="Attached"
      rows={lease.attached.map(attachmentOf)}
      rowKey={({ label, name }) => `${label}:${name}`}
      empty={
        lease.spare
          ? "A client keeps this spare lease for its next lock."
          : "Nothing is attached to this lease."
      }
      columns={[
        { header: "Name", cell: (attachment) => <AttachmentName attachment={attachment} /> },
        { header: "Kind", cell: ({ label }) => label },
      ]}
    />
  );
}

function MissingLease() {
  return (
    <Empty icon="clock" title="This lease does not exist">
      <p>
        The lease has expired, was revoked or never existed. <a href={href("activity")}>The timeline</a> lists
        the instances and locks that were lost with a lease.
      </p>
    </Empty>
  );
}
