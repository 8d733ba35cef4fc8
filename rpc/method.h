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
///     using Declaration = Declare<NAME, RESPONSE, LEVEL, LIMITS, FILTER>;
///     Route route() const;
///     void add_uses(Uses& uses) const;                 the required permissions
///
/// and exactly one handler, whose parameters are the required components (rpc/stages/execution.cc):
///
///     Result<Response> read(...) const;                a read of the state in memory
///     Operation operation(...) const;                  a write of one operation
///     void start(..., Pending pending) const;          a long-running call
///
/// The following members are optional:
///
///     std::uint16_t level_of_fields() const;           for fields that need a level above LEVEL
///     node::Subject waits_for(SubjectStorage&) const;  for a blocking read (rpc/stages/blocking.h)
///     Revision fixed_revision() const;                 the past revision to read, or zero
///     std::size_t cost() const;                        of read(); the default is one key
///     Result<void> check_operations(std::size_t) const;  applies --max-txn-ops
///     Credentials credentials() const;
///     const std::string& password_user() const;        the user whose password the request contains
///     AuditCategory audit_category() const;            by default, the uses decide
///     void audit(AuditRecord& record) const;           adds details to the audit log
namespace holdfast::rpc {

class Gate;
class Pending;
class Proposer;

namespace level = state::level;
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

/// `kLeaderLevel`: the request is not forwarded to a leader below this feature level, because an older leader
/// ignores unknown fields, and reports success.
template <Name kText, typename ResponseType, std::uint16_t kLeaderLevel, Limits kLimitedBy, Filter kFiltered>
struct Declare {
  using Response = ResponseType;
  static constexpr std::string_view kName = kText.letters.data();
  static constexpr std::uint16_t kLevel = kLeaderLevel;
  static constexpr Limits kLimits = kLimitedBy;
  static constexpr Filter kFilter = kFiltered;
};

/// The method whose request is `Operation`. Each specialization derives from DeclareWrite.
template <typename Operation>
struct Write;

/// An operation's level, validation and permissions are in state/operations/, because all members need them.
template <Name kName, typename Operation, typename Response, Limits kLimits>
struct DeclareWrite {
  using Declaration = Declare<kName, Response, level::kFirst, kLimits, Filter::kNone>;
  using Traits = state::OperationTraits<Operation>;

  const Operation& request;

  void add_uses(Uses& uses) const { Traits::add_uses(request, uses); }
  std::uint16_t level_of_fields() const { return state::level_with_order(request); }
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
};

}  // namespace holdfast::rpc
