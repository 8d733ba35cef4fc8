// The list of all services, with problems first.

import { scopes } from "../api";
import {
  Badge,
  Card,
  Command,
  Empty,
  Loaded,
  Page,
  SearchBox,
  Segmented,
  Stat,
  Table,
  formatCount,
  formatName,
  formatText,
  href,
  navigate,
  plural,
  useRoute,
} from "../ui";
import { type State, serviceStatus, severity } from "./health";
import { LossSummary } from "./losses";
import { HealthBar, SizeNotice } from "./parts";
import { type Listing, type Service, useSearch, useServices } from "./registry";

const FILTERS = [
  { value: "", label: "All", accepts: () => true },
  { value: "problems", label: "Problems", accepts: (service: Service) => severity(service) > 0 },
  {
    value: "maintenance",
    label: "Maintenance",
    accepts: (service: Service) => service.counts.maintenance > 0,
  },
];

export function ServiceList() {
  const live = useServices();
  return (
    <Page title="Services" subtitle="The health of every registered service, with problems first">
      <Loaded live={live}>
        {(listing) => (listing.items.length > 0 ? <Contents listing={listing} /> : <GettingStarted />)}
      </Loaded>
    </Page>
  );
}

function Contents({ listing }: { listing: Listing<Service> }) {
  const { query } = useRoute();
  const text = query.get("q") ?? "";
  const show = query.get("show") ?? "";
  const setFilter = (q: string, shown: string) => {
    navigate(href("services", undefined, { q: q || undefined, show: shown || undefined }), { replace: true });
  };
  const filter = FILTERS.find(({ value }) => value === show);
  const found = useSearch(text);
  const hasName = (name: string) => name.toLowerCase().includes(text.toLowerCase());
  const rows = listing.items.filter(
    (service) =>
      (filter?.accepts(service) ?? true) && (hasName(service.name) || found.data?.has(service.name)),
  );
  return (
    <div class="stack">
      <Totals listing={listing} />
      <div class="toolbar">
        <SearchBox label="Filter by name, tag or address" value={text} onInput={(q) => setFilter(q, show)} />
        <Segmented label="Show" value={show} options={FILTERS} onChange={(value) => setFilter(text, value)} />
      </div>
      {found.error && <Loaded live={found}>{() => null}</Loaded>}
      <Card flush>
        <Table
          label="Services"
          rows={rows}
          rowKey={(service) => service.name}
          rowTone={(service) => (severity(service) > 0 ? serviceStatus(service).tone : undefined)}
          empty={found.loading ? "Searching…" : "No service matches the filter."}
          columns={[
            {
              header: "Service",
              cell: ({ name }) => (
                <a class="mono wrap" href={href("services", name, { q: hasName(name) ? undefined : text })}>
                  <bdi>{formatName(name)}</bdi>
                </a>
              ),
            },
            {
              header: "State",
              cell: (service) => (
                <Badge tone={serviceStatus(service).tone}>{serviceStatus(service).label}</Badge>
              ),
            },
            {
              header: "Instances",
              cell: ({ counts, loss }) => (
                <>
                  <HealthBar counts={counts} />
                  {loss && <LossSummary loss={loss} />}
                </>
              ),
            },
            { header: "Check output", secondary: true, cell: (service) => <Example service={service} /> },
          ]}
        />
      </Card>
      <SizeNotice listing={listing} items="services" />
      <Command args={["services", "--watch"]} />
    </div>
  );
}

function Example({ service: { example } }: { service: Service }) {
  if (!example) return <span class="muted">–</span>;
  return (
    <span class="services-output small">
      <bdi class="muted">{formatName(example.id)}:</bdi>{" "}
      <bdi>{formatText(example.note) || example.health}</bdi>
    </span>
  );
}

function Totals({ listing: { items, instances } }: { listing: Listing<Service> }) {
  const sum = (state: State) => items.reduce((count, { counts }) => count + counts[state], 0);
  const down = items.filter(({ routing }) => routing !== "healthy").length;
  const failingOpen = items.filter(({ routing }) => routing === "failingOpen").length;
  const critical = sum("critical");
  return (
    <div class="stats">
      <Stat label="Services" value={formatCount(items.length)} hint={plural(instances, "instance")} />
      <Stat
        label="No healthy instance"
        value={plural(down, "service")}
        tone={down > 0 ? "bad" : "ok"}
        hint={failingOpen > 0 ? `${formatCount(failingOpen)} failing open` : undefined}
      />
      <Stat
        label="Critical instances"
        value={formatCount(critical)}
        tone={critical > 0 ? "bad" : "ok"}
        hint={sum("warning") > 0 ? `and ${formatCount(sum("warning"))} with a warning` : undefined}
      />
      <Stat label="Instances in maintenance" value={formatCount(sum("maintenance"))} />
    </div>
  );
}

function GettingStarted() {
  // The example uses a name that a restricted user may register.
  const [scope] = scopes("write", "services");
  const prefix = scope && "prefix" in scope && typeof scope.prefix === "string" ? scope.prefix : "";
  return (
    <Card>
      <Empty icon="services" title="No services are registered">
        <p>
          Service discovery lets clients find the healthy instances of a service by name. This command keeps
          an instance registered while it runs:
        </p>
        <Command args={["register", `${prefix}web`, "--id", "web-1", "--address", "127.0.0.1:8080"]} />
        <p>
          Add <code>--check http=/health</code> for a health check. Clients look up the instances with DNS, an
          SDK or this command:
        </p>
        <Command args={["resolve", `${prefix}web`]} />
      </Empty>
    </Card>
  );
}
