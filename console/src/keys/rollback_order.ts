// The orders in which a split rollback can be written, as in cli/keys/change_parts.cc.

import type { Difference } from "./rollback_plan";

const BYTES_PER_KEY = 500;

/** Ignores the key's length, so that both changes of a rename weigh the same. */
function roughGrowth({ current, target }: Difference): number {
  const bytes = (entry: Difference["target"]) => (entry ? BYTES_PER_KEY + entry.value.length : 0);
  return bytes(target) - bytes(current);
}

/** Gives each change a position between 0 and 1, by its share of the total growth. */
function spread(changes: Difference[]): { change: Difference; position: number }[] {
  const total = changes.reduce((sum, change) => sum + roughGrowth(change), 0);
  let sum = 0;
  return changes.map((change) => {
    sum += roughGrowth(change);
    return { change, position: (sum - roughGrowth(change) / 2) / total };
  });
}

/**
 * Returns the orders to try if the order of the keys does not fit. The first order is balanced, because parts
 * that do not grow pass even above a quota. The second order frees memory first, which needs the least room.
 */
export function otherOrders(changes: Difference[]): Difference[][] {
  const freeing = changes.filter((change) => roughGrowth(change) < 0);
  const growing = changes.filter((change) => roughGrowth(change) > 0);
  const neutral = changes.filter((change) => roughGrowth(change) === 0);
  if (freeing.length === 0) return [];
  const balanced = [...spread(freeing), ...spread(growing)].sort((a, b) => a.position - b.position);
  return [
    [...balanced.map(({ change }) => change), ...neutral],
    [...freeing, ...growing, ...neutral],
  ];
}
