#pragma once

#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Where clients reach a member; proposed by the leader, which learned it from the peers' handshake.
struct AnnounceMember {
  MemberId member;
  std::string name;
  std::string client_endpoint;
  std::uint16_t feature_level = 1;  ///< the highest that it supports
};

template <>
struct OperationTraits<AnnounceMember> {
  static std::uint16_t level_of(const AnnounceMember&) { return level::kFirst; }

  static Result<void> validate(const AnnounceMember& announce) {
    return first_error(check_name("the member's name", announce.name),
                       check_address(announce.client_endpoint));
  }

  static void encode(const AnnounceMember& announce, auto to) {
    auto out = to.initAnnounceMember();
    out.setMember(announce.member.value());
    out.setName(as_text(announce.name));
    out.setClientEndpoint(as_text(announce.client_endpoint));
    out.setFeatureLevel(announce.feature_level);
  }
  static bool is_in(auto from) { return from.isAnnounceMember(); }
  static Result<AnnounceMember> decode(auto from, const Blob&) {
    const auto in = from.getAnnounceMember();
    return AnnounceMember{MemberId(in.getMember()), string_of(in.getName()),
                          string_of(in.getClientEndpoint()), in.getFeatureLevel()};
  }

  static Reply apply(const AnnounceMember& announce, Tables& tables) {
    set(tables.members, tables.member_changes, announce.member,
        MemberAddress{announce.name, announce.client_endpoint});
    set(tables.member_levels, tables.member_level_changes, announce.member,
        std::uint64_t{announce.feature_level});
    return Done{tables.revision};
  }

 private:
  template <typename Value>
  static void set(std::map<MemberId, Value, std::less<>>& table, ChangedRows<MemberId, Value>& changes,
                  MemberId member, const Value& value) {
    const auto found = table.find(member);
    const Value* const before = found == table.end() ? nullptr : &found->second;
    if (before && *before == value) return;
    changes.touch(member, before);
    table.insert_or_assign(member, value);
  }
};

}  // namespace holdfast::state
