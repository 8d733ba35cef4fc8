package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/** A JSON value in the encoding of the HTTP API. A missing field reads as its type's default value. */
final class Json {
    private static final JsonFactory FACTORY = new JsonFactory();
    private static final Json MISSING = new Json(null);

    /** A map or a list of Json, a String, a Long, a Boolean, or null. */
    private final Object value;

    private Json(Object value) {
        this.value = value;
    }

    static Json object() {
        return new Json(new LinkedHashMap<String, Json>());
    }

    private static Json of(Object value) {
        if (value instanceof Json json) {
            return json;
        } else if (value instanceof byte[] bytes) {
            return object().put("base64", Base64.getEncoder().encodeToString(bytes));
        } else if (value instanceof Collection<?> items) {
            return new Json(items.stream().map(Json::of).toList());
        }
        return new Json(value instanceof Integer number ? Long.valueOf(number) : value);
    }

    Json put(String name, Object field) {
        fields().put(name, of(field));
        return this;
    }

    Json putIf(boolean condition, String name, Object field) {
        return condition ? put(name, field) : this;
    }

    /** Returns a shallow copy of an object. */
    Json copy() {
        return new Json(new LinkedHashMap<>(fields()));
    }

    @SuppressWarnings("unchecked")
    private Map<String, Json> fields() {
        return value instanceof Map ? (Map<String, Json>) value : Map.of();
    }

    Json get(String name) {
        return fields().getOrDefault(name, MISSING);
    }

    boolean has(String name) {
        return get(name).value != null;
    }

    @SuppressWarnings("unchecked")
    List<Json> list(String name) {
        return get(name).value instanceof List<?> items ? (List<Json>) items : List.of();
    }

    List<String> texts(String name) {
        return list(name).stream().map(Json::text).toList();
    }

    String text() {
        return value instanceof String text ? text : "";
    }

    String text(String name) {
        return get(name).text();
    }

    /** Returns an unsigned integer, so an ID of 2^63 or more is negative. */
    long number() {
        if (value instanceof String text) {
            return Long.parseUnsignedLong(text);
        }
        return value instanceof Long number ? number : 0;
    }

    long number(String name) {
        return get(name).number();
    }

    boolean flag(String name) {
        return Boolean.TRUE.equals(get(name).value);
    }

    byte[] bytes(String name) {
        Json field = get(name);
        return field.has("base64") ? Base64.getDecoder().decode(field.text("base64"))
                : field.text().getBytes(UTF_8);
    }

    static Json parse(byte[] text) throws IOException {
        try (JsonParser parser = FACTORY.createParser(ObjectReadContext.empty(), text)) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                throw new IOException("not a JSON object");
            }
            return read(parser);
        } catch (JacksonException e) {
            throw new IOException("malformed JSON"); // Jackson quotes the text, which can contain a secret.
        }
    }

    private static Json read(JsonParser parser) {
        switch (parser.currentToken()) {
            case START_OBJECT:
                Json object = object();
                for (String name = parser.nextName(); name != null; name = parser.nextName()) {
                    parser.nextToken();
                    object.put(name, read(parser));
                }
                return object;
            case START_ARRAY:
                List<Json> items = new ArrayList<>();
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    items.add(read(parser));
                }
                return new Json(items);
            case VALUE_STRING:
                return new Json(parser.getString());
            case VALUE_NUMBER_INT:
                return new Json(parser.getNumberValue().longValue());
            case VALUE_TRUE, VALUE_FALSE:
                return new Json(parser.getBooleanValue());
            default:
                return MISSING;
        }
    }

    byte[] encode() {
        var output = new ByteArrayOutputStream();
        try (JsonGenerator generator = FACTORY.createGenerator(ObjectWriteContext.empty(), output)) {
            write(generator);
        }
        return output.toByteArray();
    }

    private void write(JsonGenerator generator) {
        switch (value) {
            case Map<?, ?> _ -> {
                generator.writeStartObject();
                fields().forEach((name, field) -> field.write(generator.writeName(name)));
                generator.writeEndObject();
            }
            case List<?> items -> {
                generator.writeStartArray();
                items.forEach(item -> ((Json) item).write(generator));
                generator.writeEndArray();
            }
            case Long number when number >>> 53 != 0 -> generator.writeString(Long.toUnsignedString(number));
            case Long number -> generator.writeNumber(number);
            case Boolean flag -> generator.writeBoolean(flag);
            case null -> generator.writeNull();
            default -> generator.writeString((String) value);
        }
    }
}
