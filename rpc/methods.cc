#include "rpc/methods.h"

#include <algorithm>
#include <utility>

namespace holdfast::rpc {

Route route_of(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) {
    static_assert(CompleteMethod<Method>, "rpc/method.h lists the members that a method needs");
    Route route = method.route();
    if constexpr (requires { method.content_bytes(); }) route.content_bytes = method.content_bytes();
    return route;
  });
}

std::vector<Use> uses_of(const Request& request) {
  Uses uses;
  visit_method(request, [&uses](const auto& method) { method.add_uses(uses); });
  return std::move(uses.found);
}

Result<void> validate(const Request& request) {
  return visit_method(request, [](const auto& method) -> Result<void> {
    if constexpr (requires { method.validate(); }) return method.validate();
    return {};
  });
}

std::uint16_t required_level(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> std::uint16_t {
    constexpr std::uint16_t kLevel = Method::Declaration::kLevel;
    if constexpr (requires { method.level_of_fields(); }) return std::max(kLevel, method.level_of_fields());
    return kLevel;
  });
}

Revision fixed_revision_of(const Request& request) {
  return visit_method(request, [](const auto& method) -> Revision {
    if constexpr (requires { method.fixed_revision(); }) return method.fixed_revision();
    return {};
  });
}

Credentials credentials_of(const Request& request) {
  return visit_method(request, [](const auto& method) -> Credentials {
    if constexpr (requires { method.credentials(); }) return method.credentials();
    return Credentials::kValidOnly;
  });
}

const std::string* password_user(const Request& request) {
  return visit_method(request, [](const auto& method) -> const std::string* {
    if constexpr (requires { method.password_user(); }) return &method.password_user();
    return nullptr;
  });
}

}  // namespace holdfast::rpc
