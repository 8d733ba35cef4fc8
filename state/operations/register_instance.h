#pragma once

#include <string>

#include "schema/instance.h"
#include "state/operations/operation.h"

namespace holdfast::state {

struct RegisterInstance {
  std::string service;
  registry::Instance instance;
  /// The owner's earlier registration, which ended without its doing: this one takes nobody's place, and is
  /// refused if the instance was deregistered in the meantime. 0: it takes the place of whatever is there.
  Revision registered_at = {};
  bool is_without_lease = false;  ///< said, so that a forgotten lease does not make an instance for ever
  bool is_shared = false;         ///< the lease is one of several workers that keep the instance registered
  std::uint64_t sequence = 0;     ///< see lease::Order
};

constexpr std::size_t kMaxNamedPorts = 64;

template <>
struct OperationTraits<RegisterInstance> {
  static std::uint16_t level_of(const RegisterInstance& wish) {
    if (wish.is_shared) return level::kSharedInstances;
    if (wish.instance.strict_health) return level::kRouting;
    if (wish.is_without_lease || has_details(wish.instance)) return level::kHealth;
    return wish.registered_at ? level::kThirdRelease : level::kFirst;
  }

  static Result<void> validate(const RegisterInstance& wish);
  static void add_uses(const RegisterInstance& request, Uses& uses) {
    uses.names(How::kWrite, What::kServices, request.service);
    uses.attach(request.instance.lease);
  }

  static void encode(const RegisterInstance& wish, auto to) {
    if (level_of(wish) >= level::kRouting) {
      auto out = wish.is_shared ? to.initRegisterShared() : to.initRegisterWithRouting();
      out.setStrictHealth(wish.instance.strict_health);
      return encode_in_detail(wish, out.initRegistration());
    }
    if (level_of(wish) == level::kHealth) return encode_in_detail(wish, to.initRegisterInDetail());
    if (!wish.registered_at) return encode_registration(wish, to.initRegisterInstance());
    auto again = to.initRegisterAgain();
    encode_registration(wish, again.initRegistration());
    again.setRegisteredAt(wish.registered_at.value());
  }
  static void encode_in_detail(const RegisterInstance& wish, auto out) {
    encode_registration(wish, out.initRegistration());
    out.setRegisteredAt(wish.registered_at.value());
    write_details(wish.instance, out.initDetails());
  }
  static void encode_registration(const RegisterInstance& wish, auto out) {
    out.setService(as_text(wish.service));
    write_instance(wish.instance, out);
  }
  static bool is_in(auto from) {
    return from.isRegisterInstance() || from.isRegisterAgain() || from.isRegisterInDetail() ||
           from.isRegisterWithRouting() || from.isRegisterShared();
  }
  static Result<RegisterInstance> decode(auto from, const Blob&) {
    if (from.isRegisterInstance()) return decode_registration(from.getRegisterInstance());
    if (from.isRegisterAgain()) return decode_again(from.getRegisterAgain());
    if (from.isRegisterInDetail()) return decode_in_detail(from.getRegisterInDetail());
    const auto in = from.isRegisterShared() ? from.getRegisterShared() : from.getRegisterWithRouting();
    auto wish = decode_in_detail(in.getRegistration());
    if (!wish) return wish;
    wish->instance.strict_health = in.getStrictHealth();
    wish->is_shared = from.isRegisterShared();
    if (wish->is_shared && wish->is_without_lease)
      return fail(Errc::kCorrupt, "a command registers a shared instance without a lease");
    return wish;
  }
  static Result<RegisterInstance> decode_in_detail(auto in) {
    auto wish = decode_again(in);
    if (!wish) return wish;
    wish->is_without_lease = !wish->instance.lease;
    read_details(in.getDetails(), wish->instance);
    if (wish->instance.check.kind > registry::Check::Kind::kTtl) {
      return fail(Errc::kCorrupt, "a command registers an instance with an unknown kind of check");
    }
    return wish;
  }
  static Result<RegisterInstance> decode_again(auto in) {
    auto wish = decode_registration(in.getRegistration());
    if (wish) wish->registered_at = Revision(in.getRegisteredAt());
    return wish;
  }
  static Result<RegisterInstance> decode_registration(auto in) {
    if (in.getHealth() > static_cast<std::uint8_t>(registry::Health::kCritical)) {
      return fail(Errc::kCorrupt, "a command registers an instance with an unknown health");
    }
    return RegisterInstance{string_of(in.getService()), read_instance<registry::Instance>(in)};
  }

  /// Errors: kInstanceNotFound, kNotHolder: see registered_at.
  static Result<void> check_return(const RegisterInstance& wish, const Tables& tables);
  /// Combines the request's instance with the workers that it joins. Errors: kLimitExceeded.
  static Result<void> add_worker(RegisterInstance& request, const Tables& tables);
  static Reply apply(RegisterInstance& request, Tables& tables);
};

}  // namespace holdfast::state
