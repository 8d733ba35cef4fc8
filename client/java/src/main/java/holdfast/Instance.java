package holdfast;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * An instance of a service. Start with {@link #of}.
 *
 * @param id identifies the instance within its service
 * @param address a host name or an IP address
 * @param port the port, or 0 if the instance has none
 * @param weight the instance's share of the traffic, relative to the other instances
 * @param tags labels by which clients can filter
 * @param metadata further information for clients
 * @param zone the failure domain, or an empty string
 * @param version the version of the program, or an empty string
 */
public record Instance(String id, String address, int port, int weight, List<String> tags,
        Map<String, String> metadata, String zone, String version) {
    /** Checks the fields, and copies the collections. */
    public Instance {
        Arguments.name("the instance ID", id);
        Arguments.text("the address", address);
        Arguments.require(port >= 0 && port <= 65_535, "the port must be from 0 to 65535, not %d", port);
        Arguments.atLeast("the weight", weight, 0);
        tags = List.copyOf(tags);
        metadata = Map.copyOf(metadata);
        Arguments.text("the zone", zone);
        Arguments.text("the version", version);
    }

    /** Returns an instance with a weight of 1. */
    public static Instance of(String id, String address, int port) {
        return new Instance(id, address, port, 1, List.of(), Map.of(), "", "");
    }

    /** Returns a copy with another weight. */
    public Instance withWeight(int share) {
        return new Instance(id, address, port, share, tags, metadata, zone, version);
    }

    /** Returns a copy with other tags. */
    public Instance withTags(String... labels) {
        return new Instance(id, address, port, weight, List.of(labels), metadata, zone, version);
    }

    /** Returns a copy with other metadata. */
    public Instance withMetadata(Map<String, String> pairs) {
        return new Instance(id, address, port, weight, tags, pairs, zone, version);
    }

    /** Returns a copy with another zone. */
    public Instance withZone(String name) {
        return new Instance(id, address, port, weight, tags, metadata, name, version);
    }

    /** Returns a copy with another version. */
    public Instance withVersion(String name) {
        return new Instance(id, address, port, weight, tags, metadata, zone, name);
    }

    /** Returns HOST:PORT for use in a URL, with brackets around an IPv6 address. */
    public String hostPort() {
        boolean needsBrackets = address.contains(":") && !address.startsWith("[");
        return (needsBrackets ? "[" + address + "]" : address) + ":" + port;
    }

    static Instance from(Json json) {
        Map<String, String> metadata = new HashMap<>();
        json.list("metadata").forEach(pair -> metadata.put(pair.text("key"), pair.text("value")));
        return new Instance(json.text("id"), json.text("address"), (int) json.number("port"),
                (int) Math.min(json.number("weight"), Integer.MAX_VALUE), json.texts("tags"), metadata,
                json.text("zone"), json.text("version"));
    }

    Json addTo(Json json) {
        List<Json> pairs = new TreeMap<>(metadata).entrySet().stream()
                .map(pair -> Json.object().put("key", pair.getKey()).put("value", pair.getValue())).toList();
        return json.put("id", id).put("address", address).put("port", port).put("weight", weight)
                .put("tags", tags).put("metadata", pairs).put("zone", zone).put("version", version);
    }
}
