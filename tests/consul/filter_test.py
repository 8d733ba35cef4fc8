"""The `filter` parameter. Holdfast and a real Consul must return the same items for generated expressions."""
import json
import random
import re
import time
import unittest

from cluster import PATIENCE
from consul_api import ClusterTest, in_background
from programs import real_consul

EXPRESSIONS_PER_ENDPOINT = 400
OPERATORS = {
    "text": ["==", "!=", "in", "not in", "contains", "not contains", "matches", "not matches"],
    "number": ["==", "!="],
    "set": ["in", "not in", "contains", "not contains", "is empty", "is not empty"],
    "objects": ["is empty", "is not empty"],
}
PATTERNS = ["^w", "[0-9]$", "(?i)PROD", "^$", "", r"\d\.\d", "a|e", "é", "^.e", "(", "a**"]
OTHER_VALUES = ["", "absent", "e", "1", "-1", "0x50", "0120", "1.5", "true", "F", "a.b", "lan", "v1", "env"]


def selectors(prefix="", **kinds):
    """Returns: pairs of a path and a kind. The words of each keyword argument are selectors."""
    return [((prefix + name).split("."), kind) for kind, names in kinds.items() for name in names.split()]


def node_selectors(prefix="", meta="Meta"):
    return selectors(prefix, text=f"ID Node Address Datacenter TaggedAddresses.wan {meta}.rack {meta}.os-name",
                     set=f"TaggedAddresses {meta}")


def service_selectors(prefix="", name="Service"):
    return selectors(prefix, text=f"ID {name} Address Kind Meta.env Meta.team-name TaggedAddresses.wan.Address",
                     number="Port Weights.Passing Weights.Warning EnableTagOverride TaggedAddresses.wan.Port",
                     set="Tags Meta TaggedAddresses")


def mesh_selectors(prefix=""):
    return selectors(prefix, text="Proxy.DestinationServiceName Proxy.Upstreams.Datacenter", number="Connect.Native",
                     objects="Proxy.Upstreams")


def check_selectors(prefix="", node="Node"):
    return selectors(prefix, text=f"{node} CheckID Name Status Notes Output Type ServiceID ServiceName", set="ServiceTags")


CATALOG_SELECTORS = node_selectors(meta="NodeMeta") + service_selectors("Service", "Name") + mesh_selectors("Service")
HEALTH_SELECTORS = (node_selectors("Node.") + service_selectors("Service.") + mesh_selectors("Service.") + check_selectors("Checks.")
                    + selectors(objects="Checks"))


def some(rng, values):
    return [value for value in values if rng.random() < 0.5]


def service_fields(rng, service_id):
    return {"ID": service_id, "Tags": some(rng, ["v1", "v2", "Primary", "a.b", "café", 'say "hi"']), "Port": rng.choice([0, 80, 8080]),
            "Address": rng.choice(["", "192.0.2.1", "web.example"]), "EnableTagOverride": rng.random() < 0.5,
            "Meta": {key: rng.choice(["prod", "dev", "", "1", "a\\b"]) for key in some(rng, ["env", "team-name"])},
            "Weights": {"Passing": rng.choice([1, 10]), "Warning": rng.choice([0, 1])},
            "TaggedAddresses": {key: {"Address": f"198.51.100.{rng.randint(1, 2)}", "Port": rng.choice([80, 443])}
                                for key in some(rng, ["lan", "wan"])}}


def check_fields(rng):
    return {"Name": rng.choice(["disk", "Web check"]), "Status": rng.choice(["passing", "warning", "critical"]),
            "Notes": rng.choice(["", "see the wiki"])}


def register_items(api):
    """Registers the same items on every call. The names of their nodes start with "ext"."""
    rng = random.Random(1)
    for number in range(6):
        node = {"Node": f"ext{number}", "Address": f"10.0.0.{number + 1}", "ID": f"00000000-0000-0000-0000-00000000000{number + 1}",
                "NodeMeta": {key: rng.choice(["r1", "r2", ""]) for key in some(rng, ["rack", "os-name"])},
                "TaggedAddresses": {key: f"203.0.113.{number}" for key in some(rng, ["lan", "wan"])}}
        for name, service_id in [("web", f"web{number}"), ("web", f"web-{number}"), (f"db{number}", "db")]:
            checks = [{"CheckID": f"check:{owner}", "ServiceID": owner, "Output": rng.choice(["", "HTTP 200\nOK"]), **check_fields(rng)}
                      for owner in some(rng, [service_id] if number % 2 else [service_id, ""])]
            api.write("catalog/register", {**node, "Service": {"Service": name, **service_fields(rng, service_id)}, "Checks": checks})
        # Consul's agent adds tagged addresses to a service that has an IP address.
        api.register("local", **service_fields(rng, f"local{number}") | {"Address": rng.choice(["", "web.example"])})
        api.write("agent/check/register", {"ID": f"ttl{number}", "ServiceID": f"local{number}" if number else "", "TTL": "1h",
                                           **check_fields(rng)})


def listed(path, body):
    """Returns: the items of a response by their identity, without the servers' own nodes."""
    if path.startswith("agent/"):
        return body
    if path.startswith("catalog/node/"):
        return body["Services"]
    items = {}
    for item in body:
        node = item["Node"]["Node"] if "Checks" in item else item["Node"]
        if node.startswith("ext"):
            items[node, item["Service"]["ID"] if "Checks" in item else item.get("ServiceID"), item.get("CheckID")] = item
    return items


def values_at(value, path):
    if isinstance(value, list):
        return [found for element in value for found in values_at(element, path)]
    if path:
        return values_at(value.get(path[0]), path[1:]) if isinstance(value, dict) else []
    if isinstance(value, dict):
        return list(value)
    return [] if value is None else [value if isinstance(value, str) else json.dumps(value)]


class Generator:
    """Generates expressions from the values that the items have. Some have a wrong type, selector or syntax."""

    def __init__(self, seed, fields, items):
        self.rng, self.fields, self.items = random.Random(seed), fields, items

    def literal(self, text):
        forms = [f"`{text}`", json.dumps(text).replace('\\"', "\\x22")]
        return self.rng.choice(forms + [text] * 2 if re.fullmatch(r"[\w.-]+", text) else forms)

    def comparison(self):
        rng = self.rng
        path, kind = rng.choice(self.fields)
        operator = rng.choice(OPERATORS[kind if rng.random() < 0.97 else rng.choice(list(OPERATORS))])
        values = values_at(self.items, path)
        value = rng.choice(values if values and rng.random() < 0.85 else OTHER_VALUES)
        if "matches" in operator:
            value = rng.choice(PATTERNS)
        elif kind == "text" and rng.random() < 0.3:
            value = value[1:4]
        if rng.random() < 0.02:
            path = rng.choice([path + ["Unknown"], [path[0].lower()], path[:1]])
        selector = path[0] + "".join(f'["{part}"]' if "-" in part or rng.random() < 0.1 else f".{part}" for part in path[1:])
        if operator.endswith("empty"):
            return f"{selector} {operator}"
        if operator in ("in", "not in"):
            return f"{self.literal(value)} {operator} {selector}"
        space = rng.choice(["", " "] if "=" in operator else [" ", "\t "])
        return space.join([selector, operator, self.literal(value)])

    def expression(self, depth):
        if depth == 0 or self.rng.random() < 0.3:
            return self.comparison()
        form = self.rng.choice(["{} and {}", "{} or {}", "{}\nand  {}", "not {}", "({})", "not ( {} or {} )"])
        return form.format(self.expression(depth - 1), self.expression(depth - 1))

    def next(self):
        text = self.expression(self.rng.randint(0, 3))
        if self.rng.random() < 0.15:
            at = self.rng.randrange(len(text))
            text = text[:at] + self.rng.choice(["", "", *' ()"`.=[0']) + text[at + self.rng.randint(0, 1):]
        return text


class ComparedWithConsul(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.consul = cls.enterClassContext(real_consul())
        register_items(cls.consul)
        register_items(cls.api)

    def consul_result(self, path, text):
        """Returns: None for an invalid filter. Consul reports it with status 500, or with an empty body in agent/checks."""
        response = self.consul.get(path, filter=text)
        return sorted(listed(path, response.json)) if response.status == 200 and response.body else None

    def compare(self, path, fields):
        items = listed(path, self.consul.read(path))
        self.assertEqual(sorted(listed(path, self.api.read(path))), sorted(items))
        generator = Generator(path, fields, list(items.values()))
        invalid = selective = 0
        for _ in range(EXPRESSIONS_PER_ENDPOINT):
            text = generator.next()
            expected, response = self.consul_result(path, text), self.api.get(path, filter=text)
            self.assertEqual(response.status, 400 if expected is None else 200, (text, response))
            if expected is None:
                invalid += 1
            else:
                self.assertEqual(sorted(listed(path, response.json)), expected, text)
                selective += 0 < len(expected) < len(items)
        self.assertGreater(min(invalid, selective), EXPRESSIONS_PER_ENDPOINT / 10, "the expressions test too little")

    def test_agent_services(self):
        self.compare("agent/services", service_selectors())

    def test_agent_checks(self):
        self.compare("agent/checks", check_selectors(node=""))

    def test_catalog_nodes(self):
        self.compare("catalog/nodes", node_selectors())

    def test_catalog_node(self):
        self.compare("catalog/node/ext0", service_selectors() + mesh_selectors())

    def test_catalog_service(self):
        self.compare("catalog/service/web", CATALOG_SELECTORS)

    def test_health_service(self):
        self.compare("health/service/web", HEALTH_SELECTORS)

    def test_health_checks(self):
        self.compare("health/checks/web", check_selectors())

    def test_health_node(self):
        self.compare("health/node/ext0", check_selectors())

    def test_health_state(self):
        self.compare("health/state/any", check_selectors())

    def test_catalog_services(self):
        """Consul 1.7 ignores the filter here. Later versions list the names and tags of the matching instances."""
        names = ["web"] + [f"db{number}" for number in range(6)]
        generator = Generator(1, CATALOG_SELECTORS, self.consul.read("catalog/service/web"))
        for _ in range(EXPRESSIONS_PER_ENDPOINT // 2):
            text = generator.next()
            response = self.api.get("catalog/services", filter=text)
            if self.consul_result("catalog/service/web", text) is None:
                self.assertEqual(response.status, 400, text)
                continue
            found = {name: self.consul.read(f"catalog/service/{name}", filter=text) for name in names}
            expected = {name: {tag for entry in entries for tag in entry["ServiceTags"]} for name, entries in found.items() if entries}
            self.assertEqual({name: set(tags) for name, tags in response.json.items() if name in names}, expected, text)


class Filters(ClusterTest):
    def test_two_filters_on_one_path_return_their_own_results(self):
        for color in ("blue", "green"):
            self.api.register("paint", ID=color, Tags=[color])
        for color in ("blue", "green", "blue"):
            self.assertEqual(self.api.ids("paint", filter=f"{color} in Service.Tags"), [color])
        self.assertEqual(self.api.ids("paint", filter=""), ["blue", "green"])

    def test_blocking_queries_apply_their_filters_to_the_new_state(self):
        self.api.register("queue", ID="old", Port=1)
        path = "health/service/queue"
        first = self.api.get(path, filter="Service.Port == 2")
        self.assertEqual(first.json, [])
        self.assertGreater(self.api.get(path, filter="Service.Port == 2", index=first.index, wait="300ms").seconds, 0.25)
        waiting = {name: in_background(self.api.ids, "queue", filter=f"Service.Port == {port}", index=first.index, wait="60s")
                   for name, port in (("old", 1), ("new", 2))}
        self.api.register("queue", ID="new", Port=2)
        for name, query in waiting.items():
            self.assertEqual(query.result(PATIENCE), [name])

    def test_every_change_of_a_filtered_list_raises_its_index(self) -> None:
        def register(rack: str, tag: str, **more: object) -> None:
            self.api.write("catalog/register", {"Node": "shelf", "Address": "127.0.0.3", "NodeMeta": {"rack": rack},
                                                "Service": {"Service": "box", "Tags": [tag]}, **more})

        def deregister(**what: str) -> None:
            self.api.write("catalog/deregister", {"Node": "shelf", **what})

        paths = [f"{path}?node-meta=rack:a" for path in ("catalog/services", "catalog/nodes", "health/state/any", "health/service/box")]
        paths += [f"{path}?filter=x+in+ServiceTags" for path in
                  ("catalog/services", "catalog/service/box", "health/state/any", "health/checks/box", "health/node/shelf")]
        paths += ["catalog/node/shelf?filter=x+in+Tags", "catalog/nodes?filter=Meta.rack==a", "health/service/box?filter=x+in+Service.Tags"]
        changes = [lambda: register("a", "x"), lambda: register("a", "y"), lambda: register("a", "x"), lambda: register("b", "x"),
                   lambda: register("a", "x"), lambda: deregister(ServiceID="box"),
                   lambda: register("a", "x", Check={"Name": "lid", "ServiceID": "box"}), lambda: register("b", "y"),
                   lambda: register("a", "x"), lambda: deregister(CheckID="lid"), deregister]
        for step, change in enumerate(changes):
            before = [self.api.get(path) for path in paths]
            queries = [in_background(self.api.get, path, index=old.index, wait="60s") for path, old in zip(paths, before)]
            time.sleep(0.05)  # Lets the queries start to wait.
            change()
            for path, old, query in zip(paths, before, queries):
                if self.api.get(path).body != old.body:
                    self.assertGreater(query.result(PATIENCE).index, old.index, (step, path))
            # A stale list would not differ from the earlier one.
            self.assertEqual("box" in self.api.read("catalog/services?filter=ServiceName==box"), bool(self.api.ids("box")), step)

    def test_a_filter_beyond_a_limit_is_rejected_even_if_the_list_is_empty(self):
        for text, message in [("Service.ID == " + "a" * 16384, "16384 bytes"),
                              ("(" * 5000 + "Checks is empty" + ")" * 5000, "32 deep"),
                              (" or ".join(["Checks is empty"] * 129), "128 comparisons"),
                              (" or ".join(["Service.ID matches a"] * 9), "8 regular expressions"),
                              ("Service.ID matches `.{1000}`", "500 instructions")]:
            response = self.api.get("health/service/absent", filter=text)
            self.assertEqual(response.status, 400, message)
            self.assertIn(message, response.text)

    def test_a_regular_expression_does_not_backtrack(self):
        self.api.register("long", Meta={"text": "a" * 500})
        self.assertEqual(self.api.ids("long", filter="Service.Meta.text matches `^(a+)+b`"), [])


if __name__ == "__main__":
    unittest.main()
