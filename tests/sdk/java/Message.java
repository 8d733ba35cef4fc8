import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A JSON object of the adapter protocol. Jackson's ObjectMapper would slow down every start of the JVM. */
final class Message {
    private static final JsonFactory JSON = new JsonFactory();

    private final Map<String, Object> fields = new LinkedHashMap<>();

    static Message of(String name, Object value) {
        return new Message().with(name, value);
    }

    static Message parse(String line) throws IOException {
        try (JsonParser parser = JSON.createParser(line)) {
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
        try (JsonGenerator generator = JSON.createGenerator(line)) {
            write(generator, this);
            generator.writeRaw('\n');
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        System.out.write(line.toByteArray(), 0, line.size());
        System.out.flush();
    }

    private static Object read(JsonParser parser) throws IOException {
        if (parser.hasToken(JsonToken.START_OBJECT)) {
            var message = new Message();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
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
            case VALUE_STRING -> parser.getText();
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parser.getNumberValue();
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            default -> null;
        };
    }

    private static void write(JsonGenerator generator, Object value) throws IOException {
        if (value instanceof Message message) {
            generator.writeStartObject();
            for (var field : message.fields.entrySet()) {
                generator.writeFieldName(field.getKey());
                write(generator, field.getValue());
            }
            generator.writeEndObject();
        } else if (value instanceof List<?> items) {
            generator.writeStartArray();
            for (Object item : items) {
                write(generator, item);
            }
            generator.writeEndArray();
        } else if (value instanceof byte[] bytes) {
            generator.writeString(HexFormat.of().formatHex(bytes));
        } else {
            generator.writeObject(value);
        }
    }
}
