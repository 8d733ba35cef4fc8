#pragma once

#include <algorithm>

#include "state/operations/operation.h"
#include "state/removal_room.h"

namespace holdfast::state {

template <>
struct OperationTraits<config::Delete> {
  static std::uint16_t level_of(const config::Delete& remove) {
    return remove.most ? level::kBoundedDeletes : level::kFirst;
  }

  static Result<void> validate(const config::Delete& remove) {
    const config::KeyRange& range = remove.range;
    if (range.is_one_key() && range.begin.empty()) return fail(Errc::kInvalidArgument, "the key is empty");
    if (!range.end.empty() && range.end <= range.begin) {
      return fail(Errc::kInvalidArgument, "the range of keys ends before it begins");
    }
    if (remove.expected && !range.is_one_key()) {
      return fail(Errc::kInvalidArgument,
                  "an expected revision can be used only with one key, not with a range");
    }
    return first_error(check_size("the key", range.begin.size(), limits::kMaxKeyBytes),
                       check_size("the end of the range", range.end.size(), limits::kMaxKeyBytes + 1));
  }
  static void add_uses(const config::Delete& remove, Uses& uses) { uses.keys(How::kWrite, remove.range); }

  static void encode(const config::Delete& remove, auto to) {
    auto out = to.initDelete();
    out.setBegin(as_data(remove.range.begin));
    out.setEnd(as_data(remove.range.end));
    out.setConditional(remove.expected.has_value());
    if (remove.expected) out.setExpected(remove.expected->value());
    out.setBounded(remove.most.has_value());
    if (remove.most) out.setMost(*remove.most);
    out.setPartial(remove.partial);
  }
  static bool is_in(auto from) { return from.isDelete(); }
  static Result<config::Delete> decode(auto from, const Blob&) {
    const auto in = from.getDelete();
    config::Delete remove{{string_of(in.getBegin()), string_of(in.getEnd())}, {}, {}, false};
    if (in.getConditional()) remove.expected = Revision(in.getExpected());
    if (in.getBounded()) remove.most = static_cast<std::size_t>(in.getMost());
    remove.partial = in.getPartial();
    return remove;
  }

  static Reply apply(config::Delete& remove, Tables& tables) {
    bound(remove, tables);
    const auto count = tables.config.remove(remove, tables.config_moment(), tables.config_changes);
    if (!count) return fail(count.error());
    const bool bounded = remove.most && *count == *remove.most;
    const auto [first, last] = tables.config.range(remove.range);
    return Deleted{tables.left_at(), *count, bounded && first != last};
  }

 private:
  /// Lowers `most` to what one command may remove.
  static void bound(config::Delete& remove, const Tables& tables) {
    if (tables.feature_level < level::kSecondRelease || remove.range.is_one_key()) return;
    RemovalRoom room;
    std::size_t fitting = 0;
    auto [row, last] = tables.config.range(remove.range);
    while (row != last && room.take(row->first)) ++row, ++fitting;
    if (row != last) remove.most = std::min(remove.most.value_or(fitting), fitting);
  }
};

}  // namespace holdfast::state
