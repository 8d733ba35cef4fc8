// Ref: docs/internals/client-protocol.md, "Reasons".
import { isObject } from "./validate.js";

/** Why a lock, a registration or a lease has ended. A reason changes only what the cluster reports. */
export type Reason = { readonly kind: "failed"; readonly text: string } | { readonly kind: "lostContact" };

const MAX_TEXT_LENGTH = 200;

/** Never throws. A JavaScript caller can pass any value, such as an error, which counts as its type name. */
export function failed(text: unknown): Reason {
  const full = typeof text === "string" ? text : typeName(text);
  return { kind: "failed", text: full.slice(0, MAX_TEXT_LENGTH).toWellFormed() };
}

/** Returns the reason for a value that the work has thrown, or undefined for a cancellation. */
export function reasonFor(error: unknown): Reason | undefined {
  const name = typeName(error);
  return name === "AbortError" ? undefined : failed(name);
}

/** Never reads the message, which may contain secrets. */
function typeName(error: unknown): string {
  try {
    if (!isObject(error)) return typeof error;
    // `instanceof Error` fails in Jest's sandbox. A subclass that sets no name inherits "Error".
    const name = "stack" in error && error["name"] !== "Error" ? error["name"] : error.constructor.name;
    return typeof name === "string" && name !== "" ? name : "Error";
  } catch {
    return "object"; // The object has no prototype, or a getter has thrown.
  }
}
