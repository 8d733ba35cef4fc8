#include <algorithm>
#include <array>

#include "base/text.h"
#include "rpc/protocols/consul/endpoints.h"
#include "rpc/protocols/consul/json_writer.h"
#include "rpc/protocols/consul/uuid.h"

namespace holdfast::rpc::consul {

namespace {

using state::KeyEdit;
using state::KeysEdited;
using Verb = KeyEdit::Verb;

// In the order of KeyEdit::Verb.
constexpr auto kVerbNames = std::to_array<std::string_view>(
    {"set", "cas", "lock", "unlock", "delete", "delete-tree", "delete-cas", "get", "get-or-empty", "get-tree",
     "check-index", "check-session", "check-not-exists"});

void write_key(const config::KeyValue& key, std::string& out) {
  const config::KeyValue::Extras extras = key.extras();
  ObjectWriter object(out);
  object.add("LockIndex", extras.lock_index).add("Key", key.key()).add("Flags", extras.flags);
  if (key.value().empty()) {
    object.field("Value") += "null";
  } else {
    write_base64(key.value(), object.field("Value") += '"');
    out += '"';
  }
  if (extras.holder) object.add("Session", session_uuid(extras.holder));
  object.add("CreateIndex", key.create_revision().value()).add("ModifyIndex", key.mod_revision().value());
}

/// Clients look for "invalid session" at the start, and for "index is stale".
std::string failure_text(KeysEdited::Cause cause, const std::string& key, const std::string& session) {
  using Cause = KeysEdited::Cause;
  const std::string name = "key \"" + abbreviated(key) + "\"";
  switch (cause) {
    case Cause::kStaleIndex:
      return "failed on " + name + ", index is stale";
    case Cause::kHeld:
      return "failed to lock " + name + ", lock is already held";
    case Cause::kLockDelay:
      return "failed to lock " + name + " due to lock delay";
    case Cause::kInvalidSession:
      return "invalid session \"" + abbreviated(session) + "\"";
    case Cause::kNotHolder:
      return name + " isn't locked, or is locked by another session";
    case Cause::kMissing:
      return name + " doesn't exist";
    case Cause::kExists:
      break;
  }
  return name + " exists";
}

/// Responds with true or false.
Sent edit_key(Exchange& exchange, KeyEdit edit, const std::string& session = {}) {
  if (edit.key.empty() && !edit.is_tree()) exchange.reject("Missing key name");
  return exchange.call(state::EditKeys{{std::move(edit)}}, [&exchange, session](const Answer& answer) {
    const auto& failures = std::get<KeysEdited>(answer).failures;
    if (!failures.empty() && failures.front().cause == KeysEdited::Cause::kInvalidSession)
      return exchange.send_text(500, failure_text(failures.front().cause, {}, session));
    return exchange.send_json(failures.empty() ? "true" : "false");
  });
}

KeyEdit read_operation(const Fields& operation) {
  if (!operation.has("KV")) operation.reject("a transaction supports only KV operations");
  const Fields fields = operation.object("KV");
  const std::string verb = fields.text("Verb");
  const auto* const found = std::ranges::find(kVerbNames, verb);
  if (found == kVerbNames.end()) {
    fields.reject("unknown KV verb \"" + abbreviated(verb) + "\"");
    return {};
  }
  std::string value;
  if (!read_base64(fields.text("Value"), value)) fields.reject("Request decode failed: Value must be base64");
  KeyEdit edit{static_cast<Verb>(found - kVerbNames.begin()), fields.text("Key"), Blob(value),
               fields.number("Flags"), Revision(fields.number("Index"))};
  if (edit.verb == Verb::kLock || edit.verb == Verb::kUnlock || edit.verb == Verb::kCheckSession)
    edit.session = parse_session_uuid(fields.text("Session")).value_or(LeaseId());
  return edit;
}

constexpr const char* kTransactionFields =
    R"(,"Index":0,"LastContact":0,"KnownLeader":true,"ConsistencyLevel":""})";

Sent send_failures(Exchange& exchange, const std::vector<std::pair<std::size_t, std::string>>& failures) {
  std::string text = R"({"Results":null,"Errors":[)";
  for (const auto& [position, what] : failures)
    ObjectWriter(next_item(text)).add("OpIndex", position).add("What", what);
  return exchange.send_json(text + "]" + kTransactionFields, 409);
}

Sent send_outcome(Exchange& exchange, const KeysEdited& edited) {
  std::vector<std::pair<std::size_t, std::string>> failures;
  for (const auto& [position, cause] : edited.failures) {
    const Fields fields = exchange.fields(exchange.json().at(position)).object("KV");
    failures.emplace_back(position, failure_text(cause, fields.text("Key"), fields.text("Session")));
  }
  if (!failures.empty()) return send_failures(exchange, failures);
  std::string text = R"({"Results":[)";
  for (const config::KeyValue& key : edited.results)
    write_key(key, ObjectWriter(next_item(text)).field("KV"));
  exchange.add_header("X-Consul-Index", std::to_string(edited.revision.value()));
  exchange.add_header("X-Consul-KnownLeader", "true");
  exchange.add_header("X-Consul-LastContact", "0");
  return exchange.send_json(text + R"(],"Errors":null)" + kTransactionFields);
}

}  // namespace

Sent get_keys(Exchange& exchange) {
  using Kind = QueryCatalog::Kind;
  const Kind kind = exchange.has("keys")      ? Kind::kKeyNames
                    : exchange.has("recurse") ? Kind::kKeys
                                              : Kind::kKey;
  if (kind == Kind::kKey && exchange.subject().empty()) exchange.reject("Missing key name");
  // Consul also accepts this misspelling, which old clients send.
  const std::string separator = exchange.text(exchange.has("separator") ? "separator" : "seperator");
  return exchange.query({kind, exchange.subject(), separator}, [&exchange, kind](const CatalogView& view) {
    if (view.omits_keys) exchange.add_header("X-Consul-Results-Filtered-By-ACLs", "true");
    if (kind == Kind::kKeyNames) {
      if (view.key_names.empty() && !exchange.subject().empty()) return exchange.send_text(404, "");
      return exchange.send_listing({view.key_names.size(), [&view](std::size_t i, std::string& out) {
                                      write_value(view.key_names[i], next_item(out));
                                    }});
    }
    if (view.keys.empty()) return exchange.send_text(404, "");
    if (kind == Kind::kKey && exchange.has("raw"))
      return exchange.send_text(200, std::string(view.keys.front().value()));
    return exchange.send_listing({view.keys.size(), [&view](std::size_t i, std::string& out) {
                                    write_key(view.keys[i], next_item(out));
                                  }});
  });
}

Sent put_key(Exchange& exchange) {
  KeyEdit edit{Verb::kSet, exchange.subject(), Blob(std::exchange(exchange.body(), {})),
               exchange.number("flags").value_or(0)};
  std::string session;
  for (const auto& [parameter, verb] : {std::pair("cas", Verb::kCas), std::pair("acquire", Verb::kLock),
                                        std::pair("release", Verb::kUnlock)}) {
    if (!exchange.has(parameter)) continue;
    if (std::exchange(edit.verb, verb) != Verb::kSet)
      exchange.reject("Conflicting flags: use only one of cas, acquire and release");
    if (verb != Verb::kCas) session = exchange.text(parameter);
  }
  edit.index = Revision(exchange.number("cas").value_or(0));
  edit.session = parse_session_uuid(session).value_or(LeaseId());
  return edit_key(exchange, std::move(edit), session);
}

Sent delete_keys(Exchange& exchange) {
  KeyEdit edit{exchange.has("recurse") ? Verb::kDeleteTree : Verb::kDelete, exchange.subject()};
  if (const auto index = exchange.number("cas")) {
    if (edit.is_tree()) exchange.reject("Conflicting flags: use only one of cas and recurse");
    edit.verb = Verb::kDeleteCas;
    edit.index = Revision(*index);
  }
  return edit_key(exchange, std::move(edit));
}

Sent run_transaction(Exchange& exchange) {
  state::EditKeys transaction;
  const Json& operations = exchange.json();
  if (operations.is_array()) {
    for (const Json& operation : operations)
      transaction.edits.push_back(read_operation(exchange.fields(operation)));
  } else {
    exchange.reject("Request decode failed: expected a list of operations");
  }
  return exchange.try_call(std::move(transaction), [&exchange](const Result<Answer>& answer) {
    if (answer) return send_outcome(exchange, std::get<KeysEdited>(*answer));
    if (answer.error().code != Errc::kPermissionDenied) return exchange.send_error(answer.error());
    return send_failures(exchange, {{0, "Permission denied: " + answer.error().message}});
  });
}

}  // namespace holdfast::rpc::consul
