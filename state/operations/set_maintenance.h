#pragma once

#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Takes an instance out of rotation, or puts it back, without its owner's lease. The rest of the
/// registration stays. So does the flag when the owner registers again; below level::kThirdRelease its own
/// then counts.
struct SetMaintenance {
  std::string service;
  std::string id;
  bool maintenance = false;
  std::string reason = {};  ///< ignored below level::kMaintenanceReasons
};

template <>
struct OperationTraits<SetMaintenance> {
  static std::uint16_t level_of(const SetMaintenance&) { return level::kSecondRelease; }

  static Result<void> validate(const SetMaintenance& wish) {
    return first_error(check_name("the service's name", wish.service),
                       check_name("the instance's id", wish.id),
                       check_text("the reason", wish.reason, limits::kMaxNameBytes));
  }
  static void add_uses(const SetMaintenance& request, Uses& uses) {
    uses.names(How::kWrite, What::kServices, request.service);
  }

  static void encode(const SetMaintenance& wish, auto to) {
    auto out = to.initSetMaintenance();
    out.setService(as_text(wish.service));
    out.setId(as_text(wish.id));
    out.setMaintenance(wish.maintenance);
    if (!wish.reason.empty()) out.setReason(as_text(wish.reason));
  }
  static bool is_in(auto from) { return from.isSetMaintenance(); }
  static Result<SetMaintenance> decode(auto from, const Blob&) {
    const auto in = from.getSetMaintenance();
    return SetMaintenance{string_of(in.getService()), string_of(in.getId()), in.getMaintenance(),
                          string_of(in.getReason())};
  }

  static Reply apply(const SetMaintenance& wish, Tables& tables) {
    const bool has_reasons = tables.feature_level >= level::kMaintenanceReasons;
    auto done =
        tables.registry.set_maintenance(wish.service, wish.id, wish.maintenance, tables.registry_moment(),
                                        tables.registry_changes, has_reasons ? wish.reason : "");
    if (!done) return fail(std::move(done).error());
    if (!wish.maintenance && tables.catalog.service_of(wish.service, wish.id))
      tables.catalog_editor().clear_maintenance(catalog::service_key(wish.id));
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
