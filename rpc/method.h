#pragma once

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/node.h"
#include "rpc/auth/audit_record.h"
#include "rpc/call_options.h"
#include "rpc/route.h"
#include "state/uses.h"

/// How a method is declared. docs/internals/extending.md has examples.
///
/// A method is the request's struct, or Write<Operation> if the request is an operation of the log.
/// A method does not compile without these members:
///
///     using Declaration = Declare<NAME, RESPONSE, LIMITS, FILTER, HAS...>;
///     Route route() const;
///     void add_uses(Uses& uses) const;                 the required permissions
///
/// and exactly one handler, whose parameters are the required components (rpc/stages/execution.cc):
///
///     Result<Response> read(...) const;                a read of the state in memory
///     Operation operation(...) const;                  a write of one operation
///     void start(..., Pending pending) const;          a long-running call
///
/// HAS lists the optional members that the method defines.
namespace holdfast::rpc {

class Gate;
class Pending;
class Proposer;

using state::How;
using state::Use;
using state::Uses;
using state::What;

/// What limits a request.
enum class Limits : std::uint8_t {
  kMessageSize,  ///< only the protocol's limit on messages
  kValidated,    ///< validate(), before the request is forwarded or executed
  kOperation,    ///< validate() before forwarding. The leader validates each proposed operation.
  kRequestSize,  ///< like kOperation, and content_bytes() must not exceed --max-request-bytes
};

/// How a response is limited to what the caller may read.
enum class Filter : std::uint8_t {
  kNone,       ///< the permissions that the request needs cover the entire response
  kInRead,     ///< the read skips what the user may not see, so that a cursor cannot reveal a hidden name
  kAfterRead,  ///< the static function filter(node, gate, user, response) removes items
};

/// An optional member of a method. The declaration must announce exactly the members that the method defines,
/// so that a misspelled member is a compile error. All of the functions are const.
enum class Has : std::uint8_t {
  kLevelOfFields,  ///< std::uint16_t level_of_fields(), if the request can need more than kOldestServedLevel
  kWaitsFor,       ///< node::Subject waits_for(SubjectStorage&), for a blocking read
  kSetsChanged,    ///< static constexpr bool kSetsChanged; see rpc/stages/blocking.h
  kFixedRevision,  ///< Revision fixed_revision(): the past revision to read, or zero
  kCost,           ///< std::size_t cost() of read(); the default is one key
  kCheckOperations,  ///< Result<void> check_operations(std::size_t) applies --max-txn-ops
  kCredentials,      ///< Credentials credentials()
  kPasswordUser,     ///< const std::string& password_user(): whose password the request contains
  kAuditCategory,    ///< AuditCategory audit_category(); by default, the uses decide
  kAudit,            ///< void audit(AuditRecord&) adds details to the audit log
};

/// The tokens that identify a caller, in addition to valid tokens.
enum class Credentials : std::uint8_t {
  kValidOnly,
  kExpiredToken,  ///< a token that was valid earlier on the same connection
  kLocalLogin,    ///< see Gate::add_local_login()
};

/// The parts of a blocking read's subject that the request does not contain.
struct SubjectStorage {
  config::KeyRange range;
  std::string name;

  node::Subject keys(config::KeyRange keys) {
    return {node::Subject::Kind::kKeys, &(range = std::move(keys))};
  }
};

/// A method's name in metrics and logs. DO NOT CHANGE a name: dashboards use the names.
template <std::size_t kSize>
struct Name {
  consteval Name(const char (&text)[kSize]) {  // NOLINT(google-explicit-constructor): written as a literal
    std::copy_n(text, kSize, letters.data());
  }
  std::array<char, kSize> letters = {};
};

template <Name kText, typename ResponseType, Limits kLimitedBy, Filter kFiltered, Has... kMembers>
struct Declare {
  using Response = ResponseType;
  static constexpr std::string_view kName = kText.letters.data();
  static constexpr Limits kLimits = kLimitedBy;
  static constexpr Filter kFilter = kFiltered;
  static constexpr bool has([[maybe_unused]] Has member) { return ((member == kMembers) || ...); }
};

/// The method whose request is `Operation`. Each specialization derives from DeclareWrite.
template <typename Operation>
struct Write;

/// An operation's level, validation and permissions are in state/operations/, because all members need them.
template <Name kName, typename Operation, typename Response, Limits kLimits, Has... kMembers>
struct DeclareWrite {
  using Declaration = Declare<kName, Response, kLimits, Filter::kNone, kMembers...>;
  using Traits = state::OperationTraits<Operation>;

  const Operation& request;

  void add_uses(Uses& uses) const { Traits::add_uses(request, uses); }
  Result<void> validate() const { return Traits::validate(request); }
  const Operation& operation() const { return request; }
};

template <typename M>
concept ReadMethod = requires {
  &M::read;
};
template <typename M>
concept WriteMethod = requires {
  &M::operation;
};
template <typename M>
concept LongRunningMethod = requires {
  &M::start;
};

/// A function that the declaration does not announce would never be called, so that is an error too.
template <typename M, typename D = typename M::Declaration>
concept CompleteMethod = requires(const M& method, Uses& uses) {
  { method.route() } -> std::same_as<Route>;
  method.add_uses(uses);
  requires !ReadMethod<M> || D::kLimits <= Limits::kValidated;
  requires ReadMethod<M>
  +WriteMethod<M> + LongRunningMethod<M> == 1;
  requires(D::kLimits != Limits::kMessageSize) == requires { method.validate(); };
  requires(D::kLimits == Limits::kRequestSize) == requires { method.content_bytes(); };
  requires(D::kFilter == Filter::kAfterRead) == requires {
    requires std::is_pointer_v<decltype(&M::filter)>;
  };
  requires(D::has(Has::kLevelOfFields) == requires { &M::level_of_fields; });
  requires(D::has(Has::kWaitsFor) == requires { &M::waits_for; });
  requires(D::has(Has::kSetsChanged) == requires { &M::kSetsChanged; });
  requires(D::has(Has::kFixedRevision) == requires { &M::fixed_revision; });
  requires(D::has(Has::kCost) == requires { &M::cost; });
  requires(D::has(Has::kCheckOperations) == requires { &M::check_operations; });
  requires(D::has(Has::kCredentials) == requires { &M::credentials; });
  requires(D::has(Has::kPasswordUser) == requires { &M::password_user; });
  requires(D::has(Has::kAuditCategory) == requires { &M::audit_category; });
  requires(D::has(Has::kAudit) == requires { &M::audit; });
};

}  // namespace holdfast::rpc
