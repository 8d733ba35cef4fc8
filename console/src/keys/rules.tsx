// The rules that the cluster enforces for a key.

import { useEffect } from "preact/hooks";
import { collect, read, type Schemas, useLive } from "../api";
import { formatName, Notice } from "../ui";
import { formatKey, fromKey, type Key, toKey } from "./key";

type Rule = Schemas["Config.Rule"];

/** The cluster's limit. */
const MAX_RULES_PER_KEY = 8;

function endOfPrefix(prefix: Key): Key {
  const stem = prefix.replace(/\xff+$/, "");
  return stem && stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
}

/** An empty `end` extends the range to the last key. */
function boundsOf(range: Rule["range"]): { begin: Key; end: Key } {
  if ("key" in range) return { begin: toKey(range.key), end: `${toKey(range.key)}\0` };
  if ("prefix" in range) return { begin: toKey(range.prefix), end: endOfPrefix(toKey(range.prefix)) };
  return { begin: toKey(range.begin), end: toKey(range.end) };
}

/** Returns the scope as the command line writes it, such as "keys:shop/". */
function scopeText({ range }: Rule): string {
  const { begin, end } = boundsOf(range);
  if (end === `${begin}\0`) return `key:${formatKey(begin)}`;
  if (end === endOfPrefix(begin)) return `keys:${formatKey(begin)}`;
  return `key-range:${formatKey(begin)}..${formatKey(end)}`;
}

/** Uses the words of `rule_text()` in config/rule.cc, which also appear in the cluster's errors. */
function ruleText({ type, min, max, allowed, noDelete }: Rule): string {
  let text = type === "any" ? "" : type;
  if (min) text += `${max ? " from" : " of at least"} ${min}`;
  if (max) text += `${min ? " to" : " of at most"} ${max}`;
  if (allowed.length > 0) text += ` ${allowed.map(formatName).join("|")}`;
  if (noDelete) text += text ? ", no-delete" : "no-delete";
  return text;
}

/** Returns the rules from the widest scope to the narrowest. */
async function readRules(name: Key, signal: AbortSignal): Promise<Rule[]> {
  // The rules that contain the key are listed before the rules of longer keys, which start after the key.
  const request = { prefix: fromKey(name), page: { limit: MAX_RULES_PER_KEY } };
  const list = await read("config/rules", request, signal);
  return list.rules.filter(({ range }) => boundsOf(range).begin <= name);
}

/** Returns a test for the keys of the folder that are under a no-delete rule. */
export async function readProtection(folder: Key, signal: AbortSignal): Promise<(key: Key) => boolean> {
  const { items: rules } = await collect(
    async ({ cursor }) => {
      const list = await read("config/rules", { prefix: fromKey(folder), page: { cursor } }, signal);
      return [list.rules, list.page];
    },
    { limit: Infinity },
  );
  const scopes = rules.filter(({ noDelete }) => noDelete).map(({ range }) => boundsOf(range));
  return (key) => scopes.some(({ begin, end }) => begin <= key && (end === "" || key < end));
}

/** Rules cannot be watched, so they are read again when `failure` changes. */
export function KeyRules({ name, failure }: { name: Key; failure?: unknown }) {
  const { data: rules, reload } = useLive((signal) => readRules(name, signal), [name]);
  useEffect(() => void (failure && reload()), [failure]);
  if (!rules?.length) return null;
  return (
    <Notice tone="info" title={rules.length === 1 ? "A rule applies to this key" : "Rules apply to this key"}>
      <ul class="keys-rules" aria-label="Rules">
        {rules.map((rule) => (
          <li key={scopeText(rule)} class="wrap">
            <span class="mono">{ruleText(rule)}</span> for <span class="mono">{scopeText(rule)}</span>
          </li>
        ))}
      </ul>
    </Notice>
  );
}
