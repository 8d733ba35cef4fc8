#include "rpc/http/v1/native_methods.h"

#include <optional>
#include <string>
#include <utility>

#include "rpc/http/v1/native_json.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"
#include "schema/streams.capnp.h"

namespace holdfast::rpc::http {

namespace {

using capnp::InterfaceSchema;
using capnp::StructSchema;
using Answer = NativeMethod::Answer;
using Methods = std::map<std::string, NativeMethod, std::less<>>;

std::optional<StructSchema::Field> capability_in(StructSchema type) {
  for (const auto field : type.getFields()) {
    if (field.getType().isInterface()) return field;
  }
  return std::nullopt;
}

StructSchema ok_of(StructSchema results) {
  KJ_IF_MAYBE (outcome, results.findFieldByName("outcome")) {
    return outcome->getType().asStruct().getFieldByName("ok").getType().asStruct();
  }
  return results;
}

/// Returns: nullopt if HTTP has no form for it.
std::optional<Answer> answer_of(InterfaceSchema::Method method) {
  if (capability_in(method.getParamType())) return Answer::kEvents;
  const auto returned = capability_in(ok_of(method.getResultType()));
  if (!returned) return Answer::kResults;
  if (returned->getType().asInterface() == capnp::Schema::from<schema::Cluster::File>()) return Answer::kFile;
  return std::nullopt;
}

Methods make_methods() {
  Methods all;
  const InterfaceSchema holdfast = capnp::Schema::from<schema::Holdfast>();
  for (const auto service : holdfast.getMethods()) {
    const auto offered = capability_in(service.getResultType());
    // `here` offers the same for other members.
    if (!offered || offered->getType().asInterface() == holdfast) continue;
    for (const auto method : offered->getType().asInterface().getMethods()) {
      const auto answer = answer_of(method);
      if (!answer) continue;
      all.emplace(std::string(service.getProto().getName().cStr()) + "/" + method.getProto().getName().cStr(),
                  NativeMethod{service, method, *answer, ok_of(method.getResultType())});
    }
  }
  for (const auto method : capnp::Schema::from<schema::Streams>().getMethods()) {
    all.emplace(std::string("streams/") + method.getProto().getName().cStr(),
                NativeMethod{{}, method, Answer::kStream, method.getResultType()});
  }
  return all;
}

}  // namespace

const Methods& native_methods() {
  static const Methods all = make_methods();
  return all;
}

const std::string& method_list() {
  static const std::string text = [] {
    std::string out = "{\"methods\":[";
    const char* separator = "\n";
    for (const auto& [path, method] : native_methods()) {
      out += std::exchange(separator, ",\n");
      write_json_text("POST /v1/" + path, out);
    }
    return out + "\n],\"openapi\":\"/v1/openapi.json\"}\n";
  }();
  return text;
}

namespace {

using schema::Config;

bool turn(Config::Range::Reader page, Config::Get::Builder get) {
  const auto entries = page.getEntries();
  if (entries.size() == 0) return false;
  get.setRevision(page.getRevision());
  get.setEpoch(page.getEpoch());
  get.setUncounted(true);
  if (get.getSortBy() != Config::SortBy::KEY || get.getDescending()) {
    get.setSkip(get.getSkip() + entries.size());
    return true;
  }
  const std::string next = string_of(entries[entries.size() - 1].getKey()) + '\0';
  get.getRange().setBegin(as_data(next));
  get.setSkip(0);
  return true;
}

bool turn(Config::ChangeList::Reader page, Config::ChangesParams::Builder changes) {
  const auto list = page.getChanges();
  if (list.size() == 0) return false;
  const auto last = list[list.size() - 1].getEntry();
  changes.setBefore(last.getModRevision());
  changes.setAfter(last.getKey());
  return true;
}

/// True for the lists that use schema::Page, which are all except those of keys.
bool has_page_field(capnp::StructSchema answer) { return answer.findFieldByName("page") != nullptr; }

capnp::Text::Reader next_cursor(capnp::DynamicStruct::Reader answer) {
  return answer.get("page").as<schema::PageEnd>().getNext();
}

}  // namespace

bool has_next_page(capnp::DynamicStruct::Reader answer) {
  if (has_page_field(answer.getSchema())) return next_cursor(answer).size() > 0;
  return comes_in_pages(answer.getSchema()) && answer.get("more").as<bool>();
}

bool comes_in_pages(capnp::StructSchema answer) {
  return has_page_field(answer) || answer == capnp::Schema::from<Config::Range>() ||
         answer == capnp::Schema::from<Config::ChangeList>();
}

bool turn_page(capnp::DynamicStruct::Reader answer, capnp::DynamicStruct::Builder request) {
  // Only the first page of a blocking read waits.
  if (request.has("call")) request.get("call").as<schema::Call>().disownWait();
  if (has_page_field(answer.getSchema())) {
    request.get("page").as<schema::Page>().setCursor(next_cursor(answer));
    return true;
  }
  if (answer.getSchema() == capnp::Schema::from<Config::Range>()) {
    return turn(answer.as<Config::Range>(), request.as<Config::GetParams>().getGet());
  }
  return turn(answer.as<Config::ChangeList>(), request.as<Config::ChangesParams>());
}

}  // namespace holdfast::rpc::http
