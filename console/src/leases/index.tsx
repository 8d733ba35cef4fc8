// The Leases view: the list of leases, and the page of one lease.
import { Empty, href, Page, useRoute } from "../ui";
import { LeasePage } from "./lease";
import { LeaseList } from "./list";

export function LeasesView() {
  const { rest } = useRoute();
  if (rest === "") return <LeaseList />;
  if (/^[\da-f]{1,16}$/i.test(rest)) return <LeasePage key={rest} id={String(BigInt(`0x${rest}`))} />;
  return (
    <Page title="Leases">
      <Empty icon="clock" title="Invalid lease ID">
        <p>
          A lease ID has up to 16 hexadecimal digits. <a href={href("leases")}>Show all leases.</a>
        </p>
      </Empty>
    </Page>
  );
}
