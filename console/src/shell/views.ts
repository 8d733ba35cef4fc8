import type { FunctionComponent } from "preact";
import { ActivityView } from "../activity";
import { type Access, can, type Kind } from "../api";
import { session } from "../api/session";
import { ClientsView } from "../clients";
import { KeysView } from "../keys";
import { LeasesView } from "../leases";
import { LocksView } from "../locks";
import { OverviewView } from "../overview";
import { ServicesView } from "../services";
import type { IconName } from "../ui";
import { UsageView } from "../usage";

export interface View {
  path: string;
  label: string;
  icon: IconName;
  component: FunctionComponent;
  needs?: [Access, Kind];
  /** The view is also offered to users who may read one of these kinds. */
  alsoFor?: Kind[];
}

const DATA: Kind[] = ["services", "locks", "keys"];

export const views: View[] = [
  { path: "", label: "Overview", icon: "overview", component: OverviewView },
  {
    path: "activity",
    label: "Activity",
    icon: "history",
    component: ActivityView,
    needs: ["read", "cluster"],
    alsoFor: DATA,
  },
  {
    path: "services",
    label: "Services",
    icon: "services",
    component: ServicesView,
    needs: ["read", "services"],
  },
  {
    path: "locks",
    label: "Locks",
    icon: "locks",
    component: LocksView,
    needs: ["read", "locks"],
    alsoFor: ["keys"], // Consul's locks are keys.
  },
  { path: "keys", label: "Keys", icon: "keys", component: KeysView, needs: ["read", "keys"] },
  {
    path: "leases",
    label: "Leases",
    icon: "clock",
    component: LeasesView,
    needs: ["administer", "cluster"],
    alsoFor: DATA,
  },
  { path: "clients", label: "Clients", icon: "user", component: ClientsView },
  { path: "usage", label: "Usage", icon: "usage", component: UsageView, needs: ["administer", "cluster"] },
];

/** Read-only mode implies that there are no users, and every view is then readable. */
export function offeredViews(): View[] {
  const { readOnly, phase } = session.value;
  const isOffered = ({ needs, alsoFor = [] }: View) =>
    !needs || readOnly || can(...needs) || alsoFor.some((kind) => can("read", kind));
  return phase === "starting" ? [] : views.filter(isOffered);
}

/** A user who may not read the cluster's status starts at the first view with that user's data. */
export function startPath(): string {
  return can("read", "cluster") ? "" : (views.find(({ needs }) => needs && can(...needs))?.path ?? "");
}
