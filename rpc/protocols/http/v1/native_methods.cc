#include "rpc/protocols/http/v1/native_methods.h"

#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/json_string.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"
#include "schema/streams.capnp.h"

namespace holdfast::rpc::http {

namespace {

using capnp::InterfaceSchema;
using capnp::StructSchema;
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
std::optional<NativeMethod::Answer> answer_of(InterfaceSchema::Method method) {
  if (capability_in(method.getParamType())) return NativeMethod::Answer::kEvents;
  const auto returned = capability_in(ok_of(method.getResultType()));
  if (!returned) return NativeMethod::Answer::kResults;
  if (returned->getType().asInterface() == capnp::Schema::from<schema::Cluster::File>())
    return NativeMethod::Answer::kFile;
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
                  NativeMethod(method, *answer));
    }
  }
  for (const auto method : capnp::Schema::from<schema::Streams>().getMethods()) {
    all.emplace(std::string("streams/") + method.getProto().getName().cStr(),
                NativeMethod(method, NativeMethod::Answer::kStream));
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
      write_json_string("POST /v1/" + path, out);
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

}  // namespace

NativeMethod::NativeMethod(InterfaceSchema::Method method_in, Answer answer_in)
    : method(method_in),
      answer(answer_in),
      api(rpc::find_method(method.getContainingInterface().getProto().getId(), method.getOrdinal())),
      params_type(method.getParamType()),
      params_layout(&layout_of(params_type)),
      call(params_layout->find("call")),
      outcome(layout_of(method.getResultType()).find("outcome")),
      ok(ok_of(method.getResultType())),
      ok_layout(&layout_of(ok)),
      page_end(ok_layout->find("page")) {
  INVARIANT(answer != Answer::kResults || (api != nullptr && api->read != nullptr),
            "the call layer serves the method");
  INVARIANT(page_end == nullptr || params_layout->find("page") != nullptr,
            "a method that returns a cursor accepts one");
  if (page_end != nullptr) paging = Paging::kCursor;
  if (ok == capnp::Schema::from<Config::Range>()) paging = Paging::kKeys;
  if (ok == capnp::Schema::from<Config::ChangeList>()) paging = Paging::kChanges;
}

capnp::AnyStruct::Reader NativeMethod::ok_in(capnp::AnyStruct::Reader results) const {
  if (outcome == nullptr) return results;
  return outcome->in(results).getAs<schema::Outcome<>>().getOk().getAs<capnp::AnyStruct>();
}

bool NativeMethod::has_next_page(capnp::AnyStruct::Reader page) const {
  if (paging == Paging::kKeys) return page.as<Config::Range>().getMore();
  if (paging == Paging::kChanges) return page.as<Config::ChangeList>().getMore();
  return paging == Paging::kCursor && page_end->in(page).getAs<schema::PageEnd>().getNext().size() > 0;
}

bool NativeMethod::turn_page(capnp::AnyStruct::Reader page, capnp::AnyStruct::Builder params) const {
  // Only the first page of a blocking read waits.
  if (call != nullptr && !call->in(params).isNull()) call->in(params).getAs<schema::Call>().disownWait();
  if (paging == Paging::kKeys) return turn(page.as<Config::Range>(), params.as<Config::GetParams>().getGet());
  if (paging == Paging::kChanges)
    return turn(page.as<Config::ChangeList>(), params.as<Config::ChangesParams>());
  const auto cursor = page_end->in(page).getAs<schema::PageEnd>().getNext();
  params_layout->find("page")->in(params).getAs<schema::Page>().setCursor(cursor);
  return true;
}

}  // namespace holdfast::rpc::http
