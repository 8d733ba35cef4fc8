#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

#include "holdfast/types.h"

/// Structured bindings of programs for the first release: these structs have more members than they had
/// there, and `const auto& [type, entry] = event` still gives the first ones. Included by holdfast/watch.h.
namespace holdfast::client {

template <typename Struct>
inline constexpr auto kFirstMembers = nullptr;
template <>
inline constexpr auto kFirstMembers<WatchEvent> = std::tuple(&WatchEvent::type, &WatchEvent::entry);
template <>
inline constexpr auto kFirstMembers<KeyValue> = std::tuple(&KeyValue::key, &KeyValue::value,
                                                           &KeyValue::create_revision,
                                                           &KeyValue::mod_revision, &KeyValue::version,
                                                           &KeyValue::lease);
template <>
inline constexpr auto kFirstMembers<MemberInfo> = std::tuple(&MemberInfo::id, &MemberInfo::name,
                                                             &MemberInfo::endpoint, &MemberInfo::role,
                                                             &MemberInfo::term, &MemberInfo::commit_index,
                                                             &MemberInfo::applied_index,
                                                             &MemberInfo::healthy);

template <typename Struct>
concept HasFirstMembers = !std::is_null_pointer_v<std::remove_const_t<decltype(kFirstMembers<Struct>)>>;

template <std::size_t kPlace, typename Of>
requires HasFirstMembers<std::remove_cvref_t<Of>>
decltype(auto) get(Of&& of) {
  return (std::forward<Of>(of).*std::get<kPlace>(kFirstMembers<std::remove_cvref_t<Of>>));
}

}  // namespace holdfast::client

template <holdfast::client::HasFirstMembers Struct>
struct std::tuple_size<Struct>
    : std::tuple_size<std::remove_const_t<decltype(holdfast::client::kFirstMembers<Struct>)>> {};
template <std::size_t kPlace, holdfast::client::HasFirstMembers Struct>
struct std::tuple_element<kPlace, Struct> {
  using type = std::remove_reference_t<decltype(holdfast::client::get<kPlace>(std::declval<Struct&>()))>;
};
