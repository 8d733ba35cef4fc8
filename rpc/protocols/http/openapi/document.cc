#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/protocols/http/openapi/components.h"
#include "rpc/protocols/http/openapi/schema_comments.h"
#include "rpc/protocols/http/v1/native_methods.h"

namespace holdfast::rpc::http {

namespace {

constexpr const char* kApiDescription =
    "Holdfast is a coordination service with a key-value store, leases, distributed locks and service "
    "discovery. Send each request to any member. docs/internals/client-protocol.md specifies retries, lease "
    "renewal and the other duties of a client.\n\n"
    "A request field that is omitted or null is 0, false, empty or the first value of its enum, unless its "
    "description gives another default. An unknown request field is an error. Clients must ignore unknown "
    "response fields and events, and must accept unknown values of enums and reasons in responses. This "
    "document describes the member that serves it, and older members may omit fields.\n\n"
    "If authentication is enabled, a request needs a token, a password or a TLS client certificate.";

/// The parts of the document that do not depend on the schema.
constexpr std::string_view kSkeleton = R"({
  "openapi": "3.0.3",
  "info": {
    "title": "Holdfast",
    "version": "1",
    "license": {"name": "Apache 2.0", "url": "https://www.apache.org/licenses/LICENSE-2.0"}
  },
  "servers": [{"url": "/", "description": "The member that serves this document."}],
  "security": [{"bearer": []}, {"basic": []}, {}],
  "tags": [],
  "paths": {},
  "components": {
    "securitySchemes": {
      "bearer": {"type": "http", "scheme": "bearer",
                 "description": "A token from `auth/logIn` or `auth/issueToken`."},
      "basic": {"type": "http", "scheme": "basic", "description": "A user's name and password."}
    },
    "responses": {
      "Rejected": {
        "description": "The request was rejected and had no effect. See `ErrorCode`.",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErrorResponse"}}}
      },
      "Failed": {
        "description": "The request failed. With 504 (`unknown`), it may take effect. See `ErrorCode`.",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErrorResponse"}}}
      }
    }
  }
})";

Document described_reference(const std::string& text, const Document& target) {
  return {{"description", text}, {"allOf", Document::array({target})}};
}

Document error_response_schema() {
  return {{"description", "The body of every response whose status is not 200."},
          {"type", "object"},
          {"required", {"error"}},
          {"properties", {{"error", described_reference("The cause of the failure.", reference("Error"))}}}};
}

/// The interface whose methods are the events of a streaming method.
std::optional<capnp::InterfaceSchema> events_of(const NativeMethod& method) {
  for (const auto field : method.method.getParamType().getFields()) {
    if (field.getType().isInterface()) return field.getType().asInterface();
  }
  return std::nullopt;
}

Document event_schema(const std::string& name, const std::string& text, const Document& data) {
  const Document event = {{"description", "The event's name."}, {"type", "string"}, {"enum", {name}}};
  return {{"description", text},
          {"type", "object"},
          {"required", {"event", "data"}},
          {"properties", {{"event", event}, {"data", described_reference("The event's data.", data)}}}};
}

Document unknown_event_schema() {
  return {{"description", "An event that a later version has added. Ignore the event."},
          {"type", "object"},
          {"required", {"event", "data"}},
          {"properties",
           {{"event", {{"description", "The event's name."}, {"type", "string"}}},
            {"data", {{"description", "The event's data."}, {"type", "object"}}}}}};
}

/// One of the stream's events. Each event is described as an object with its name and its parsed data.
Document describe_events(const NativeMethod& method, capnp::InterfaceSchema events, Components& components) {
  const std::string name = component_name(events);
  const bool has_watcher = method.answer == NativeMethod::Answer::kEvents;
  Document variants = Document::array();
  // Generators name a class after each event, so the name must differ between streams.
  const auto add_event = [&](const std::string& event, const std::string& text, const Document& data) {
    variants.push_back(components.add(name + "." + event + "Event", event_schema(event, text, data)));
  };
  if (has_watcher) {
    add_event("started", "The first event of the stream.",
              components.describe(method.ok, Direction::kResponse));
  }
  for (const auto event : events.getMethods()) {
    const std::string event_name = event.getProto().getName().cStr();
    const Comments comments = comments_of(event);
    Document data = components.describe_fields(event.getParamType(), comments.fields, Direction::kResponse);
    data["description"] = comments.text;
    add_event(event_name, comments.text, components.add(name + "." + event_name, data));
  }
  if (has_watcher) {
    const std::string fields = " The data is that of `changes`, with an empty list and the current position.";
    const Document changes = reference(name + ".changes");
    add_event("leaderLost",
              "The member has no leader, so the watch may be stale. The stream stays open." + fields,
              changes);
    add_event("leaderFound", "The member has a leader again." + fields, changes);
  }
  const Document known =
      components.add(name, {{"description", comments_of(events).text}, {"oneOf", variants}});
  return open_set(known, components.add("UnknownEvent", unknown_event_schema()));
}

Document success_response(const std::string& text, const char* media_type, const Document& body) {
  return {{"description", text}, {"content", {{media_type, {{"schema", body}}}}}};
}

Document describe_success(const NativeMethod& method, const Document& request, Components& components) {
  if (const auto events = events_of(method)) {
    return success_response(
        "A stream of server-sent events. The schema describes one event: `event` is its name, and `data` is "
        "one line of JSON.",
        "text/event-stream", describe_events(method, *events, components));
  }
  if (method.answer == NativeMethod::Answer::kFile) {
    return success_response("The file.", "application/octet-stream",
                            {{"type", "string"}, {"format", "binary"}});
  }
  const bool has_outcome = method.ok != method.method.getResultType();
  const Comments comments = has_outcome ? comments_of(method.ok) : comments_of(method.method);
  Document body = components.describe_fields(method.ok, comments.fields, Direction::kResponse);
  if (method.paging != NativeMethod::Paging::kNone) {
    body["properties"]["next"] = request;
    body["properties"]["next"]["description"] =
        "The request for the next page. Send it to the same method. Absent on the last page.";
  }
  return success_response(has_outcome ? comments.text : "The result.", "application/json", body);
}

Document describe_operation(const std::string& path, const NativeMethod& method, Components& components) {
  const std::string service = path.substr(0, path.find('/'));
  const Comments comments = comments_of(method.method);
  const Document request =
      components.describe_fields(method.method.getParamType(), comments.fields, Direction::kRequest);
  Document operation = {{"operationId", service + "_" + path.substr(service.size() + 1)},
                        {"tags", {service}},
                        {"summary", comments.text.substr(0, (comments.text + " ").find(". "))},
                        {"description", comments.text}};
  operation["requestBody"] = {{"required", request.contains("required")},
                              {"content", {{"application/json", {{"schema", request}}}}}};
  operation["responses"] = {{"200", describe_success(method, request, components)},
                            {"4XX", {{"$ref", "#/components/responses/Rejected"}}},
                            {"default", {{"$ref", "#/components/responses/Failed"}}}};
  return operation;
}

Document build_document() {
  Components components;
  components.add("ErrorResponse", error_response_schema());
  for (const auto& [path, method] : native_methods()) {
    components.add_response_type(method.ok);
    if (const auto events = events_of(method)) {
      for (const auto event : events->getMethods()) components.add_response_type(event.getParamType());
    }
  }
  Document document = Document::parse(kSkeleton);
  document["info"]["description"] = kApiDescription;
  for (const auto& [path, method] : native_methods()) {
    Document operation = describe_operation(path, method, components);
    const Document tag = {{"name", operation["tags"][0]},
                          {"description", comments_of(method.method.getContainingInterface()).text}};
    if (document["tags"].empty() || document["tags"].back() != tag) document["tags"].push_back(tag);
    document["paths"]["/v1/" + path]["post"] = std::move(operation);
  }
  document["components"]["schemas"] = components.schemas();
  return document;
}

}  // namespace

const std::string& openapi_document() {
  static const std::string text = build_document().dump(1) + "\n";
  return text;
}

}  // namespace holdfast::rpc::http
