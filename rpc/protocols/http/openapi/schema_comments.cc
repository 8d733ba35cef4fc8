#include "rpc/protocols/http/openapi/schema_comments.h"

#include <capnp/serialize.h>

#include <algorithm>
#include <string_view>

#include "rpc/protocols/http/openapi/compiled_schemas.h"

namespace holdfast::rpc::http {

namespace {

using SourceInfo = capnp::schema::Node::SourceInfo;

/// Returns an empty SourceInfo for an unknown type.
SourceInfo::Reader source_info_of(capnp::Schema type) {
  static capnp::FlatArrayMessageReader message(
      kj::arrayPtr(reinterpret_cast<const capnp::word*>(compiled_schemas().data()),
                   compiled_schemas().size() / sizeof(capnp::word)),
      {.traversalLimitInWords = kj::maxValue});
  for (const auto info : message.getRoot<capnp::schema::CodeGeneratorRequest>().getSourceInfo()) {
    if (info.getId() == type.getProto().getId()) return info;
  }
  return {};
}

std::string_view member_comment(SourceInfo::Reader info, unsigned index) {
  return index < info.getMembers().size() ? info.getMembers()[index].getDocComment().cStr() : "";
}

/// Replaces each line break, and the indentation after it, with a space.
std::string unwrapped(std::string_view comment) {
  std::string text;
  for (const char c : comment) {
    const bool is_space = c == ' ' || c == '\n';
    if (!is_space || (!text.empty() && text.back() != ' ')) text += is_space ? ' ' : c;
  }
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

FieldComment field_comment(std::string_view comment) {
  constexpr std::string_view kRequired = "Required. ";
  const std::string text = unwrapped(comment);
  const bool is_required = text.starts_with(kRequired);
  return {text.substr(is_required ? kRequired.size() : 0), is_required, text.starts_with("Optional. ")};
}

}  // namespace

Comments comments_of(capnp::Schema type) {
  const SourceInfo::Reader info = source_info_of(type);
  Comments comments{unwrapped(info.getDocComment().cStr()), {}};
  const auto add = [&](const auto& members) {
    for (const auto member : members) {
      comments.fields[member.getProto().getName().cStr()] =
          field_comment(member_comment(info, member.getIndex()));
    }
  };
  if (type.getProto().isStruct()) add(type.asStruct().getFields());
  if (type.getProto().isEnum()) add(type.asEnum().getEnumerants());
  return comments;
}

Comments comments_of(capnp::InterfaceSchema::Method method) {
  constexpr std::string_view kItem = "\n- ";
  std::string_view rest = member_comment(source_info_of(method.getContainingInterface()), method.getIndex());
  const auto take_until_item = [&] {
    const std::string_view part = rest.substr(0, rest.find(kItem));
    rest.remove_prefix(std::min(rest.size(), part.size() + kItem.size()));
    return part;
  };
  Comments comments{unwrapped(take_until_item()), {}};
  while (!rest.empty()) {
    const std::string_view item = take_until_item();
    const std::size_t colon = item.find(':');
    comments.fields[std::string(item.substr(0, colon))] = field_comment(item.substr(colon + 1));
  }
  return comments;
}

}  // namespace holdfast::rpc::http
