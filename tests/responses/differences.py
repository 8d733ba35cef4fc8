"""Masks the values that vary between two runs, and classifies the remaining differences."""
import json
import os
import re

MESSAGE, ADDED = "changed message", "added field"
# Times, random IDs and sizes. A value of 0 is not masked for an ID, because it means that the ID is absent.
MASKS = [(re.compile(pattern), new) for pattern, new in [
    (rb'"(epoch|clusterId|cluster_id|member_id|id|ID|lease|digest|changedMs|timeMs|sinceMs|healthSinceMs|expiresMs)":("?)\d{12,}\2',
     rb'"\1":"*"'),
    (rb'"(remainingMs|heldMs|waitingMs|waitedMs|endedMs|commitIndex|appliedIndex|lastIndex|matchIndex|index)":\d+', rb'"\1":"*"'),
    (rb'"(storage|memory)":{[\w":,]*}', lambda found: re.sub(rb"\d+", b"0", found[0])),
    (rb'"(token|dataId)":"[^"]{21,}"', rb'"\1":"*"'),
    (rb'"id":"[0-9a-f]{16}"', b'"id":"*"'),
    (rb'^{"address":"127.0.0.1:\d+"', b'{"address":"127.0.0.1:*"'),
    (rb'^{"(tokens|leases)":.*', lambda found: re.sub(rb'"(next|cursor)":"[^"]+"', rb'"\1":"*"', found[0])),
    # Tokens are ordered by their random IDs, which decides whether a page of one user's tokens is the last page.
    (rb'^({"tokens":.*?),"page":.*', rb'\1}'),
    (rb'"TTL":"\d+","grantedTTL"', b'"TTL":"*","grantedTTL"'),
    (rb'"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"', b'"*"'),
]]
VARYING_HEADERS = ("date", "content-length", "content-disposition")


def masked(body):
    for pattern, new in MASKS:
        body = pattern.sub(new, body)
    return body


def excerpts(old, new):
    """Shows both values around their first difference."""
    old, new = ascii(old), ascii(new)
    start = max(0, len(os.path.commonprefix([old, new])) - 60)
    return old[start:start + 170], new[start:start + 170]


def parse(body):
    """Returns the JSON value, or a list with the value or the text of each line of a stream."""
    try:
        return json.loads(body.removeprefix(b"data: "))
    except ValueError:
        return [parse(line) for line in body.split(b"\n")] if b"\n" in body else body


def value_differences(old, new, path=""):
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old | new:
            if name in old and name in new:
                yield from value_differences(old[name], new[name], f"{path}.{name}")
            else:
                yield ADDED if name in new else "removed field", f"{path}.{name}", old.get(name), new.get(name)
        if [name for name in old if name in new] != [name for name in new if name in old]:
            yield "field order", path, list(old), list(new)
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for pair in zip(old, new):
            yield from value_differences(*pair, path + "[]")
    elif old != new or type(old) is not type(new):
        is_message = path.endswith((".message", ".error", ".What", ".description", ".summary")) and type(old) is type(new) is str
        yield (MESSAGE, path[path.rindex("."):], old, new) if is_message else ("value", path, old, new)


def differences(old, new):
    """Yields the kind, the place and the two values of each difference between two responses."""
    if old.status != new.status:
        yield "status", f"{old.status} -> {new.status}", old.body, new.body
        return
    headers = [[(name, "*" if name.lower() in VARYING_HEADERS else value) for name, value in each.headers] for each in (old, new)]
    if sorted(headers[0]) != sorted(headers[1]):
        yield "header", ", ".join(sorted({name for name, _ in set(headers[0]) ^ set(headers[1])})), *map(sorted, headers)
    elif headers[0] != headers[1]:
        yield "header order", "", *headers
    if old.body == new.body or old.header("content-disposition"):  # A backup contains times and random IDs.
        return
    before, after = masked(old.body), masked(new.body)
    if before == after:
        return
    if old.status[9:10] in ("4", "5") and old.header("content-type").startswith("text/plain"):
        yield MESSAGE, "plain text", before, after
    else:
        yield from list(value_differences(parse(before), parse(after))) or [("encoding", "", before, after)]
