import { can } from "../api";
import { Empty, Page, useRoute } from "../ui";
import { LockList } from "./list";
import { LockPage } from "./lock";
import "./locks.css";

export function LocksView() {
  const { name } = useRoute();
  if (name === "") return <LockList />;
  if (typeof name === "string" && can("read", "locks", name)) return <LockPage key={name} name={name} />;
  return (
    <Page title="Locks and elections">
      {typeof name === "string" ? (
        <Empty icon="locks" title="No permission">
          <p>Your user may not read this lock.</p>
        </Empty>
      ) : (
        <Empty icon="locks" title="Invalid lock name">
          <p>The name in this address is not valid UTF-8.</p>
        </Empty>
      )}
    </Page>
  );
}
