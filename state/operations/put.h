#pragma once

#include "base/seeded_bug.h"
#include "state/operations/operation.h"

namespace holdfast::state {

template <>
struct OperationTraits<config::Put> {
  /// Members of the first release have no room for longer keys.
  static constexpr std::size_t kMaxKeyBytesOfFirstRelease = 65'535;

  static std::uint16_t level_of(const config::Put& put) {
    return put.key.size() > kMaxKeyBytesOfFirstRelease ? level::kSecondRelease : level::kFirst;
  }

  static Result<void> validate(const config::Put& put) {
    if (put.key.empty()) return fail(Errc::kInvalidArgument, "the key is empty");
    return first_error(
        check_size("the key", put.key.size(), limits::kMaxKeyBytes),
        check_size("the key with its value", put.key.size() + put.value.size(), limits::kMostRequestBytes));
  }
  static void add_uses(const config::Put& put, Uses& uses) {
    uses.keys(How::kWrite, config::KeyRange::one(put.key));
    uses.attach(put.lease);
  }

  static void encode(const config::Put& put, auto to) {
    auto out = to.initPut();
    const std::string_view value = put.value.view();
    out.setKey(as_data(put.key));
    out.setValue(as_data(value));
    out.setLease(put.lease.value());
    out.setConditional(put.expected.has_value());
    if (put.expected) out.setExpected(put.expected->value());
  }
  static bool is_in(auto from) { return from.isPut(); }
  /// The value stays where it is, in `bytes`.
  static Result<config::Put> decode(auto from, const Blob& bytes) {
    const auto in = from.getPut();
    if (in.getKey().size() > limits::kMaxKeyBytes) {
      return fail(Errc::kCorrupt, "a command puts a key that exceeds the size limit");
    }
    config::Put put{string_of(in.getKey()), bytes.part(view_of(in.getValue())), LeaseId(in.getLease()), {}};
    if (in.getConditional()) put.expected = Revision(in.getExpected());
    return put;
  }

  static Reply apply(const config::Put& put, Tables& tables) {
    if (put.lease && !tables.leases.is_live(put.lease) && !HOLDFAST_SEEDED_BUG(attach_a_key_to_a_dead_lease))
      return no_lease(put.lease);
    if (auto done = tables.config.put(put, tables.config_moment(), tables.config_changes); !done) {
      return fail(std::move(done).error());
    }
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
