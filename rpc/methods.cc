#include "rpc/methods.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace holdfast::rpc {

Route route_of(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) {
    static_assert(CompleteMethod<Method>,
                  "a method needs route(), add_uses() and one handler, and every other member exactly if its "
                  "Declaration announces it; check the spelling against rpc/method.h");
    Route route = method.route();
    INVARIANT(!WriteMethod<Method> || !route.is_read(),
              "a write with the route of a read could take effect twice");
    if constexpr (requires { &Method::content_bytes; }) route.content_bytes = method.content_bytes();
    return route;
  });
}

std::vector<Use> uses_of(const Request& request) {
  Uses uses;
  visit_method(request, [&uses](const auto& method) { method.add_uses(uses); });
  return std::move(uses.found);
}

Result<void> validate(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> Result<void> {
    if constexpr (requires { &Method::validate; }) return method.validate();
    return {};
  });
}

std::uint16_t required_level(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> std::uint16_t {
    if constexpr (requires { &Method::level_of_fields; }) return method.level_of_fields();
    if constexpr (requires { typename Method::Traits; })
      return std::max(kOldestServedLevel, state::level_with_order(method.request));
    return kOldestServedLevel;
  });
}

Revision fixed_revision_of(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> Revision {
    if constexpr (requires { &Method::fixed_revision; }) return method.fixed_revision();
    return {};
  });
}

Credentials credentials_of(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> Credentials {
    if constexpr (requires { &Method::credentials; }) return method.credentials();
    return Credentials::kValidOnly;
  });
}

const std::string* password_user(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> const std::string* {
    if constexpr (requires { &Method::password_user; }) return &method.password_user();
    return nullptr;
  });
}

}  // namespace holdfast::rpc
