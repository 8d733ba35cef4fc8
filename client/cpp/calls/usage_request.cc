#include <utility>

#include "client/cpp/client_impl.h"
#include "client/cpp/link/engine.h"
#include "schema/usage.h"

namespace holdfast::client {

Result<Usage> Client::usage(UsageOptions options) {
  const auto ask = [options = std::move(options)](const sdk::Attempt& attempt) {
    auto request = attempt.link.cluster().usageRequest();
    attempt.fill(request.initCall());
    request.setPrefix(as_data(options.prefix));
    request.setLimit(options.limit);
    return sdk::ask_for_outcome<Usage>(kj::mv(request), [](auto ok) { return read_usage<Usage>(ok); });
  };
  return impl_->runtime->run<Usage>([ask](sdk::Engine& engine) {
    return engine.caller().call<Usage>({"show the usage", session::Repeat::kRead, engine.call_deadline()},
                                       ask);
  });
}

}  // namespace holdfast::client
