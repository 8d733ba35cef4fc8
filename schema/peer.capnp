@0x8864fbb9052b590c;
# What members say to each other. One frame a message; the first frame each way is a Hello.
# Layout and versions: docs/internals/formats/peer.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema");

struct PeerFrame {
  union {
    hello @0 :Hello;
    refusal @1 :Refusal;           # the accepting side's answer to a Hello it does not like; it then closes
    message @2 :RaftMessage;
    alive @3 :Void;                # a sign of life, either way: docs/internals/formats/peer.md
    # From the accepting side: a second process says that it is the same member; where it came from.
    secondCopy @4 :Text;
    # Only on a connection for calls: see Hello.forCalls.
    call @5 :Call;                 # from the dialling side
    answer @6 :Answer;             # from the accepting side
    cancel @7 :Cancel;             # from the dialling side: nobody waits for the answer
    proof @8 :Proof;               # of the shared secret: from the accepting side after a Hello with a nonce, then from the other
    report @9 :MemberReport;       # the response to a Hello with an inquiry; the connection then closes
    # From the accepting side of a connection for the log. The dialling side sends the frame back.
    challenge @10 :Challenge;
  }

  struct Call {
    number @0 :UInt64;             # greater than that of any earlier call on the connection
    payload @1 :Data;
  }
  struct Answer {
    number @0 :UInt64;             # of the call
    union {
      payload @1 :Data;
      failure @2 :Failure;
    }
  }
  struct Failure {
    code @0 :UInt16;               # an Errc
    message @1 :Text;
    revision @2 :UInt64;
  }
  struct Proof { nonce @0 :Data; code @1 :Data; }  # nonce: of the accepting side only
  struct Cancel { number @0 :UInt64; }
  struct Challenge { run @0 :UInt64; }  # of a process that was refused as a second copy
}

struct Hello {
  protocolVersion @0 :UInt16;      # 1
  clusterId @1 :UInt64;
  memberId @2 :UInt64;             # of the sender
  expectedMemberId @3 :UInt64;     # whom the sender believes to talk to
  name @4 :Text;
  clientEndpoint @5 :Text;         # where clients reach the sender
  dataId @6 :Text;                 # the UUID of the sender's data directory: 32 hexadecimal digits
  membershipIndex @7 :UInt64;      # of the log entry that the sender's membership comes from
  peerAddress @8 :Text;            # where other members reach the sender
  featureLevel @9 :UInt16 = 1;     # the highest that the cluster may have for the sender: docs/internals/design.md#feature-levels
  founding @10 :Founding;
  recordedDataId @11 :Text;        # what the sender's membership has as the receiver's data id; empty: nothing
  recordedRun @12 :UInt64;         # and as its newest start
  runs @13 :List(UInt64);          # the starts that the sender's data directory remembers, this one last
  acceptsOlderCopy @14 :Bool;      # the sender's operator takes the risk that its data is an older copy
  stateIndex @15 :UInt64;          # if new: of the last entry in the state that the sender begins with; 0: without one
  settledMembershipIndex @16 :UInt64;  # as membershipIndex, of the newest that the sender knows to be committed
  forCalls @17 :Bool;              # the connection carries calls; set in the answer too
  nonce @18 :Data;                 # from a dialling side that has a shared secret: docs/internals/formats/peer.md
  memoryLimit @19 :UInt64;         # the sender's --max-memory in bytes; 0: no limit
  memoryQuota @20 :UInt64;         # the part of it that the replicated state may use
  inquiry @21 :MemberReport;       # if set, the connection only exchanges reports
  memberPattern @22 :Text;         # the sender's --member-address; empty without it
  answersChallenges @23 :Bool;     # the sender understands PeerFrame.challenge

  # new: named as a founder, with nothing in its log. founded: it has a log, or joins a cluster that has one.
  enum Founding { unknown @0; new @1; founded @2; }
}

struct MemberReport {
  name @0 :Text;
  peerAddress @1 :Text;
  data @2 :DataState;
  clusterId @3 :UInt64;
  memberId @4 :UInt64;
  dataId @5 :Text;
  memberCount @6 :UInt8;           # 0 without automatic membership
  isRunning @7 :Bool;
  hasLeader @8 :Bool;
  isForcing @9 :Bool;
  founders @10 :Membership;        # the initial members, in the list of voters
  committed @11 :Membership;       # set only by a leader that has confirmed its leadership since the inquiry
  savedIndex @12 :UInt64;          # set only by a leader with intact files, which contain the committed log up to here

  enum DataState { written @0; unwritten @1; empty @2; }
}

struct Refusal {
  reason @0 :Reason;
  explanation @1 :Text;
  name @2 :Text;                   # of the member that refuses; empty from versions before 0.5.0
  peerAddress @3 :Text;            # likewise
  liveRun @4 :UInt64;              # with secondCopy: the run that has answered the challenge for the receiver; 0: none
  isSuperseded @5 :Bool;           # with liveRun: the cluster has chosen that process instead of the receiver
  enum Reason { wrongCluster @0; unknownMember @1; wrongMember @2; protocolVersion @3; otherData @4; secondCopy @5; otherState @6; encryption @7; otherPattern @8; }
}

struct RaftMessage {
  from @0 :UInt64;
  to @1 :UInt64;
  term @2 :UInt64;
  union {
    requestVote @3 :RequestVote;
    voteReply @4 :VoteReply;
    appendEntries @5 :AppendEntries;
    appendReply @6 :AppendReply;
    timeoutNow @7 :Void;
    installSnapshot @8 :InstallSnapshot;
    installReply @9 :InstallReply;
    readIndexRequest @10 :ReadIndexRequest;
    readIndexReply @11 :ReadIndexReply;
    stateDigest @12 :StateDigest;
    surveyReply @13 :SurveyReply;
    clockReading @14 :ClockReading;
    overloadReport @15 :OverloadReport;
    repair @16 :Repair;
  }
  handover @17 :UInt8;             # with timeoutNow: raft::Handover
}
struct RequestVote {
  preVote @0 :Bool;
  transfer @1 :Bool;
  lastIndex @2 :UInt64;
  lastTerm @3 :UInt64;
  recordedDataId @4 :Text;         # what the sender's membership has as the receiver's; empty: nothing
  recordedRun @5 :UInt64;          # and as its newest start; 0: nothing
  recordedRolledBack @6 :Bool;
  survey @7 :Bool;                 # requests a SurveyReply
  surveyNonce @8 :UInt64;
}
struct VoteReply {
  preVote @0 :Bool;
  granted @1 :Bool;
  dataId @2 :Text;                 # of the sender, if it helps to found a cluster; else empty
}
struct AppendEntries {
  previousIndex @0 :UInt64;
  previousTerm @1 :UInt64;
  commit @2 :UInt64;
  round @3 :UInt64;
  heldByAll @4 :UInt64;
  entries @5 :List(LogEntry);      # at previousIndex + 1, + 2, ...
  sparesSpace @6 :Bool;            # no command that stores much is taken: followers with little disk space take these
}
struct AppendReply {
  accepted @0 :Bool;
  index @1 :UInt64;
  hintIndex @2 :UInt64;
  hintTerm @3 :UInt64;
  round @4 :UInt64;
  space @5 :UInt8 = 3;             # raft::DiskSpace of the sender; 3: enough
  inDoubt @6 :Bool;                # the sender counts toward no quorum
}
struct LogEntry {
  term @0 :UInt64;
  kind @1 :UInt8;                  # raft::EntryKind
  payload @2 :Data;
  membership @3 :Membership;       # set exactly in an entry of kind 2, which has no payload
}
struct InstallSnapshot {
  index @0 :UInt64;                # of the last entry that the image holds
  indexTerm @1 :UInt64;
  membership @2 :Membership;       # in force there
  digest @3 :Data;                 # of the whole image
  size @4 :UInt64;                 # of the whole image, in bytes
  offset @5 :UInt64;
  data @6 :Data;                   # from the offset on
}
struct InstallReply {
  index @0 :UInt64;
  nextOffset @1 :UInt64;           # the first byte that the sender lacks
  refused @2 :Bool;                # with index 0, nextOffset is the sender's disk space for a snapshot
}

struct ReadIndexRequest { question @0 :UInt64; }
struct ReadIndexReply { question @0 :UInt64; readIndex @1 :UInt64; }
struct StateDigest { index @0 :UInt64; digest @1 :UInt64; answer @2 :Bool; }
struct SurveyReply { nonce @0 :UInt64; term @1 :UInt64; lastTerm @2 :UInt64; lastIndex @3 :UInt64; voters @4 :List(UInt64); }
struct ClockReading { askedAt @0 :UInt64; wallMs @1 :UInt64; }  # wallMs is 0 in a request
struct OverloadReport { busyMs @0 :UInt32; }
struct Repair { step @0 :UInt8; applied @1 :UInt64; }  # step: raft::Repair::Step

# A Membership as the log and its database keep it. Durable: fields are only ever added.
struct Membership {
  voters @0 :List(Member);
  outgoingVoters @1 :List(Member);
  learners @2 :List(Member);
  desiredSize @3 :UInt8;           # for automatic membership
  confirmedSize @4 :UInt8;
}
struct Member {
  id @0 :UInt64;
  name @1 :Text;
  peerAddress @2 :Text;
  dataId @3 :Text;                 # empty: not known yet
  run @4 :UInt64;                  # its newest start that a leader has heard of; 0: not known
  rolledBack @5 :Bool;             # its data is an older copy, and has not caught up yet
  isToVote @6 :Bool;               # the leader promotes it
}
