// Explains each deadlock with a graph and with the same facts as a list.

import { useState } from "preact/hooks";
import { Button, Card, formatCount, plural } from "../ui";
import { CycleGraph } from "./cycle_graph";
import { LockLink, Owner } from "./parts";
import { type Cycle, type Report, programOf } from "./report";

const CYCLES_PER_STEP = 2;
const MAX_LISTED_WAITS = 100;

export function Deadlocks({ report: { cycles } }: { report: Report }) {
  const [limit, setLimit] = useState(CYCLES_PER_STEP);
  if (cycles.length === 0) return null;
  return (
    <div class="locks-deadlocks">
      <Card
        title={
          cycles.length === 1 ? "Possible deadlock" : `Possible deadlocks (${formatCount(cycles.length)})`
        }
      >
        <div class="stack">
          {cycles.slice(0, limit).map((cycle) => (
            <Deadlock key={cycle.waits[0]?.lease} cycle={cycle} />
          ))}
          {cycles.length > limit && (
            <div>
              <Button small onClick={() => setLimit(limit * 2)}>
                Show more deadlocks
              </Button>
            </div>
          )}
          <p class="muted small">
            Holdfast does not break deadlocks. Stop one of the programs, or open one of the locks and unlock
            its holder. Independent threads that share a client can form a cycle that resolves without help.
          </p>
        </div>
      </Card>
    </div>
  );
}

function Deadlock({ cycle }: { cycle: Cycle }) {
  const { waits } = cycle;
  return (
    <div class="locks-deadlock">
      <CycleGraph cycle={cycle} />
      <div class="stack">
        <strong>
          {waits.length === 1
            ? "A program waits for itself"
            : `${plural(waits.length, "program")} wait for each other`}
        </strong>
        <ol aria-label="Waits in this deadlock">
          {waits.slice(0, MAX_LISTED_WAITS).map((wait, index) => (
            <li key={`${wait.lease} ${wait.lock}`}>
              <Owner owner={programOf(waits, index)} />
              {programOf(waits, index) !== wait.owner && (
                <span class="muted">
                  {" "}
                  (as <Owner owner={wait.owner} />)
                </span>
              )}{" "}
              waits for <Owner owner={wait.blocker} /> on lock <LockLink name={wait.lock} />
            </li>
          ))}
        </ol>
        {waits.length > MAX_LISTED_WAITS && <p>The list shows the first {MAX_LISTED_WAITS} waits.</p>}
      </div>
    </div>
  );
}
