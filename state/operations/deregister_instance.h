#pragma once

#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

struct DeregisterInstance {
  std::string service;
  std::string id;
  LeaseId lease;  ///< none: whoever registered it; its owner then does not register it again by itself
  std::uint64_t sequence = 0;  ///< see lease::Order
  EndReason reason = {};
};

template <>
struct OperationTraits<DeregisterInstance> {
  static std::uint16_t level_of(const DeregisterInstance&) { return level::kFirst; }

  static Result<void> validate(const DeregisterInstance& wish) {
    return first_error(check_name("the service's name", wish.service),
                       check_name("the instance's id", wish.id), check_sequence(wish.sequence, wish.lease));
  }
  static void add_uses(const DeregisterInstance& request, Uses& uses) {
    uses.names(How::kWrite, What::kServices, request.service);
    if (request.sequence != 0) uses.attach(request.lease);
  }

  static void encode(const DeregisterInstance& wish, auto to) {
    auto out = to.initDeregisterInstance();
    out.setService(as_text(wish.service));
    out.setId(as_text(wish.id));
    out.setLease(wish.lease.value());
  }
  static bool is_in(auto from) { return from.isDeregisterInstance(); }
  static Result<DeregisterInstance> decode(auto from, const Blob&) {
    const auto in = from.getDeregisterInstance();
    return DeregisterInstance{string_of(in.getService()), string_of(in.getId()), LeaseId(in.getLease())};
  }

  static Reply apply(const DeregisterInstance& wish, Tables& tables) {
    if (tables.leases.advance(wish.lease, wish.sequence) == lease::Order::kOutdated)
      return outdated_request(wish.lease, wish.sequence);
    tables.set_reason(wish.reason);
    auto done = tables.registry.remove(wish.service, wish.id, wish.lease, tables.registry_moment(),
                                       tables.registry_changes);
    // A failed instance has deregistered itself, so only its loss remains for an operator to remove.
    if (!done && !wish.lease && tables.feature_level >= level::kReasons &&
        tables.timeline.is_lost(wish.service, wish.id)) {
      tables.record(
          {timeline::Type::kInstanceDeregistered, timeline::Cause::kOperator, wish.service, wish.id});
      return Done{tables.left_at()};
    }
    if (!done) return fail(std::move(done).error());
    if (tables.catalog.service_of(wish.service, wish.id)) {
      const auto [node, id] = catalog::service_key(wish.id);
      static_cast<void>(tables.catalog_editor().apply(catalog::Deregister{node, id}));
    }
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
