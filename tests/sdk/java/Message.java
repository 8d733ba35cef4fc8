import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/** A JSON object of the adapter protocol. Jackson's ObjectMapper would slow down every start of the JVM. */
final class Message {
    private static final JsonFactory JSON = new JsonFactory();

    private final Map<String, Object> fields = new LinkedHashMap<>();

    static Message of(String name, Object value) {
        return new Message().with(name, value);
    }

    static Message parse(String line) {
        try (JsonParser parser = JSON.createParser(ObjectReadContext.empty(), line)) {
            parser.nextToken();
            return (Message) read(parser);
        }
    }

    Message with(String name, Object value) {
        fields.put(name, value);
        return this;
    }

    boolean has(String name) {
        return fields.containsKey(name);
    }

    String text(String name) {
        return (String) fields.get(name);
    }

    Number number(String name) {
        return (Number) fields.get(name);
    }

    long integer(String name) {
        return number(name).longValue();
    }

    boolean flag(String name) {
        return Boolean.TRUE.equals(fields.get(name));
    }

    byte[] bytes(String name) {
        return HexFormat.of().parseHex(text(name));
    }

    Duration millis(String name) {
        return Duration.ofMillis(integer(name));
    }

    Map<String, String> texts(String name) {
        Map<String, String> pairs = new LinkedHashMap<>();
        ((Message) fields.getOrDefault(name, new Message())).fields
                .forEach((key, value) -> pairs.put(key, (String) value));
        return pairs;
    }

    <T> List<T> list(String name, Class<T> type) {
        return ((List<?>) fields.getOrDefault(name, List.of())).stream().map(type::cast).toList();
    }

    /** Writes one line to standard output, with a single call so that the lines of two threads do not mix. */
    void print() {
        var line = new ByteArrayOutputStream();
        try (JsonGenerator generator = JSON.createGenerator(ObjectWriteContext.empty(), line)) {
            write(generator, this);
            generator.writeRaw('\n');
        }
        System.out.write(line.toByteArray(), 0, line.size());
        System.out.flush();
    }

    private static Object read(JsonParser parser) {
        if (parser.hasToken(JsonToken.START_OBJECT)) {
            var message = new Message();
            for (String name = parser.nextName(); name != null; name = parser.nextName()) {
                parser.nextToken();
                message.with(name, read(parser));
            }
            return message;
        }
        if (parser.hasToken(JsonToken.START_ARRAY)) {
            var items = new ArrayList<Object>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                items.add(read(parser));
            }
            return items;
        }
        return switch (parser.currentToken()) {
            case VALUE_STRING -> parser.getString();
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parser.getNumberValue();
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            default -> null;
        };
    }

    private static void write(JsonGenerator generator, Object value) {
        switch (value) {
            case Message message -> {
                generator.writeStartObject();
                message.fields.forEach((name, field) -> write(generator.writeName(name), field));
                generator.writeEndObject();
            }
            case List<?> items -> {
                generator.writeStartArray();
                items.forEach(item -> write(generator, item));
                generator.writeEndArray();
            }
            case byte[] bytes -> generator.writeString(HexFormat.of().formatHex(bytes));
            case Number number -> generator.writeNumber(number.toString());
            case Boolean flag -> generator.writeBoolean(flag);
            case null -> generator.writeNull();
            default -> generator.writeString((String) value);
        }
    }
}
