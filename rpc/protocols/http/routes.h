#pragma once

#include <memory>
#include <string_view>

#include "rpc/call_options.h"
#include "rpc/protocols/http/origin.h"
#include "rpc/protocols/http/transport/service.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {
class ProtocolContext;
}

namespace holdfast::rpc::http {

/// The service of one connection, in either version of HTTP. Finds the route of each request, enforces the
/// route's policies and the limit on the size of the body, and calls the route's handler.
class Routes final : public Service {
 public:
  /// `context` outlives this object.
  Routes(ProtocolContext& context, const Access& access, std::shared_ptr<const Caller> caller);

  kj::Promise<void> serve(Channel& channel, const HttpRequest& request, Response& response) override;
  ErrorResponse error_response(std::string_view target, unsigned status,
                               std::string_view message) const override;
  bool is_message_stream(std::string_view path) const override;
  bool allows_keep_alive() const override;
  bool is_short_of_connections() const override;

 private:
  std::shared_ptr<const Caller> caller_of(const HttpRequest& request) const;

  ProtocolContext& context_;
  const Access access_;
  const std::shared_ptr<const Caller> caller_;  // owners: the connection and its calls
  WriteOrder writes_;
};

}  // namespace holdfast::rpc::http
