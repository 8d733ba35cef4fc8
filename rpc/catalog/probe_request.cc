#include "rpc/catalog/probe_request.h"

#include "rpc/pending.h"

namespace holdfast::rpc {

void RunProbe::start(const node::Node& node, const Prober& prober, Pending pending) const {
  if (!prober) return pending.end(fail(Errc::kNotEnabled, "this member runs no checks"));
  catalog::Shared<catalog::Check> found = node.machine().catalog().check(check);
  if (!found || !found->is_probe())
    return pending.end(fail(Errc::kInstanceNotFound, "this member does not know the check yet"));
  pending.reached(Pending::Point::kQueued);
  prober(std::move(found), [pending = std::move(pending)](ProbeOutcome outcome) mutable {
    pending.end(Answer(std::move(outcome)));
  });
}

}  // namespace holdfast::rpc
