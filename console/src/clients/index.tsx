// The Clients view: which users and addresses use the cluster, their tokens, and the quotas.
import { can, useLive } from "../api";
import { Command, formatName, href, Loaded, Notice, Page, useRoute } from "../ui";
import { Quotas } from "./quotas";
import { readQuotas, readReport, type Report } from "./store";
import { Tokens } from "./tokens";
import { Accounts, Addresses, Prefixes } from "./use";
import "./clients.css";

/** No watch reports the use, and each report queries all members. */
const POLL_MS = 3000;
const DEFAULT_LIMIT = 20;
const LONG_LIMIT = 500;

function Tables({ report: { accounts, addresses, prefixes, tokens, missing } }: { report: Report }) {
  return (
    <>
      {missing.length > 0 && (
        <Notice tone="warn" title="The report is incomplete">
          The clients of {missing.map(formatName).join(", ")} are missing. A member is missing if it does not
          respond.
        </Notice>
      )}
      <Tokens tokens={tokens} />
      <Accounts rows={accounts} />
      {/* Without users, each address is an account. */}
      {addresses.some(({ user }) => user !== "") && <Addresses rows={addresses} />}
      <Prefixes rows={prefixes} />
    </>
  );
}

export function ClientsView() {
  const { name, query } = useRoute();
  const user = typeof name === "string" ? name : formatName(name);
  const limit = query.has("more") ? LONG_LIMIT : DEFAULT_LIMIT;
  const live = useLive((signal) => readReport(user, limit, signal), [user, limit], { everyMs: POLL_MS });
  const quotas = useLive(readQuotas, [], { everyMs: POLL_MS });
  const report = live.data;
  const lists = report ? [report.accounts, report.addresses, report.prefixes, report.tokens] : [];
  const hasMore = limit === DEFAULT_LIMIT && lists.some(({ length }) => length === limit);
  return (
    <Page
      title={user === "" ? "Clients" : `Clients of ${formatName(user)}`}
      subtitle="Totals of all members. Rates are averages of the last 5 to 10 seconds."
      crumbs={user === "" ? undefined : [{ label: "Clients", href: href("clients") }]}
      actions={hasMore && <a href={href("clients", user, { more: "1" })}>Show up to {LONG_LIMIT} rows</a>}
    >
      {!can("read", "cluster") && (
        <p class="muted small">
          This page shows only your own clients and quotas. To see other users, you need the permission{" "}
          <code>read cluster</code>.
        </p>
      )}
      <Loaded live={live}>{(data) => <Tables report={data} />}</Loaded>
      {user === "" && <Quotas live={quotas} />}
      {report && (
        <div class="spread">
          <p class="muted small">
            The load is the largest share of any one resource of a member. Prefixes are estimated from
            samples.
          </p>
          <Command args={["top"]} />
        </div>
      )}
    </Page>
  );
}
