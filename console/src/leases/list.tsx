// The list of leases, page by page.
import { useState } from "preact/hooks";
import { useLive } from "../api";
import {
  Button,
  Card,
  Command,
  Empty,
  href,
  LeaseLink,
  Loaded,
  navigate,
  Page,
  Pager,
  SearchBox,
  Table,
  usePages,
} from "../ui";
import { AttachmentName, attachmentOf, formatTtl, Owner, Remaining } from "./parts";
import { type Lease, readLeases } from "./store";

/** No watch reports leases. */
const POLL_MS = 3000;

export function LeaseList() {
  const pages = usePages();
  const live = useLive((signal) => readLeases(pages.cursor, signal), [pages.cursor], { everyMs: POLL_MS });
  return (
    <Page
      title="Leases"
      subtitle="When a lease expires, its keys, instances and locks are removed"
      actions={<LookupForm />}
    >
      <Card flush>
        <Loaded live={live}>
          {({ items, next }) =>
            items.length === 0 && next === "" && pages.number === 1 ? (
              <NoLeases />
            ) : (
              <LeaseTable leases={items} />
            )
          }
        </Loaded>
        <Pager pages={pages} next={live.data?.next} of="the leases" />
      </Card>
      <Command args={["lease", "list"]} />
    </Page>
  );
}

function LookupForm() {
  const [text, setText] = useState("");
  const submit = (event: Event) => {
    event.preventDefault();
    navigate(href("leases", text.trim()));
  };
  return (
    <form class="row" onSubmit={submit}>
      <SearchBox label="Lease ID" value={text} onInput={setText} />
      <Button type="submit">Open</Button>
    </form>
  );
}

function LeaseTable({ leases }: { leases: Lease[] }) {
  const owner = { header: "Owner", cell: (lease: Lease) => <Owner lease={lease} /> };
  return (
    <Table
      label="Leases"
      rows={leases}
      rowKey={({ lease }) => String(lease)}
      empty="The leases on this page have ended."
      columns={[
        { header: "Lease", cell: ({ lease }) => <LeaseLink id={lease} /> },
        ...(leases.some((lease) => lease.owner) ? [owner] : []),
        { header: "Attached", cell: (lease) => <FirstAttachments lease={lease} /> },
        { header: "TTL", numeric: true, secondary: true, cell: formatTtl },
        { header: "Remaining", numeric: true, cell: (lease) => <Remaining lease={lease} /> },
      ]}
    />
  );
}

function FirstAttachments({ lease: { attached, more, spare } }: { lease: Lease }) {
  if (spare) return <span class="muted">Spare for the next lock</span>;
  if (attached.length === 0) return <span class="muted">Nothing</span>;
  return (
    <>
      {attached.map(attachmentOf).map((attachment, index) => (
        <div key={index}>
          <span class="muted">{attachment.label}</span> <AttachmentName attachment={attachment} />
        </div>
      ))}
      {more && <div class="muted small">and more</div>}
    </>
  );
}

function NoLeases() {
  return (
    <Empty icon="clock" title="No leases">
      <p>Clients create leases for their locks, instances and temporary keys. To create a lease, run:</p>
      <Command args={["lease", "grant", "1m"]} />
    </Empty>
  );
}
