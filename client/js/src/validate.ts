// Checks of arguments at run time, because JavaScript callers have no compiler.
import { invalid } from "./errors.js";

/** Throws `invalid_argument` if the value is not acceptable. The message never contains a given string. */
export type Check = (name: string, value: unknown) => void;
export type Checks<T> = Record<keyof T, Check>;

/** The members count nanoseconds in 63 bits. */
export const MAX_DURATION_MS = 9e12;

function describe(value: unknown): string {
  if (typeof value === "number" || typeof value === "boolean" || value === null || value === undefined) {
    return String(value);
  }
  if (typeof value === "bigint") return `${String(value)}n`;
  if (typeof value === "object") return Array.isArray(value) ? "an array" : "an object";
  return value === "" ? "an empty string" : `a ${typeof value}`;
}

export function expecting(expected: string, accepts: (value: unknown) => boolean): Check {
  return (name, value) => {
    if (!accepts(value)) throw invalid(`${name} must be ${expected}, not ${describe(value)}`);
  };
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export const text: Check = (name, value) => {
  expecting("a string", (given) => typeof given === "string")(name, value);
  if (!(value as string).isWellFormed()) {
    throw invalid(`${name} contains an unpaired surrogate, which UTF-8 cannot encode`);
  }
};

export const nonEmptyText: Check = (name, value) => {
  expecting("a non-empty string", (given) => typeof given === "string" && given !== "")(name, value);
  text(name, value);
};

export const data: Check = (name, value) => {
  if (typeof value === "string") text(name, value);
  else expecting("a string or a Uint8Array", (given) => ArrayBuffer.isView(given))(name, value);
};

export const flag = expecting("true or false", (value) => typeof value === "boolean");
export const callback = expecting("a function", (value) => typeof value === "function");

export function bigintFrom(min: bigint): Check {
  return expecting(`a bigint from ${String(min)}n to 2n ** 63n - 1n`,
    (value) => typeof value === "bigint" && value >= min && value < 2n ** 63n);
}

export function integer(min: number, max: number): Check {
  return expecting(`an integer from ${String(min)} to ${String(max)}`,
    (value) => typeof value === "number" && Number.isInteger(value) && value >= min && value <= max);
}

export function durationFrom(minMs: number): Check {
  return expecting(`a number of milliseconds from ${String(minMs)} to ${MAX_DURATION_MS.toExponential()}`,
    (value) => typeof value === "number" && value >= minMs && value <= MAX_DURATION_MS);
}

export function oneOf(...choices: string[]): Check {
  return (name, value) => {
    if (!choices.includes(value as string)) throw invalid(`${name} must be one of "${choices.join('", "')}"`);
  };
}

export function arrayOf(check: Check): Check {
  return (name, value) => {
    expecting("an array", Array.isArray)(name, value);
    for (const [index, item] of (value as unknown[]).entries()) check(`${name}[${String(index)}]`, item);
  };
}

export function recordOf(check: Check): Check {
  return (name, value) => {
    expecting("a plain object", (given) => isObject(given) && !(Symbol.iterator in given))(name, value);
    for (const [key, item] of Object.entries(value as object)) check(`${name}.${key}`, item);
  };
}

/** Checks an object of optional fields. An unknown field is an error, because it is usually a typo. */
export function fields(name: string, value: unknown, checks: Record<string, Check>): void {
  if (value instanceof AbortSignal) throw invalid(`${name} must be an object: pass { signal }`);
  expecting("an object", isObject)(name, value);
  for (const [key, field] of Object.entries(value as object)) {
    if (!Object.hasOwn(checks, key)) {
      throw invalid(`unknown field "${key}" in ${name}: the fields are ${Object.keys(checks).join(", ")}`);
    }
    if (field !== undefined) checks[key]?.(key, field);
  }
}

export function without(checks: Record<string, Check>, field: string): Record<string, Check> {
  return Object.fromEntries(Object.entries(checks).filter(([name]) => name !== field));
}

export const callChecks = {
  signal: expecting("an AbortSignal", (value) => isObject(value) && "aborted" in value),
  timeoutMs: durationFrom(1),
};
