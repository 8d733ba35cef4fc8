@0xd3a1c57e9b04f6a2;
# The catalog and the edits of keys, in the log and in the checkpoint, from feature level 10 on. Durable: fields are only
# ever added. The fields are explained in registry/catalog/ and state/operations/edit_keys.h.
# A record must keep its size, because the digest of a checkpoint covers its bytes. A larger field needs a column.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema::catalog");

struct Pair { key @0 :Text; value @1 :Text; }

struct Node {
  name @0 :Text; address @1 :Text; id @2 :Text; meta @3 :List(Pair); taggedAddresses @4 :List(Pair);
  hasAgent @5 :Bool; isPermanent @6 :Bool; created @7 :UInt64; modified @8 :UInt64;
}

struct Service {
  id @0 :Text; name @1 :Text; address @2 :Text; port @3 :UInt16; tags @4 :List(Text); meta @5 :List(Pair);
  passingWeight @6 :UInt32; warningWeight @7 :UInt32; taggedAddresses @8 :List(TaggedAddress); enablesTagOverride @9 :Bool;
  isUnlisted @10 :Bool; unlistedSinceMs @11 :UInt64; created @12 :UInt64; modified @13 :UInt64;
  struct TaggedAddress { tag @0 :Text; address @1 :Text; port @2 :UInt16; }
}

struct Probe {
  target @0 :Text; origin @1 :Text; isLocal @2 :Bool; usesHead @3 :Bool; usesTls @4 :Bool; skipsVerify @5 :Bool;
  serverName @6 :Text; headers @7 :List(Text); timeoutMs @8 :UInt64; successes @9 :UInt32 = 1; failures @10 :UInt32 = 1;
  warnings @11 :UInt32; ignoresRedirects @12 :Bool;  # from feature level 11 on
}

struct Check {
  id @0 :Text; name @1 :Text; serviceId @2 :Text; kind @3 :UInt8; status @4 :UInt8; notes @5 :Text; output @6 :Text;
  intervalMs @7 :UInt64; deregisterAfterMs @8 :UInt64; probe @9 :Probe; reportedMs @10 :UInt64; criticalSinceMs @11 :UInt64;
  isUnreachable @12 :Bool; unreachableAtMs @13 :UInt64; created @14 :UInt64; modified @15 :UInt64;
}

struct Session {
  name @0 :Text; node @1 :Text; ttl @2 :Text; deletesKeys @3 :Bool; lockDelayNs @4 :Int64;
  nodeChecks @5 :List(Text); serviceChecks @6 :List(Text); created @7 :UInt64;
}

struct Edit {
  union {
    register @0 :Register;
    deregister @1 :Deregister;
    reportTtl @2 :Report;
    maintain @3 :Maintain;
    reportProbes @4 :List(Report);
  }
  struct Register { node @0 :Node; service @1 :Service; checks @2 :List(Check); replacesChecks @3 :Bool; }
  struct Deregister { node @0 :Text; serviceId @1 :Text; checkId @2 :Text; isFromAgent @3 :Bool; }
  struct Report { node @0 :Text; checkId @1 :Text; status @2 :UInt8; output @3 :Text; modified @4 :UInt64; unlistAfterMs @5 :UInt64; }
  struct Maintain { node @0 :Node; serviceId @1 :Text; isEnabled @2 :Bool; reason @3 :Text; }
}

struct CreateSession { session @0 :Session; leaseTtlMs @1 :UInt64; agentAddress @2 :Text; }

struct KeyEdit {
  verb @0 :UInt8; key @1 :Data; value @2 :Data; flags @3 :UInt64; index @4 :UInt64; session @5 :UInt64;
  keepsValue @6 :Bool;  # from feature level 12 on
}

struct KeysEdited {
  revision @0 :UInt64;
  results @1 :List(Key);
  failures @2 :List(Failure);
  struct Key {
    key @0 :Data; value @1 :Data; created @2 :UInt64; modified @3 :UInt64; flags @4 :UInt64; lockIndex @5 :UInt64; holder @6 :UInt64;
  }
  struct Failure { edit @0 :UInt32; cause @1 :UInt8; }
}
