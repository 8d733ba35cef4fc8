#include "rpc/protocols/capnp/method_codec.h"
#include "schema/member_call.capnp.h"

namespace holdfast::rpc {

namespace {

struct LeaseIdsMethod : Translation<&schema::Internal::Client::leaseIdsRequest, ListLeaseIds> {
  static ListLeaseIds read(Params::Reader) { return {}; }
  static void write(const ListLeaseIds&, Params::Builder) {}
  static void fill(const LeaseIds& ids, schema::Internal::LeaseIds::Builder ok) {
    auto leases = ok.initLeases(static_cast<unsigned>(ids.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) leases.set(i, ids.leases[i].value());
  }
  static LeaseIds parse(schema::Internal::LeaseIds::Reader ok) {
    LeaseIds ids;
    for (const std::uint64_t lease : ok.getLeases()) ids.leases.emplace_back(lease);
    return ids;
  }
};

/// Carries an operation and its reply in the encodings of the log.
template <auto kSchemaMethod, typename Operation>
struct OperationMethod : Translation<kSchemaMethod, Operation> {
  using Reply = ResponseOf<Operation>;

  static Result<Operation> read(auto params) {
    Result<state::Command> command = state::decode(Blob(view_of(params.getCommand())));
    Operation* const operation = command ? std::get_if<Operation>(&command->operation) : nullptr;
    if (operation == nullptr) return fail(Errc::kInvalidArgument, "the forwarded operation cannot be read");
    return std::move(*operation);
  }
  /// Encoding cannot fail, because a request is validated before it is forwarded.
  static void write(const Operation& operation, auto params) {
    if (const Result<Blob> command = state::encode(state::Command{{}, {}, operation}))
      params.setCommand(as_data(command->view()));
  }
  static void fill(const Reply& reply, schema::Internal::Applied::Builder ok) {
    ok.setReply(as_data(state::encode(state::Reply(reply)).view()));
  }
  static Reply parse(schema::Internal::Applied::Reader ok) {
    Result<state::Reply> reply = state::decode_reply(Blob(view_of(ok.getReply())));
    Reply* const found = reply && *reply ? std::get_if<Reply>(&**reply) : nullptr;
    KJ_REQUIRE(found != nullptr, "the reply to a forwarded operation cannot be read");
    return std::move(*found);
  }
};

struct RunProbeMethod : Translation<&schema::Internal::Client::runProbeRequest, RunProbe> {
  using Kind = ProbeOutcome::Kind;
  using WireKind = schema::Internal::ProbeOutcome::Kind;

  static RunProbe read(Params::Reader params) {
    return {{string_of(params.getNode()), string_of(params.getCheckId())}};
  }
  static void write(const RunProbe& run, Params::Builder params) {
    params.setNode(as_text(run.check.first));
    params.setCheckId(as_text(run.check.second));
  }
  static void fill(const ProbeOutcome& outcome, schema::Internal::ProbeOutcome::Builder ok) {
    ok.setStatus(static_cast<std::uint8_t>(outcome.status));
    ok.setOutput(as_text(outcome.output));
    ok.setKind(wire_kind(outcome.kind));
  }
  static ProbeOutcome parse(schema::Internal::ProbeOutcome::Reader ok) {
    return {std::min(enum_of<catalog::Health>(ok.getStatus()), catalog::Health::kCritical),
            string_of(ok.getOutput()), read_kind(ok)};
  }

  static WireKind wire_kind(Kind kind) {
    switch (kind) {
      case Kind::kCompleted:
        return WireKind::COMPLETED;
      case Kind::kUnreachable:
        return WireKind::UNREACHABLE;
      case Kind::kNotAllowed:
        return WireKind::NOT_ALLOWED;
      case Kind::kMemberAway:  // never the result of a run
        break;
    }
    return WireKind::UNSPECIFIED;
  }
  static Kind read_kind(schema::Internal::ProbeOutcome::Reader ok) {
    switch (ok.getKind()) {
      case WireKind::UNREACHABLE:
        return Kind::kUnreachable;
      case WireKind::NOT_ALLOWED:
        return Kind::kNotAllowed;
      default:
        return Kind::kCompleted;
    }
  }
};

}  // namespace

std::vector<ApiMethod> internal_methods() {
  using schema::Internal;
  using ChangeCatalog = OperationMethod<&Internal::Client::changeCatalogRequest, state::ChangeCatalog>;
  using CreateSession = OperationMethod<&Internal::Client::createSessionRequest, state::CreateSession>;
  using EditKeys = OperationMethod<&Internal::Client::editKeysRequest, state::EditKeys>;
  using RecordMember = OperationMethod<&Internal::Client::recordMemberRequest, state::RecordMember>;
  return {api_method<Internal, LeaseIdsMethod>("leaseIds"),
          api_method<Internal, ChangeCatalog>("changeCatalog"),
          api_method<Internal, CreateSession>("createSession"),
          api_method<Internal, EditKeys>("editKeys"),
          api_method<Internal, RunProbeMethod>("runProbe"),
          api_method<Internal, RecordMember>("recordMember")};
}

}  // namespace holdfast::rpc
