#pragma once

#include <memory>
#include <utility>

#include "client/cpp/runtime.h"
#include "holdfast/client.h"

namespace holdfast::client {

/// For the files that define the client's methods.
class Client::Impl {
 public:
  explicit Impl(Options options) : runtime(sdk::make_fork_safe<sdk::Runtime>(std::move(options))) {}
  ~Impl() { runtime->close(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<sdk::Runtime> runtime;  // owners: the client and its guards
};

}  // namespace holdfast::client
