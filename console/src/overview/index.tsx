// The Overview view: whether the cluster is healthy, and what to do if it is not.
import { useState } from "preact/hooks";
import { can, useConnection, useLive } from "../api";
import { Card, Id, Loaded, Notice, Page, WriteButton } from "../ui";
import { remarksOf } from "./diagnosis";
import { Health } from "./health";
import { useIncidents } from "./incidents";
import { Members } from "./members";
import { readFullSnapshot, readLocalSnapshot, type Snapshot } from "./snapshot";
import { Totals, Traffic } from "./traffic";
import { TransferDialog, successorsOf } from "./transfer";
import "./overview.css";

/** Conditions, lag and sizes cause no events, so the status is also polled. */
const STATUS_INTERVAL_MS = 2000;

function MembersCard({ snapshot, stale }: { snapshot: Snapshot; stale: boolean }) {
  const [transferring, setTransferring] = useState(false);
  const transfer = can("administer", "cluster") && snapshot.members.length > 1 && (
    <WriteButton
      small
      icon="leader"
      disabled={stale || successorsOf(snapshot).length === 0}
      onClick={() => setTransferring(true)}
    >
      Transfer leadership
    </WriteButton>
  );
  return (
    <>
      <Card title="Members" actions={transfer} flush>
        <div class="overview-members">
          <Members snapshot={snapshot} />
        </div>
      </Card>
      {transferring && <TransferDialog snapshot={snapshot} onClose={() => setTransferring(false)} />}
    </>
  );
}

export function OverviewView() {
  const seesAllMembers = can("read", "cluster");
  const live = useLive(seesAllMembers ? readFullSnapshot : readLocalSnapshot, [seesAllMembers], {
    watches: [{ cluster: {} }],
    everyMs: STATUS_INTERVAL_MS,
  });
  const incidents = useIncidents();
  const stale = useConnection().state === "unreachable" || live.error !== undefined;
  const subtitle = live.data && (
    <>
      Cluster <Id id={live.data.clusterId} />
    </>
  );
  return (
    <Page title="Overview" subtitle={subtitle}>
      <Loaded live={live}>
        {(snapshot) => (
          <>
            <Health snapshot={snapshot} incidents={incidents} stale={stale} />
            {seesAllMembers &&
              remarksOf(snapshot).map((remark) => (
                <Notice key={remark} tone="warn">
                  {remark}
                </Notice>
              ))}
            <Totals incidents={incidents.data} />
            <MembersCard snapshot={snapshot} stale={stale} />
            {!seesAllMembers && (
              <p class="muted small">
                This page shows the cluster as one member sees it. The details of the other members need the
                permission <code>read cluster</code>.
              </p>
            )}
            <Traffic />
          </>
        )}
      </Loaded>
    </Page>
  );
}
