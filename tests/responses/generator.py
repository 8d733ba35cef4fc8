"""Generates valid, boundary and malformed requests from an OpenAPI document."""
import json
import re

HOUR_MS = 3_600_000
KEYS = ["a", "a/", "a/1", "a/2", "a/b/c", "b", "é/\"\\\n"]
NAMES = ["a", "b", "c"]
TEXTS = ["", " ", "\0", "a\0b", "\b\f\n\r\t\x1f\x7f", "\"\\/", "<>&'", "é€\U0001f600", "\u2028\u2029\ufffd", "\ud800", "\udc00x",
         *("x" * size for size in (63, 64, 128, 129, 255, 256, 257, 1024, 4097))]
BYTES = [{"base64": text} for text in ("", "AP8=", "AP8", "YQ==", "YQ", "-_8=", "7aCA", "wIA=", "Y Q==", "=", "!", 1, None)]
NUMBERS = [-1, -0.0, 1.0, 1.5, 1e20, "1", "01", "+1", "-1", " 1", "1e1", "0x1", "",
           *(form(2**bits + offset) for bits in (16, 31, 32, 53, 63, 64) for offset in (-1, 0) for form in (int, str))]
WRONG_TYPES = [None, True, 1, "a", [], [None], [[]], {}, {"unknown": 1}]
DOCUMENTS = [b"", b" ", b"{}", b"[]", b"null", b"1", b'"a"', b"{", b"{,}", b'{"":1}', b"\xff", b"[" * 2000, b'{"call":' * 200]
# Each edit replaces one match. It either keeps the meaning of the request or makes the request invalid.
EDITS = [(rb"^", b"\xef\xbb\xbf"), (rb"^", b" \t\r\n"), (rb"$", b"\n"), (rb"$", b"x"), (rb"$", b"{}"), (rb"$", b"\0"), (rb"}", b",}"),
         (rb"]", b",]"), (rb": ", b" "), (rb", ", b" "), (rb": ", b":/**/"), (rb": ", b"\n:\t"), (rb'"', b"'"), (rb"true|false", b"tru"),
         (rb"(?<=\")[a-z]", lambda found: b"\\u%04x" % found[0][0]), (rb'"\w+": (\d+|true|false|"\w*")', rb"\g<0>, \g<0>"),
         (rb"{(?=\")", b'{"unknown": [1, {}], '), (rb": (\d+)", rb": 0\1"), (rb": (\d+)", rb": \1e0"), (rb": (\d+)", rb": \1."),
         (rb": \d+", b": NaN"), (rb": \d+", b": 1e999"), (rb'"a"', b'"\xff"'), (rb'"a"', b'"\n"'), (rb'"a"', rb'"\\x"')]


class Generator:
    def __init__(self, document, random, spare_port):
        self.schemas = document["components"]["schemas"]
        self.requests = {path: item["post"]["requestBody"]["content"]["application/json"]["schema"]
                         for path, item in document["paths"].items() if "post" in item}
        self.random = random
        self.oddness = 0.0  # the probability of a boundary value or a wrong type
        # These fields always have the same value, so that no request names a foreign address, waits long or starts a short timer.
        self.fixed = {"address": "127.0.0.1", "port": spare_port, "peerAddress": f"127.0.0.1:{spare_port}", "known": [],
                      "timeoutMs": 5000, "maxMs": 1, "waitMs": 1, "bounded": True, "timeMs": 1, "heartbeatMs": 60_000,
                      **dict.fromkeys(("ttlMs", "intervalMs", "removeAfterMs", "progressMs"), HOUR_MS),
                      "delayMs": 0, "atLeastMs": 0}

    def body(self, path):
        kind = self.random.choices(["valid", "boundary", "edited", "truncated", "document"], [45, 35, 15, 2, 3])[0]
        self.oddness = 0.25 if kind == "boundary" else 0.0
        request = self.object(self.resolve(self.requests[path]), 0)
        text = json.dumps(request, ensure_ascii=self.chance(0.5)).encode(errors="backslashreplace")
        if kind == "edited":
            pattern, new = self.random.choice([edit for edit in EDITS if re.search(edit[0], text)])
            found = self.random.choice(list(re.finditer(pattern, text)))
            return text[:found.start()] + (new(found) if callable(new) else found.expand(new)) + text[found.end():]
        if kind == "truncated":
            return text[:self.random.randrange(1, len(text))]
        return self.random.choice(DOCUMENTS) if kind == "document" else text

    def chance(self, probability):
        return self.random.random() < probability

    def resolve(self, schema):
        if "allOf" in schema:
            return self.resolve(schema["allOf"][0])
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            return {"Number": {"type": "integer"}, "Bytes": {"type": "bytes"}}.get(name, self.schemas[name])
        return schema

    def object(self, schema, depth):
        variants = self.random.choices(schema["oneOf"], k=1 + self.chance(self.oddness)) if "oneOf" in schema else []
        fields = []
        for part in (schema, *variants):
            properties = part.get("properties", {})
            for name, field in properties.items():
                is_wanted = name in part.get("required", []) or name in ("lease", "name", "then")
                probability = 0.97 - self.oddness / 4 if is_wanted else 0.12 if name in ("call", "cursor") else 2 / (len(properties) + 3)
                if name in ("maxMs", "waitMs", "ttlMs", "intervalMs", "address", "port") or (depth < 7 and self.chance(probability)):
                    fields.append((name, self.value(name, self.resolve(field), depth + 1)))
        self.random.shuffle(fields)
        return dict(fields)

    def value(self, name, schema, depth):
        choice, kind = self.random.choice, schema.get("type", "object")
        if name in self.fixed:
            return "" if (name, kind) == ("port", "string") else self.fixed[name]
        if name != "wait" and self.chance(self.oddness / 4):
            return choice(WRONG_TYPES)
        is_odd = self.chance(self.oddness)
        if "enum" in schema:
            word = choice([word for word in schema["enum"] if word not in ("enable", "warn")])
            return choice([word.upper(), "", 0, 99]) if is_odd else word
        if kind == "object":
            return self.object(schema, depth)
        if kind == "array":
            return [self.value(name, self.resolve(schema["items"]), depth + 1) for _ in range(choice([0, 1, 1, 2, 3]))]
        usual, odd = {"integer": ([0, 1, 1, 2, 2, 3], NUMBERS), "boolean": ([True, False], [0, "true"]),
                      "string": (NAMES, TEXTS), "bytes": (KEYS, TEXTS + BYTES)}[kind]
        return choice(odd if is_odd else usual)
