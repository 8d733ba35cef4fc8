// Lets a test move the SDK's clock forward. Import this module first, because it has to load the SDK.
import { createRequire } from "node:module";
import timers from "node:timers";

const { setTimeout, clearTimeout } = timers;
const realNow = performance.now.bind(performance);
const pending = new Set();
let skippedMs = 0;

function arm(timer) {
  clearTimeout(timer.real);
  timer.real = setTimeout(() => pending.delete(timer) && timer.action(), timer.dueAt - performance.now());
  timer.real.unref();
  return timer;
}

// The SDK keeps the timer functions that it finds when it loads.
performance.now = () => realNow() + skippedMs;
timers.setTimeout = (action, delayMs) => {
  const timer = { action, dueAt: performance.now() + delayMs, unref: () => timer };
  pending.add(timer);
  return arm(timer);
};
timers.clearTimeout = (timer) => pending.delete(timer) && clearTimeout(timer.real);
createRequire(import.meta.url)("holdfast");
Object.assign(timers, { setTimeout, clearTimeout });

/** The timers that become due fire after the caller has yielded, as they do after a pause of the process. */
export function advance(timeMs) {
  skippedMs += timeMs;
  for (const timer of [...pending].sort((a, b) => a.dueAt - b.dueAt)) arm(timer);
}
