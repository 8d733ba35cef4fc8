import { type Bytes, fromBytes, toBytes } from "../api";
import { Store, useStore } from "../api/store";

export interface Route {
  view: string;
  /** The undecoded text between "#/VIEW/" and the query. */
  rest: string;
  name: Bytes;
  query: URLSearchParams;
  rawQuery: string;
}

/** Encodes each byte separately, because encodeURIComponent accepts only valid Unicode. */
export function encodeName(name: Bytes): string {
  return Array.from(toBytes(name), (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w./:@~-]/.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }).join("");
}

/** A percent sign that starts no escape stands for itself. */
export function decodeName(encoded: string): Bytes {
  const parts = encoded.split(/%([0-9a-f]{2})/i);
  const bytes = parts.flatMap((part, index) => (index % 2 ? [parseInt(part, 16)] : [...toBytes(part)]));
  return fromBytes(Uint8Array.from(bytes));
}

export function href(view: string, name: Bytes = "", query: Record<string, string | undefined> = {}): string {
  const parameters = new URLSearchParams();
  for (const [key, value] of Object.entries(query)) if (value !== undefined) parameters.set(key, value);
  const [rest, search] = [encodeName(name), parameters.toString()];
  return `#/${view}${rest && `/${rest}`}${search && `?${search}`}`;
}

function currentRoute(): Route {
  const [, view = "", rest = "", rawQuery = ""] = /^#\/([^/?]*)\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { view, rest, name: decodeName(rest), query: new URLSearchParams(rawQuery), rawQuery };
}

const route = new Store(currentRoute());
addEventListener("hashchange", () => route.set(currentRoute()));

export function useRoute(): Route {
  return useStore(route);
}

export function navigate(target: string, { replace = false } = {}): void {
  if (replace) history.replaceState(null, "", target);
  else if (target !== location.hash) history.pushState(null, "", target);
  route.set(currentRoute());
}
