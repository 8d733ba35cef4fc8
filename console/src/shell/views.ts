import type { FunctionComponent } from "preact";
import { type Access, can, type Kind } from "../api";
import { session } from "../api/session";
import { KeysView } from "../keys";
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
}

export const views: View[] = [
  { path: "", label: "Overview", icon: "overview", component: OverviewView },
  {
    path: "services",
    label: "Services",
    icon: "services",
    component: ServicesView,
    needs: ["read", "services"],
  },
  { path: "locks", label: "Locks", icon: "locks", component: LocksView, needs: ["read", "locks"] },
  { path: "keys", label: "Keys", icon: "keys", component: KeysView, needs: ["read", "keys"] },
  { path: "usage", label: "Usage", icon: "usage", component: UsageView, needs: ["administer", "cluster"] },
];

/** Read-only mode implies that there are no users, and every view is then readable. */
export function offeredViews(): View[] {
  const { readOnly, phase } = session.value;
  return phase === "starting" ? [] : views.filter(({ needs }) => !needs || readOnly || can(...needs));
}

/** A user who may not read the cluster's status starts at the first view with that user's data. */
export function startPath(): string {
  return can("read", "cluster") ? "" : (offeredViews().find(({ needs }) => needs)?.path ?? "");
}
