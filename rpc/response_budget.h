#pragma once

#include <cstdint>
#include <utility>

#include "rpc/service_context.h"

namespace holdfast::rpc {

/// The state of the member's budget for unread responses. It is unlimited if the member has no budgets. This
/// allocates, so small responses should not call it.
inline BufferUse response_budget(const ServiceContext& context) {
  if (context.server.buffer_use) {
    for (BufferUse& use : context.server.buffer_use()) {
      if (use.kind == "responses") return std::move(use);
    }
  }
  return {.kind = "responses", .limit_bytes = SIZE_MAX};
}

}  // namespace holdfast::rpc
