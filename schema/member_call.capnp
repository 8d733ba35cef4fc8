@0x89c8927c18a4e216;
# A client's call on its way from one member to another: docs/internals/formats/peer.md. It names a method of api.capnp or of
# Internal, and carries that method's parameters and results.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema");

using Api = import "api.capnp";

struct MemberCall {
  interfaceId @0 :UInt64;
  method @1 :UInt16;
  params @2 :AnyPointer;
  connection @3 :UInt64;           # a number of the calling member's for the client's connection: for fair shares
  term @4 :UInt64;                 # only the leader of this term is to take it; 0: any
  caller @5 :Caller;               # as the calling member knows it; never what a client says of itself
}

struct Caller {
  address @0 :Text;                # "host:port" that the connection comes from
  user @1 :Text;                   # the common name of a verified certificate; empty: there is none
  names @2 :List(Text);            # its other names, each with its kind: "dns:web-1.svc"
  tokenHash @3 :Data;              # empty: it has shown no token
  proven @4 :UInt64;               # the user whom that token stood for earlier on this connection; 0: none
  lasts @5 :Bool;                  # a stream or a wait, which goes on as that user when the token has ended
  provenAt @6 :UInt64;             # the revision of the users and roles at which the token was last valid
}

struct MemberAnswer {
  union {
    results @0 :AnyPointer;
    unknownMethod @1 :Void;        # the answering member's version has no such method, and did nothing
  }
  tokenUser @2 :UInt64;            # the user of the caller's token, for the next `Caller.proven`; 0: unknown
  revision @3 :UInt64;             # the newest revision that the answering member had applied; 0: unknown
}

# Methods that members forward to each other, and that are not public API. No capability has this interface, so only a
# MemberCall can name these methods.
interface Internal {
  # All leases that the caller may read, in the order in which they expire. For etcd's LeaseLeases.
  leaseIds @0 (call :Api.Call) -> (outcome :Api.Outcome(LeaseIds));

  # Writes of Consul's API. `command` is a Command of command.capnp with that operation, and `reply` a StoredReply.
  changeCatalog @1 (call :Api.Call, command :Data) -> (outcome :Api.Outcome(Applied));
  createSession @2 (call :Api.Call, command :Data) -> (outcome :Api.Outcome(Applied));
  editKeys @3 (call :Api.Call, command :Data) -> (outcome :Api.Outcome(Applied));
  struct Applied { reply @0 :Data; }

  # Runs a check of the catalog once, on the member that is called.
  runProbe @4 (call :Api.Call, node :Text, checkId :Text) -> (outcome :Api.Outcome(ProbeOutcome));
  struct ProbeOutcome {
    status @0 :UInt8;
    output @1 :Text;
    isUnreachable @2 :Bool;        # unused
    kind @3 :Kind;
    enum Kind { unspecified @0; completed @1; unreachable @2; notAllowed @3; }
  }

  # The renewals of several callers. `leases` and `claims` are those of Leases.keepAlive, for all parts in order.
  mergedKeepAlive @5 (call :Api.Call, leases :List(UInt64), claims :List(Api.Leases.Claim), parts :List(RenewalPart))
      -> (outcome :Api.Outcome(MergedKeptAlive));
  struct RenewalPart {
    caller @0 :Caller;             # absent: the calling member itself
    leases @1 :UInt32;             # the number of its leases
  }
  struct MergedKeptAlive {
    all @0 :Api.Leases.KeptAlive;
    parts @1 :List(Part);
    struct Part {
      isDecided @0 :Bool;          # false: ignore its results, and forward the renewal alone
      tokenUser @1 :UInt64;        # as in MemberAnswer
    }
  }

  # A member's report about itself, encoded like the writes of Consul's API.
  recordMember @6 (call :Api.Call, command :Data) -> (outcome :Api.Outcome(Applied));

  struct LeaseIds { leases @0 :List(UInt64); }
}
