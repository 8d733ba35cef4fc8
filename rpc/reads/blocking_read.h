#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "config/config_table.h"
#include "node/watch/change_tracker.h"
#include "rpc/methods.h"

/// The rules that turn a read into a blocking read. See docs/reference/http.md.
///
///     read --changed > wait.after, or the time is over--> respond
///      ^  `--otherwise--> parked (ParkedCalls) --a change, the time limit, no leader--.
///      `------------------------------------------------------------------------------'
///
/// A read supports blocking if it has a subject_of() overload and its response has a `changed` field.
namespace holdfast::rpc {

struct ServiceContext;

/// Errors: kInvalidArgument, if the request cannot wait for a change.
Result<void> check_can_wait(const Request& request);

/// Sets the `changed` field of the response, if the response has one.
void set_changed_revision(const ServiceContext& context, const Request& request, Answer& answer);

/// The next step of a blocking read that has read its result.
enum class AfterRead {
  kRespond,
  kPark,
  kReadAgain,
  kCatchUp,  ///< the stale result is older than the client's; once this member is up to date, respond
};
/// Requires: check_can_wait() succeeded, and set_changed_revision() was called.
AfterRead after_read(const ServiceContext& context, const Request& request, const Answer& answer,
                     Revision after);

/// The parts of a subject that its request does not contain.
struct SubjectStorage {
  config::KeyRange range;
  std::string name;
};

/// The state on which a read depends. Refers to the request.
class ReadSubject {
 public:
  /// Requires: check_can_wait() succeeds.
  explicit ReadSubject(const Request& request);
  ReadSubject(const ReadSubject&) = delete;
  ReadSubject& operator=(const ReadSubject&) = delete;

  const node::Subject& get() const { return subject_; }

 private:
  SubjectStorage storage_;
  node::Subject subject_;
};

}  // namespace holdfast::rpc
