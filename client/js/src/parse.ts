// Parsers for settings and environment variables. trim() also removes a byte order mark.
import { MAX_DURATION_MS } from "./validate.js";

export interface Format<T> {
  /** Completes the sentence "the value is not ...". */
  readonly expected: string;
  /** Returns undefined if the text is malformed. */
  parse(text: string): T | undefined;
}

export const INTEGER: Format<number> = {
  expected: "an integer below 2^53",
  parse: (text) =>
    /^[+-]?\d+$/.test(text.trim()) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined,
};

export const FLOAT: Format<number> = {
  expected: "a finite number",
  parse(text) {
    const isDecimal = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text.trim());
    return isDecimal && Number.isFinite(Number(text)) ? Number(text) : undefined;
  },
};

export const BOOLEAN: Format<boolean> = {
  expected: "true/false, yes/no, on/off or 1/0",
  parse(text) {
    if (/^(true|yes|on|1)$/i.test(text.trim())) return true;
    return /^(false|no|off|0)$/i.test(text.trim()) ? false : undefined;
  },
};

const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000, 1];
const DURATION_PARTS = /^(?=.)(?:([\d.]+)d)?(?:([\d.]+)h)?(?:([\d.]+)m)?(?:([\d.]+)s)?(?:([\d.]+)ms)?$/;

/** Returns NaN unless the result is whole. It uses integers, because 1.005 * 1000 is not 1005 in doubles. */
function toMs(decimal: string, unitMs: number): number {
  // No unit turns a fraction with more than 10 significant places into whole milliseconds.
  const [, whole, fraction = "0"] = /^(\d+)(?:\.(\d{1,10})0*)?$/.exec(decimal) ?? [];
  const [scaled, divisor] = [BigInt(fraction) * BigInt(unitMs), 10n ** BigInt(fraction.length)];
  return scaled % divisor === 0n ? Number(whole) * unitMs + Number(scaled / divisor) : NaN;
}

/** Returns milliseconds. A number without a unit counts as seconds, as on the command line. */
export const DURATION: Format<number> = {
  expected: "a duration such as 500ms, 1.5s or 1m30s",
  parse(text) {
    const match = DURATION_PARTS.exec(text.trim().replace(/^[\d.]+$/, "$&s"));
    if (!match) return undefined;
    const totalMs = UNITS_MS.reduce((sum, unitMs, index) => sum + toMs(match[index + 1] ?? "0", unitMs), 0);
    return totalMs <= MAX_DURATION_MS ? totalMs : undefined;
  },
};
