import type { Bytes } from "./types";

const encoder = new TextEncoder();
// Without ignoreBOM, the decoder would drop a leading byte order mark.
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function toBytes(value: Bytes): Uint8Array {
  if (typeof value === "string") return encoder.encode(value);
  return Uint8Array.from(atob(value.base64), (character) => character.charCodeAt(0));
}

/** Returns a string if the bytes are valid UTF-8, as the API does. */
export function fromBytes(bytes: Uint8Array): Bytes {
  try {
    return decoder.decode(bytes);
  } catch {
    return { base64: btoa(binaryString(bytes)) };
  }
}

/** Returns one character per byte. Such strings compare in the order of the cluster's keys. */
export function binaryString(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
}

export function compareBytes(a: Bytes, b: Bytes): number {
  const [left, right] = [binaryString(toBytes(a)), binaryString(toBytes(b))];
  return Number(left > right) - Number(left < right);
}
