#include "rpc/catalog/probe_request.h"

#include "rpc/call.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

void RunProbe::start(ServiceContext& context, const CallOptions& /*options*/, Duration /*within*/,
                     Pending pending) const {
  if (!context.prober) return pending.end(fail(Errc::kNotEnabled, "this member runs no checks"));
  catalog::Shared<catalog::Check> found = context.node.machine().catalog().check(check);
  if (!found || !found->is_probe())
    return pending.end(fail(Errc::kInstanceNotFound, "this member does not know the check yet"));
  pending.reached(Pending::Point::kQueued);
  context.prober(std::move(found), [pending = std::move(pending)](ProbeOutcome outcome) mutable {
    pending.end(Answer(std::move(outcome)));
  });
}

}  // namespace holdfast::rpc
