#pragma once

#include <kj/compat/http.h>

#include "rpc/protocols/http/console_bundle.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/transport/static_files.h"

namespace holdfast::rpc::http {

/// Serves the web console under /ui/. The files need no login, because the console gets all its data from
/// /v1/. Immutable after construction.
class Console {
 public:
  /// `is_write_mode`: --ui write. The page enforces the mode, and the member only reports it.
  Console(const ConsoleBundle& bundle, bool is_write_mode);

  kj::Promise<void> serve(Client& client, const HttpRequest& request, Response& response) const;

 private:
  const StaticFiles files_;
  const bool is_built_;
  const bool is_write_mode_;
};

}  // namespace holdfast::rpc::http
