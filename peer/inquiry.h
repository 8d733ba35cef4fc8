#pragma once

#include "base/callback.h"
#include "base/endpoint.h"
#include "node/ports/member_report.h"
#include "peer/dialler.h"

namespace holdfast::peer {

/// Asks the process at a peer address for its report, on a connection of its own. Destroying the inquiry
/// cancels it.
class Inquiry {
 public:
  using Done = Callback<void(Result<node::MemberReport>)>;

  /// `done` runs once, never inside the constructor, and may destroy the inquiry.
  /// Errors: kUnavailable (unreachable, or the authentication failed), kUnknown (the process accepted the
  /// connection but did not respond). A version before 0.5.0 cannot report, and causes kHistoryChanged if it
  /// belongs to another cluster, or else kNotEnabled.
  Inquiry(Context& context, const Endpoint& endpoint, node::MemberReport self, Done done);

 private:
  Dialler dialler_;
};

}  // namespace holdfast::peer
