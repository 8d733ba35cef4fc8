// Reports the instances that a service has lost.

import { can } from "../api";
import type { Loss } from "../events";
import { Age, Command, commandLine, formatName, formatTime, Notice, plural } from "../ui";

export function LossNotice({ loss }: { loss: Loss }) {
  const { service, lost, instances, lastId, lastMs } = loss;
  return (
    <Notice
      tone={Number(instances) === 0 ? "bad" : "warn"}
      title={`This service lost ${plural(lost, "instance")} in the last 24 hours`}
    >
      <p>
        The latest loss was <bdi class="mono wrap">{formatName(lastId)}</bdi> at {formatTime(lastMs)}. The
        events below show the cause of each loss. A loss is reported until the service has as many healthy
        instances as before, or until the instance returns or is deregistered.
      </p>
      {can("write", "services", service) && <Command args={commandLine("deregister", [service, lastId])} />}
    </Notice>
  );
}

export function LossSummary({ loss }: { loss: Loss }) {
  return (
    <div class="muted small">
      {plural(loss.lost, "instance")} lost, most recently <Age sinceMs={loss.lastMs} suffix=" ago" />
    </div>
  );
}
