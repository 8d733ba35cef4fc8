// The memory quotas with their use.
import { keyRangeOf, type Live, type Schemas } from "../api";
import { Badge, Card, formatName, formatSize, Loaded, Meter, Table, type Tone } from "../ui";
import { Name, Names } from "./parts";
import { type Quota, shareOf } from "./store";

/** The leader reports quota_near_limit from this share. */
const NEAR_LIMIT = 0.8;

function formatScope({ begin, end }: Schemas["Cluster.Scope"]): string {
  const range = keyRangeOf(begin, end);
  if ("prefix" in range) return `${formatName(range.prefix)}*`;
  if ("key" in range) return formatName(range.key);
  return end === "" ? `from ${formatName(begin)}` : `from ${formatName(begin)} before ${formatName(end)}`;
}

function stateOf(quota: Quota): { tone: Tone; text: string } {
  if (shareOf(quota) >= 1) return { tone: quota.warn ? "warn" : "bad", text: "Full" };
  return shareOf(quota) >= NEAR_LIMIT ? { tone: "warn", text: "Nearly full" } : { tone: "ok", text: "OK" };
}

function Used({ quota }: { quota: Quota }) {
  const { tone } = stateOf(quota);
  return (
    <div class="clients-share">
      <span>
        {formatSize(quota.usedBytes)} <span class="muted small">of {formatSize(quota.bytes)}</span>
      </span>
      <Meter
        label={`Use of the quota ${formatName(quota.name)}`}
        value={Number(quota.usedBytes)}
        max={Number(quota.bytes)}
        tone={tone === "ok" ? "info" : tone}
      />
    </div>
  );
}

function State({ quota }: { quota: Quota }) {
  const { tone, text } = stateOf(quota);
  return (
    <>
      <Badge tone={tone}>{text}</Badge>
      {quota.warn && <div class="muted small">only warns</div>}
    </>
  );
}

export function Quotas({ live }: { live: Live<Quota[]> }) {
  const scopes = (quota: Quota) =>
    quota.scopes.map((scope, index) => <Names key={index} kind={scope.kind} text={formatScope(scope)} />);
  return (
    <Card title="Quotas" flush>
      <Loaded live={live}>
        {(quotas) => (
          <Table
            label="Quotas"
            rows={quotas}
            rowKey={({ name }) => name}
            limit={20}
            empty={<>No quotas. An administrator can set a quota with <code>holdfast quota set</code>.</>}
            columns={[
              { header: "Quota", cell: ({ name }) => <Name name={name} /> },
              { header: "Scopes", cell: scopes },
              { header: "Memory", cell: (quota) => <Used quota={quota} /> },
              { header: "State", cell: (quota) => <State quota={quota} /> },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
