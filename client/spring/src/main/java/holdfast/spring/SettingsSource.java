package holdfast.spring;

import holdfast.Snapshot;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/** An immutable copy of the merged layers. The key {@code PREFIX/pool/size} becomes {@code pool.size}. */
final class SettingsSource extends MapPropertySource {
    private static final String NAME = "holdfast";
    private static final JsonFactory JSON = new JsonFactory();
    /** A slash in brackets belongs to the key of a map, as in {@code cors-configurations/[/api]}. */
    private static final Pattern SEPARATOR = Pattern.compile("/(?![^\\[]*])");
    private static final Pattern LIST_START = Pattern.compile("\\s*\\[\\s*(\"|\\{\\s*\")");
    private static final Pattern INDEX = Pattern.compile("\\[\\d+].*");

    private static final class Values extends LinkedHashMap<String, Object> {
        private static final long serialVersionUID = 1;

        private transient SettingsSource owner;
    }

    private final SettingsImport.Layers layers;
    /** The text of each JSON array. A list binds the elements above this source, and a string binds this. */
    private final Map<String, Object> arrayTexts = new LinkedHashMap<>();
    private boolean isStale;

    /** Null stands for no keys. */
    SettingsSource(SettingsImport.Layers layers, Snapshot keys) {
        super(NAME, new Values());
        ((Values) source).owner = this;
        this.layers = layers;
        // As in Spring, a list comes from one layer, and maxSize overrides max-size.
        Map<ConfigurationPropertyName, String> owners = new HashMap<>();
        for (int i = layers.prefixes().size() - 1; keys != null && i >= 0; i--) {
            String prefix = layers.prefixes().get(i);
            keys.layer(prefix).forEach((key, entry) -> {
                String name = SEPARATOR.matcher(key).replaceAll(".").replace(".[", "[");
                var setting = ConfigurationPropertyName.adapt(INDEX.matcher(name).replaceFirst(""), '.');
                boolean isFolder = key.isEmpty() || key.endsWith("/");
                if (!isFolder && owners.computeIfAbsent(setting, unowned -> prefix).equals(prefix)) {
                    add(name, entry.text());
                }
            });
        }
    }

    /** Returns null if the application has no import. */
    static SettingsSource in(Environment environment) {
        PropertySource<?> found = ((ConfigurableEnvironment) environment).getPropertySources().get(NAME);
        // Libraries such as Jasypt wrap each source, but keep its map.
        return found != null && found.getSource() instanceof Values values ? values.owner : null;
    }

    SettingsImport.Layers layers() {
        return layers;
    }

    /** Whether the import could not use the cluster's current values. */
    boolean isStale() {
        return isStale;
    }

    SettingsSource withStale(boolean value) {
        isStale = value;
        return this;
    }

    /** Returns the sources for the environment, lowest first. */
    List<PropertySource<?>> sources() {
        return List.of(new MapPropertySource(NAME + "-json-arrays", arrayTexts), this);
    }

    Set<String> namesChangedSince(SettingsSource old) {
        Set<String> names = new TreeSet<>();
        for (SettingsSource one : List.of(old, this)) {
            names.addAll(one.source.keySet());
            names.addAll(one.arrayTexts.keySet());
        }
        names.removeIf(name -> Objects.equals(old.source.get(name), source.get(name))
                && Objects.equals(old.arrayTexts.get(name), arrayTexts.get(name)));
        return names;
    }

    /** {@code holdfast import} stores a list as JSON. */
    private void add(String name, String text) {
        Optional<Map<String, Object>> elements = elementsOf(name, text);
        elements.ifPresent(source::putAll);
        (elements.isPresent() ? arrayTexts : source).put(name, text);
    }

    private static Optional<Map<String, Object>> elementsOf(String name, String text) {
        if (!text.stripLeading().startsWith("[")) {
            return Optional.empty();
        }
        try (JsonParser parser = JSON.createParser(ObjectReadContext.empty(), text)) {
            Map<String, Object> elements = new LinkedHashMap<>();
            parser.nextToken();
            flatten(name, parser, elements);
            return parser.nextToken() == null ? Optional.of(elements) : Optional.empty();
        } catch (JacksonException notJson) {
            // Spring would split the text at its commas, and keep the brackets and quotes.
            if (LIST_START.matcher(text).lookingAt() && text.strip().endsWith("]")) {
                throw new IllegalArgumentException(name + " looks like a list, but is not valid JSON");
            }
            return Optional.empty();
        }
    }

    /** Follows Spring's rules for YAML, in which a null and an empty list are empty strings. */
    private static void flatten(String name, JsonParser parser, Map<String, Object> into) {
        if (!parser.currentToken().isStructStart()) {
            into.put(name, parser.getValueAsString(""));
            return;
        }
        boolean isList = parser.isExpectedStartArrayToken();
        int count = 0;
        for (; !parser.nextToken().isStructEnd(); count++) {
            String child = isList ? "[" + count + "]" : parser.currentName();
            if (!isList) {
                parser.nextToken();
            }
            flatten(name + (child.startsWith("[") ? "" : ".") + child, parser, into);
        }
        if (count == 0 && isList) {
            into.put(name, "");
        }
    }
}
