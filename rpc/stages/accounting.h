#pragma once

#include "rpc/accounts/accounts.h"
#include "rpc/methods.h"

/// Charges a call to its client. A forwarded call was counted by the member that received it, so only its
/// time and its leases count here. All functions require a call with a caller.
namespace holdfast::rpc {

/// Returns: true if the call is a sample. Only samples are timed, because reading the clock is expensive.
bool count_request(Accounts& accounts, Instant now, const CallOptions& options, const Request& request);

/// For the newest sample, which took `time` to start.
void count_start(const Accounts& accounts, const CallOptions& options, Duration time);

/// For the result of a method that ran on this member.
void count_grant(Accounts& accounts, const CallOptions& options, const Answer& answer);

void count_outcome(Accounts& accounts, const Gate& gate, Instant now, const CallOptions& options,
                   const Request& request, const Result<Answer>& answer);

}  // namespace holdfast::rpc
