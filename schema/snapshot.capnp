@0xc5f20bfcde53f6d3;
# What an image keeps that is not a plain column. Durable: fields are only ever added.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema");

# Consecutive changes of the configuration: one row of the image's history table.
struct HistoryPack {
  changes @0 :List(HistoryChange);
  # From feature level 10 on, and only if a user made any of the changes. changedBy has two numbers for each change:
  # its own user, and the user of its field `replaced`. Each is a position in users, counted from 1; 0: no user.
  users @1 :List(Text);
  changedBy @2 :List(UInt32);
  extras @3 :List(KeyExtras);      # from feature level 10 on, only for the keys that have any
}

# `slot` is a position as in changedBy: twice the change's index, plus 1 for its field `replaced`.
struct KeyExtras { slot @0 :UInt32; flags @1 :UInt64; lockIndex @2 :UInt64; holder @3 :UInt64; }
struct HistoryChange {
  deleted @0 :Bool;
  key @1 :Data;
  value @2 :Data;                  # of a compacted deletion, from feature level 13 on: the end of its range, if any
  createRevision @3 :UInt64;
  modRevision @4 :UInt64;
  version @5 :UInt64;
  lease @6 :UInt64;
  timeMs @7 :UInt64;               # when, in Unix time, by the leader's clock; 0: not known
  # What it replaced, if the key was there: kept from feature level 5 on. In this pack, counted from 1, or here.
  replacedAt @8 :UInt32;
  replaced @9 :HistoryChange;
  # From feature level 12 on: `value` is the ID of a large value, as eight bytes, least significant first.
  isLarge @10 :Bool;
}

# Registry metadata and tags: one column each.
struct Tags { tags @0 :List(Text); }
struct Metadata {
  pairs @0 :List(Pair);
  struct Pair { key @0 :Text; value @1 :Text; }
}
struct Shares {
  shares @0 :List(Share);
  struct Share { lease @0 :UInt64; health @1 :UInt8; note @2 :Text; hasPassed @3 :Bool; }
}
