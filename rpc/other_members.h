#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

/// The result of a call to another member.
struct ForwardResult {
  enum class Fate {
    kAnswered,  ///< `answer` is the other member's
    kNotSent,   ///< certainly: `answer` says why
    kLost,      ///< it was sent, and the connection broke, or the member fell silent, before the answer
  };
  Fate fate;
  Result<Answer> answer;
  UserId token_user = {};  ///< the user of the caller's token, or zero if the other member did not report it
  Revision revision = {};  ///< the newest revision of the other member, or zero if it did not report it
};

/// Calls on other members, each answered by that member alone. Thread: the loop's.
class OtherMembers {
 public:
  struct Target {
    MemberId id;
    std::string name;
    std::string
        client_endpoint;  ///< the way to a member that takes no calls over the members' own connections
  };
  /// Whoever waits for an answer. Destroying it ends that; the callback may do so.
  class Waiting {
   public:
    virtual ~Waiting() = default;
  };

  virtual ~OtherMembers() = default;
  /// `done` runs later, once, unless what is returned is destroyed before: at the latest after `within`;
  /// none: when the answer is there, or the connection is gone.
  virtual std::unique_ptr<Waiting> call(const Target& to, const Request& request, const CallOptions& options,
                                        std::optional<Duration> within,
                                        Callback<void(ForwardResult)> done) = 0;
};

}  // namespace holdfast::rpc
