// The output of an instance's checks. An instance of Consul's API can have several checks, each with a name.

import { useEffect } from "preact/hooks";
import { read, useLive } from "../api";
import { Badge, formatName, formatText, Loaded } from "../ui";
import { STATE_STATUS } from "./health";
import { type Instance, POLL_MS } from "./registry";

/** Only the lookup of a single instance returns its checks. */
export function Checks({ service, instance }: { service: string; instance: Instance }) {
  const { id, modRevision, note } = instance;
  const live = useLive(
    async (signal) => {
      const filter = { id, withRemoved: true };
      return (await read("registry/resolve", { service, filter }, signal)).instances[0]?.checks ?? [];
    },
    [service, id],
    { everyMs: POLL_MS },
  );
  useEffect(live.reload, [modRevision]);
  return (
    <>
      {live.data?.length ? (
        <ul class="services-checks" aria-label="Checks">
          {live.data.map((check) => (
            <NamedCheck key={check.id} check={check} />
          ))}
        </ul>
      ) : (
        note !== "" && (
          <div>
            <div class="muted small">Check output</div>
            <pre class="code">{formatText(note)}</pre>
          </div>
        )
      )}
      {live.error && <Loaded live={live}>{() => null}</Loaded>}
    </>
  );
}

function NamedCheck({ check: { id, name, health, output, ofNode } }: { check: Instance["checks"][number] }) {
  return (
    <li>
      <div class="row">
        <Badge tone={STATE_STATUS[health].tone}>{STATE_STATUS[health].label}</Badge>
        <strong class="wrap">
          <bdi>{formatName(name || id)}</bdi>
        </strong>
        <span class="muted small wrap">
          <bdi>{formatName(id)}</bdi>
          {ofNode && ", a check of the node"}
        </span>
      </div>
      {output !== "" && <pre class="code">{formatText(output)}</pre>}
    </li>
  );
}
