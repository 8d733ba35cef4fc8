@0x9cf1540f4aea2860;
# The client's API. Any node answers any call: one that is the leader's to answer is passed on, once.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema");

# The numbers are those of base/result.h.
struct Error {
  code @0 :UInt16;
  message @1 :Text;
  revision @2 :UInt64;
  reason @3 :Text;                 # A more specific cause than the code, or empty. The only value is `session_expired`.
}

struct Outcome(T) {
  union {
    ok @0 :T;
    error @1 :Error;
  }
}

# Goes with every call.
struct Call {
  timeoutMs @0 :UInt32;            # how long the caller waits: for a leader, a quorum, an answer
  # Exactly-once, for writes: see docs/GLOSSARY.md, session. session 0: none.
  session @1 :UInt64;
  sequence @2 :UInt64;
  acknowledgedBelow @3 :UInt64;
  token @4 :Text;                  # of Auth.logIn or Auth.issueToken; without one, the client's certificate says who it is
  wait @5 :Wait;                   # Turns a read into a blocking read. Only reads that return `changedRevision` accept it.
}

# Makes a read wait until its result has changed. See docs/BLOCKING_READS.md.
struct Wait {
  after @0 :UInt64;                # The `changedRevision` of the previous response.
  maxMs @1 :UInt32;                # The longest wait in milliseconds, at most 10 minutes. 0 waits for one minute.
}

struct Done {
  revision @0 :UInt64;
  epoch @1 :UInt64;                # of Cluster.revision only: see Position
}

# How far somebody has seen the history of one cluster. A watch from there is refused with history_changed where
# that history is another one: the data was put back to an older copy, or wiped, or the cluster is another.
struct Position {
  clusterId @0 :UInt64;            # 0: any
  revision @1 :UInt64;             # the newest that was seen
  epoch @2 :UInt64;                # in which it was made: docs/GLOSSARY.md; 0: not known, and not compared
}

# Requests one page of a list. Without a page, the response is the complete list or the error limit_exceeded.
# Each page is a separate read: an item that exists during all of them is returned exactly once.
struct Page {
  cursor @0 :Text;                 # PageEnd.next of the previous page; empty for the first page
  limit @1 :UInt32;                # at most this many items; 0: as many as the member chooses
}

# Present in a response if the request had a Page. If it is absent, the response is the complete list, because the member
# does not support pages.
struct PageEnd {
  next @0 :Text;                   # the cursor of the next page; empty on the last page. Any page may have no items
}

# The bootstrap capability.
interface Holdfast {
  leases @0 () -> (leases :Leases);
  config @1 () -> (config :Config);
  registry @2 () -> (registry :Registry);
  locks @3 () -> (locks :Locks);
  cluster @4 () -> (cluster :Cluster);
  # The same services, answered by this node alone: never passed on, refused with not_leader instead. For members.
  here @5 () -> (holdfast :Holdfast);
  auth @6 () -> (auth :Auth);
}

# ---------------------------------------------------------------------------------------------------------------

interface Leases {
  # lease: the number that it is to have; 0: one that the cluster chooses. A chosen one cannot be a session.
  grant @0 (call :Call, ttlMs :UInt64, lease :UInt64) -> (outcome :Outcome(Granted));
  keepAlive @1 (call :Call, leases :List(UInt64)) -> (outcome :Outcome(KeptAlive));
  revoke @2 (call :Call, lease :UInt64) -> (outcome :Outcome(Done));
  show @3 (call :Call, lease :UInt64, page :Page) -> (outcome :Outcome(Lease));
  list @4 (call :Call, page :Page) -> (outcome :Outcome(LeaseList));

  struct Granted { lease @0 :UInt64; ttlMs @1 :UInt64; }
  # ttlMs: one for each lease asked for, in that order; 0: the lease has ended or never was. ended: these leases.
  # instances: how many services' instances are registered under each; empty below feature level 6.
  struct KeptAlive { ttlMs @0 :List(UInt64); ended @1 :List(UInt64); instances @2 :List(UInt32); }
  # more: the lease has further attachments. Request pages to read them all.
  struct Lease {
    lease @0 :UInt64; ttlMs @1 :UInt64; remainingMs @2 :UInt64; attached @3 :List(Text); more @4 :Bool; page @5 :PageEnd;
  }
  struct LeaseList { leases @0 :List(Lease); revision @1 :UInt64; page @2 :PageEnd; }
}

# ---------------------------------------------------------------------------------------------------------------

interface Config {
  put @0 (call :Call, put :Put) -> (outcome :Outcome(Done));
  get @1 (call :Call, get :Get) -> (outcome :Outcome(Range));
  delete @2 (call :Call, delete :Delete) -> (outcome :Outcome(Deleted));
  # Events of the range in order, each once, beginning at startRevision (0: from now on). They come as calls to
  # watcher; the watch ends when the returned capability is dropped.
  # A watch that goes on at another member says where it stood: seen.
  watch @3 (call :Call, range :Range0, startRevision :UInt64, watcher :Watcher, seen :Position, options :WatchOptions)
      -> (outcome :Outcome(Watching));
  # The history begins with firstRevision from now on, or behind the newest one if that is 0. Answers where it begins.
  compact @4 (call :Call, firstRevision :UInt64) -> (outcome :Outcome(Done));
  # All changes at one revision, or none.
  transact @5 (call :Call, transaction :Transaction) -> (outcome :Outcome(Transacted));
  # Past changes of a range, the newest first, those of a revision in order of key, each with what it replaced.
  # before: only those of lower revisions; 0: all. after, if it is not empty: and those of revision `before` whose keys
  # come after this one. So the last change of an answer says where the next one begins.
  changes @6 (call :Call, range :Range0, before :UInt64, limit :UInt64, after :Data) -> (outcome :Outcome(ChangeList));
  # The newest revision that was made at this time or earlier, by the leaders' clocks. Unix time.
  revisionAt @7 (call :Call, timeMs :UInt64) -> (outcome :Outcome(Done));
  # Lists one level of keys below a prefix, without their values.
  browse @8 (call :Call, prefix :Data, separator :Data, serializable :Bool, page :Page) -> (outcome :Outcome(Listing));
  # Finds the keys below a prefix whose names contain a text. Each call examines a bounded number of keys.
  search @9 (call :Call, prefix :Data, text :Data, ignoreCase :Bool, serializable :Bool, page :Page)
      -> (outcome :Outcome(Listing));

  # One page of key names, in ascending order.
  struct Listing {
    entries @0 :List(ListedKey);                        # The keys and folders.
    revision @1 :UInt64;                                # The revision at which the page was read.
    changedRevision @2 :UInt64;                         # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
    page @3 :PageEnd;                                   # The cursor of the next page.
  }
  # A key without its value, or a folder of keys.
  struct ListedKey {
    key @0 :Data;                                       # The complete key, or the folder's prefix including the separator.
    folder @1 :Bool;                                    # True for a folder. The following fields are then 0.
    valueSize @2 :UInt64;                               # The size of the value in bytes.
    modRevision @3 :UInt64;                             # The revision of the key's last change.
    lease @4 :UInt64;                                   # The key's lease, or 0.
  }

  struct Range0 { begin @0 :Data; end @1 :Data; }      # [begin, end); empty end: to the last key
  struct Put {
    key @0 :Data; value @1 :Data; lease @2 :UInt64;
    conditional @3 :Bool; expected @4 :UInt64;          # mod_revision; 0: must not exist
  }
  struct Get {
    range @0 :Range0;
    limit @1 :UInt64;                                   # 0: none
    keysOnly @2 :Bool;
    countOnly @3 :Bool;
    serializable @4 :Bool;                              # from this node's state as it is
    revision @5 :UInt64;                                # as of this one, back to where the history begins; 0: the newest
    epoch @6 :UInt64;                                   # in which that was made, as the first page said; 0: not compared
    sortBy @7 :SortBy;
    descending @8 :Bool;
    # Only keys with these revisions, both ends included; 0: no bound. count does not go by them.
    minModRevision @9 :UInt64; maxModRevision @10 :UInt64;
    minCreateRevision @11 :UInt64; maxCreateRevision @12 :UInt64;
    skip @13 :UInt64;                                   # so many of the first: of a sorted read, those of earlier pages
    uncounted @14 :Bool;                                # count may be left out: counting at an old revision takes time
  }
  enum SortBy { key @0; version @1; createRevision @2; modRevision @3; value @4; }
  struct Range {
    revision @0 :UInt64;                                # at which the range was read
    count @1 :UInt64;                                   # keys in the range, whatever the limit
    more @2 :Bool;                                      # there are further keys: ask again from behind the last
    entries @3 :List(KeyValue);
    epoch @4 :UInt64;                                   # in which the revision was made
    changedRevision @5 :UInt64;                         # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }
  struct KeyValue {
    key @0 :Data; value @1 :Data;
    createRevision @2 :UInt64; modRevision @3 :UInt64; version @4 :UInt64; lease @5 :UInt64;
    changedMs @6 :UInt64;                               # when, in Unix time, by the leader's clock; 0: not known
    changedBy @7 :Text;                                 # the user who made the put or deletion; empty: none, or not known
  }
  struct Delete {
    range @0 :Range0; conditional @1 :Bool; expected @2 :UInt64;
    partial @3 :Bool;                                   # delete the first keys of a range that is too large for one command
  }
  struct Deleted {
    revision @0 :UInt64; deleted @1 :UInt64;
    more @2 :Bool;                                      # partial, and there are further keys: ask again
  }
  # seen: what lies before startRevision.
  struct Watching { handle @0 :Handle; startRevision @1 :UInt64; seen @2 :Position; }

  interface Watcher {
    # The next call is made when this one has returned: a slow watcher slows only itself. Without changes it says only
    # how far the watch has come. epoch: of the newest revision that was seen with this call.
    # more: the last revision in this event continues in the next event.
    changes @0 (changes :List(Change), nextRevision :UInt64, epoch :UInt64, more :Bool) -> ();
    # The watch is over; error.revision is where to resume or, if compacted, the lowest revision there is.
    ended @1 (error :Error) -> ();
  }
  # previous: what it replaced, if that was asked for; a key that was created has none.
  struct Change { deleted @0 :Bool; entry @1 :KeyValue; previous @2 :KeyValue; }
  # revision: the newest, when the list was made.
  struct ChangeList { changes @0 :List(Change); more @1 :Bool; revision @2 :UInt64; }
  struct WatchOptions {
    previous @0 :Bool;
    noPuts @1 :Bool;
    noDeletes @2 :Bool;
    progressMs @3 :UInt32;                              # without changes, say how far the watch has come so often; 0: never
  }

  # The first list of steps runs if all comparisons hold, else the second; each step sees what those before it did.
  struct Transaction { compares @0 :List(Compare); then @1 :List(Step); otherwise @2 :List(Step); }
  struct Compare {
    range @0 :Range0;                                   # every key in it; an empty one is as one missing key
    relation @1 :Relation;
    union {
      value @2 :Data;                                   # of a missing key: does not hold, whatever the relation
      version @3 :UInt64;                               # numbers of a missing key are 0
      createRevision @4 :UInt64;
      modRevision @5 :UInt64;
      lease @6 :UInt64;
      lockToken @7 :UInt64;                             # with which the lock of this name (range.begin) is held; 0: not held.
                                                        # Of several holders the one with this token, or else the newest
    }
  }
  enum Relation { equal @0; notEqual @1; less @2; greater @3; }
  struct Step {
    union {
      put @0 :StepPut;
      delete @1 :StepDelete;
      get @2 :Get;
      transaction @3 :Transaction;
    }
  }
  # keepValue, keepLease: as the key has it; it must exist.
  struct StepPut {
    key @0 :Data; value @1 :Data; lease @2 :UInt64;
    keepValue @3 :Bool; keepLease @4 :Bool; previous @5 :Bool;
  }
  struct StepDelete { range @0 :Range0; previous @1 :Bool; }
  struct Transacted { revision @0 :UInt64; succeeded @1 :Bool; steps @2 :List(StepDone); }
  struct StepDone {
    deleted @0 :UInt64;
    # Of a get, its answer; of a put or delete that asked for it, what it replaced. more: there was no room for the rest.
    range @1 :Range;
    transaction @2 :Transacted;
  }
}

# Dropping it ends what it stands for.
interface Handle {}

# ---------------------------------------------------------------------------------------------------------------

interface Registry {
  # registeredAt: the revision of an earlier registration by the same process, which ended without its doing. The
  # instance then comes back only if nobody else deregistered it in the meantime (instance_not_found), and nobody else
  # has registered it (not_holder). 0: it takes the place of whatever is there.
  # withoutLease: instance.lease is 0, and it stays until it is deregistered.
  register @0 (call :Call, service :Text, instance :Instance, registeredAt :UInt64, withoutLease :Bool)
      -> (outcome :Outcome(Done));
  # lease 0: whoever registered it.
  deregister @1 (call :Call, service :Text, id :Text, lease :UInt64) -> (outcome :Outcome(Done));
  services @2 (call :Call, serializable :Bool, page :Page) -> (outcome :Outcome(ServiceList));
  # routable: only the instances that should receive traffic.
  resolve @3 (call :Call, service :Text, filter :Filter, serializable :Bool, page :Page, routable :Bool)
      -> (outcome :Outcome(InstanceList));
  # The instances as they are, then every change; an empty service name: all services.
  # clusterId: refused with history_changed in any other; 0: any.
  # linearizable: the first list has every write that was acknowledged before the call; it needs a quorum.
  # routable: only the instances that should receive traffic; any other instance appears as removed. Needs a service name.
  watch @4 (call :Call, service :Text, watcher :Watcher, clusterId :UInt64, linearizable :Bool, routable :Bool)
      -> (outcome :Outcome(Watching));
  # Takes an instance out of rotation, or puts it back, whoever registered it. It stays out when it registers again, and
  # need not be registered.
  setMaintenance @5 (call :Call, service :Text, id :Text, maintenance :Bool) -> (outcome :Outcome(Done));
  # The result of a check, or a program's report of itself. lease: only if it is registered under this one; 0: any.
  mark @6 (call :Call, service :Text, id :Text, health :Health, note :Text, lease :UInt64) -> (outcome :Outcome(Done));

  struct Instance {
    id @0 :Text; address @1 :Text; port @2 :UInt16;
    tags @3 :List(Text); metadata @4 :List(Pair);
    weight @5 :UInt32; health @6 :Health; maintenance @7 :Bool;
    lease @8 :UInt64; modRevision @9 :UInt64;
    sinceMs @10 :UInt64;           # when it was registered under its lease, in Unix time; 0: not known
    ports @11 :List(Port); zone @12 :Text; version @13 :Text;
    note @14 :Text;                # why its health is what it is
    check @15 :Check;
    healthSinceMs @16 :UInt64;     # as sinceMs
    removed @17 :Bool;             # critical for longer than its check allows: shown only withRemoved
    strictHealth @18 :Bool;        # it receives no traffic while it is critical, even if no other instance is available
    hasPassed @19 :Bool = true;    # set by the cluster: false until the instance first passes or warns
    unchecked @20 :Bool;           # set by resolve: it has a check but no lease, and no check daemon is running
  }
  struct Port { name @0 :Text; port @1 :UInt16; }
  # Members check nothing: they keep this for those who do. 0: the checker's default.
  struct Check {
    kind @0 :CheckKind;
    path @1 :Text;                 # of http
    port @2 :Text;                 # one of the named ports; empty: the instance's own
    intervalMs @3 :UInt64;         # of ttl: it is critical when it was not marked for so long
    timeoutMs @4 :UInt64;
    failures @5 :UInt32; successes @6 :UInt32;   # in a row, that change its health
    removeAfterMs @7 :UInt64;      # when it was critical for so long; 0: never
  }
  enum CheckKind { none @0; tcp @1; http @2; exec @3; ttl @4; }
  struct Pair { key @0 :Text; value @1 :Text; }
  enum Health { passing @0; warning @1; critical @2; }
  struct Filter {
    tags @0 :List(Text); metadata @1 :List(Pair); healthyOnly @2 :Bool;
    health @3 :List(Health);       # one of them; empty: any
    zone @4 :Text; version @5 :Text;
    withRemoved @6 :Bool;
    near @7 :Text;                 # a zone: the nearest come first, within each page
    id @8 :Text;                   # looks up one instance; empty: any
  }
  struct ServiceList { services @0 :List(Service); revision @1 :UInt64; page @2 :PageEnd; changedRevision @3 :UInt64; }
  struct Service {
    name @0 :Text; instances @1 :UInt64;
    passing @2 :UInt64; warning @3 :UInt64; critical @4 :UInt64;   # instances in rotation, by health
    maintenance @5 :UInt64;                                        # instances in maintenance, whatever their health
  }
  struct InstanceList { instances @0 :List(Instance); revision @1 :UInt64; page @2 :PageEnd; routing @3 :Routing; changedRevision @4 :UInt64; }
  # Which instances of the service receive traffic, before any filter.
  enum Routing {
    unknown @0;                    # a watch of all services, or a member before 0.4.0, which ignores `routable`
    healthy @1;                    # the instances in rotation that pass or warn
    failingOpen @2;                # none does, so the critical instances that have passed before and are not strict
    unavailable @3;                # none
  }
  struct Watching { handle @0 :Handle; clusterId @1 :UInt64; }

  interface Watcher {
    # States, not steps: the newest state of each instance that changed, some steps may be left out.
    # complete: with this call the watcher has seen every instance as of revision.
    # lost: if the one service that is watched has no instance, the ids of those that went last, with their leases.
    changes @0 (changes :List(Change), revision :UInt64, complete :Bool, lost :List(Text), routing :Routing) -> ();
    ended @1 (error :Error) -> ();
  }
  struct Change {
    removed @0 :Bool; service @1 :Text; instance @2 :Instance;
    unroutable @3 :Bool;           # removed from a routable watch although it is still registered
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Locks {
  # Answered when the lock is granted, refused, or the wait is over. Asking again for the same (lock, lease), on any
  # node, meets the same claim. The caller cancels what it no longer wants: a closed connection cancels nothing.
  acquire @0 (call :Call, acquire :Acquire) -> (outcome :Outcome(Grant));
  # Idempotent; if the grant came first, it is released and its minimum hold time is cleared.
  cancel @1 (call :Call, lock :Text, lease :UInt64, attempt :UInt64) -> (outcome :Outcome(Done));
  # successor: a leader's release elects the waiting candidate with that owner or value, if there is one.
  release @2 (call :Call, lock :Text, token :UInt64, successor :Text) -> (outcome :Outcome(Done));
  # An empty name: all locks that are held or waited for.
  # The items of a page are holders and waiters. A lock whose items do not fit continues on the next page, under the same name.
  show @3 (call :Call, lock :Text, page :Page) -> (outcome :Outcome(LockList));
  # Whether that token holds the lock: true only for its moment.
  check @4 (call :Call, lock :Text, token :UInt64) -> (outcome :Outcome(Checked));
  # As show, with more. While the report's digest would be `seen`, the answer waits for a change: for at most waitMs, and
  # half of the call's timeout. past: of a lock that is named. holdersOnly: without the queues.
  # Only the first page has past and cycles. The digest covers one page.
  inspect @5 (call :Call, lock :Text, holdersOnly :Bool, past :Bool, cycles :Bool, seen :UInt64, waitMs :UInt64, page :Page)
      -> (outcome :Outcome(Report));
  # The leader of an election changes its value.
  proclaim @6 (call :Call, lock :Text, token :UInt64, value :Text) -> (outcome :Outcome(Done));
  # The leader sees it in its Holder, and leads until it releases; then the successor is elected. token 0: any leader.
  askToResign @7 (call :Call, lock :Text, token :UInt64, successor :Text) -> (outcome :Outcome(Done));
  # By an operator: the holders' leases are renewed no more, and the lock is free when they have ended, or atOnce.
  # token 0: all holders. by: a label for people, beside the user's name.
  unlock @8 (call :Call, lock :Text, token :UInt64, atOnce :Bool, by :Text, why :Text) -> (outcome :Outcome(Done));
  # Atomically turns the lease's exclusive hold into a shared hold with a new token. Idempotent.
  downgrade @9 (call :Call, lock :Text, lease :UInt64, token :UInt64) -> (outcome :Outcome(Grant));

  struct Acquire {
    lock @0 :Text; lease @1 :UInt64; mode @2 :Mode; owner @3 :Text;
    queue @4 :Bool;                                     # false: try
    bounded @5 :Bool; waitMs @6 :UInt64;                # in the queue; counts only if bounded
    attempt @7 :UInt64;                                 # the client's number of this wish
    also @8 :List(Text);                                # further locks: all are granted together, under one token
    permits @9 :UInt32;                                 # of the mode permit: so many may hold the lock
    delayMs @10 :UInt64;                                # if the lease ends while it holds, its place stays empty so long
    once @11 :Text;                                     # names a run, which is granted once in 30 days
    value @12 :Text;                                    # of the mode candidate
    around @13 :List(UInt64);                           # leases whose locks are not released before this claim is over
    inside @14 :List(UInt64);                           # leases of the holds that this request is nested in: LOCKS.md
    atLeastMs @15 :UInt64;                              # minimum hold time, counted from the grant
    actualMode @16 :Mode;                               # of the mode withMinimumHold
  }
  # exclusiveOnTerms: exclusive, for a request with also, delayMs or once. A member that does not know these fields would
  # ignore them, but refuses this mode.
  # withMinimumHold: the same precaution for a request with atLeastMs. The mode is then in actualMode.
  enum Mode { exclusive @0; shared @1; permit @2; candidate @3; exclusiveOnTerms @4; withMinimumHold @5; }
  struct Grant {
    token @0 :UInt64; revision @1 :UInt64;
    outerLease @2 :UInt64;                              # not 0: a nested reader uses this lease's hold, and must not release it
  }
  struct LockList { locks @0 :List(Lock); revision @1 :UInt64; page @2 :PageEnd; changedRevision @3 :UInt64; }
  struct Lock {
    lock @0 :Text; holders @1 :List(Holder); queue @2 :List(Waiter);
    permits @3 :UInt32;                                 # of a semaphore: the smallest number that a holder named
    delayMs @4 :UInt64;                                 # what is left of the delay after a holder was lost
    atLeastMs @5 :UInt64; atLeastOwner @6 :Text;        # what is left of a former holder's minimum hold time
  }
  struct Holder {
    token @0 :UInt64; lease @1 :UInt64; mode @2 :Mode; owner @3 :Text; heldMs @4 :UInt64;
    value @5 :Text; askedToResign @6 :Bool; successor @7 :Text;
    unlockedBy @8 :Text; unlockedWhy @9 :Text;
    atLeastMs @10 :UInt64;                              # what is left of its minimum hold time
  }
  struct Waiter { position @0 :UInt64; lease @1 :UInt64; mode @2 :Mode; owner @3 :Text; waitingMs @4 :UInt64; value @5 :Text; }
  struct Checked { holds @0 :Bool; revision @1 :UInt64; }
  struct Report {
    locks @0 :List(Lock); revision @1 :UInt64;
    past @2 :List(PastHolder);                          # the newest first
    cycles @3 :List(Cycle);
    digest @4 :UInt64;                                  # of all but revision and durations
    page @5 :PageEnd;
    changedRevision @6 :UInt64;                         # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }
  struct PastHolder {
    token @0 :UInt64; mode @1 :Mode; owner @2 :Text; waitedMs @3 :UInt64; heldMs @4 :UInt64;
    endedMs @5 :UInt64;                                 # Unix time
    ending @6 :Ending; unlockedBy @7 :Text; unlockedWhy @8 :Text;
    once @9 :Text;                                      # the name of its run
  }
  enum Ending { released @0; lost @1; freed @2; }       # lost: with its lease. freed: by unlock, atOnce
  # Programs that wait for each other: each for that of the next, and the last for that of the first.
  struct Cycle { waits @0 :List(Blocked); }
  struct Blocked { lock @0 :Text; lease @1 :UInt64; owner @2 :Text; blocker @3 :Text; }   # blocker: a holder's or waiter's owner
}

# ---------------------------------------------------------------------------------------------------------------

interface Cluster {
  # Answered by this node for itself, without a quorum.
  self @0 () -> (member :MemberStatus);
  # Answered by this node after asking every other member for its self, for at most half of the timeout.
  # A caller who may not ask gets an exception whose text begins with the error's name: "permission_denied: ".
  status @1 (call :Call) -> (status :Status);
  # Where the caller reaches this node from, as this node sees it: "host:port".
  whoAmI @2 () -> (address :Text);
  # The newest revision, linearizable: where a watch from now on begins.
  revision @3 (call :Call) -> (outcome :Outcome(Done));

  # Who takes part. Linearizable, with the leader's view of how far each one is; or, serializable, the membership as
  # this node has it, which is what a node that wants to join may ask any member for.
  members @4 (call :Call, serializable :Bool) -> (outcome :Outcome(MemberList));
  # One change at a time; each is answered when it is committed. A member is added as a learner and promoted when it has caught up.
  addMember @5 (call :Call, name :Text, peerAddress :Text) -> (outcome :Outcome(Changed));
  promote @6 (call :Call, name :Text) -> (outcome :Outcome(Changed));
  remove @7 (call :Call, name :Text) -> (outcome :Outcome(Changed));
  # A learner that has caught up takes over another member's part, voter or learner, in one step.
  replace @8 (call :Call, name :Text, newName :Text) -> (outcome :Outcome(Changed));
  # Answered when that member leads.
  transferLeadership @9 (call :Call, name :Text) -> (outcome :Outcome(Transferred));
  # Where clients reach the members, as this node has it from its leader. Answered once that is known and differs from
  # `known`: a client that asks again with what it was told hears of every change, and costs nothing in between.
  endpoints @10 (known :List(Text)) -> (endpoints :List(Text));
  # The state of this node as a file, from which a new cluster can be founded: docs/formats/BACKUP.md. It is kept until the
  # capability is dropped.
  # serializable: as this node has it, without asking a quorum.
  backup @11 (call :Call, serializable :Bool) -> (outcome :Outcome(Backup));
  # What uses this member's memory, largest first. Needs no quorum. prefix: only names that start with it.
  # limit: the length of each list; 0: 10.
  usage @12 (call :Call, prefix :Data, limit :UInt32) -> (outcome :Outcome(Usage));

  struct Usage { keys @0 :UsageList; services @1 :UsageList; locks @2 :UsageList; leases @3 :UsageList; }
  # count: of keys, instances, holders and waiters, or leases. bytes: estimated memory.
  struct UsageList { count @0 :UInt64; bytes @1 :UInt64; largest @2 :List(UsageGroup); }
  # name: a prefix or a complete name. For leases it is the user who granted them, and empty if no user did.
  # Groups may contain each other.
  struct UsageGroup { name @0 :Data; isPrefix @1 :Bool; count @2 :UInt64; bytes @3 :UInt64; }

  struct MemberList {
    clusterId @0 :UInt64;
    leader @1 :Text;               # a name, or empty
    changing @2 :Bool;             # a change of voters is under way
    lastIndex @3 :UInt64;          # of the answering node's log
    members @4 :List(Member);      # in order of name
    # Who founded the cluster, in order of name: with the cluster's token they make its id, so that whoever joins can tell
    # whether it was given this token, and nobody sends it. Empty: the answering node does not know.
    founders @5 :List(Founder);
  }
  struct Founder { name @0 :Text; peerAddress @1 :Text; }
  struct Member {
    id @0 :UInt64; name @1 :Text; peerAddress @2 :Text;
    endpoint @3 :Text;             # where clients reach it; empty: not known yet
    part @4 :Part;
    matchIndex @5 :UInt64;         # durably has the leader's log up to here, as the leader knows; 0: not known
    dataId @6 :Text;               # of its data directory; empty: it has not been seen yet
  }
  # leaving: it still votes, until the change under way is complete. joining: a voter in a change under way.
  enum Part { voter @0; learner @1; joining @2; leaving @3; }
  # digest: of all its bytes but the last line, which has it too. made: in Unix seconds.
  struct Backup { file @0 :File; size @1 :UInt64; revision @2 :UInt64; digest @3 :Text; made @4 :UInt64; }
  interface File { read @0 (offset :UInt64, size :UInt32) -> (bytes :Data); }  # fewer bytes only at its end
  # id and part: of the member that was added, promoted, or took over; of the removed one the id only.
  struct Changed { id @0 :UInt64; part @1 :Part; index @2 :UInt64; }
  struct Transferred { leader @0 :Text; term @1 :UInt64; }

  struct Status { clusterId @0 :UInt64; leader @1 :Text; members @2 :List(MemberStatus); }
  struct MemberStatus {
    id @0 :UInt64; name @1 :Text; endpoint @2 :Text; role @3 :Role; term @4 :UInt64;
    commitIndex @5 :UInt64; appliedIndex @6 :UInt64;
    healthy @7 :Bool;              # it answers; conditions say whether it does its part
    leader @8 :Text; clusterId @9 :UInt64;
    conditions @10 :List(Condition);   # what keeps it from doing its part, the gravest first. Older members say nothing here
    others @11 :List(OtherMember); # as this member sees them
    storage @12 :Storage;
    historyFirstRevision @13 :UInt64;  # the lowest revision that can be watched from
    historyLimits @14 :HistoryLimits;  # that this member applies when it leads
    maxMessageBytes @15 :UInt64;   # it ends a connection on which a larger one comes; 0: 4 MiB
    lastTerm @16 :UInt64; lastIndex @17 :UInt64;   # of the newest entry in its log, committed or not; 0: an older version
    voters @18 :List(UInt64);      # ids, by its own log; those that join or leave, too
    leaderEndpoint @19 :Text;      # where clients reach the leader; empty: not known
    authMode @20 :Auth.Mode;
    checksMembers @21 :Bool;       # its members' port takes only who proves to be a member
    wouldRefuse @22 :List(Text);   # in the mode warn: whom it has let pass of late, and why it would not have
    memory @23 :Memory;            # not set by older versions
    # Problems that do not make the member unhealthy. Cluster.status lists them under conditions instead.
    warnings @24 :List(Condition);
    sharedCa @25 :Text;            # why the peer port trusts certificates of the client port; empty if it does not
    version @26 :Text;             # The member's version of Holdfast. Older versions leave it empty.
    featureLevel @27 :UInt16;      # The feature level that is enabled in the cluster, as this member has applied it.
    maxFeatureLevel @28 :UInt16;   # The highest feature level that this member supports.
  }
  # In bytes. limit: the member's --max-memory. quota: what the state may use on all members. 0: no limit.
  struct Memory { limit @0 :UInt64; quota @1 :UInt64; state @2 :UInt64; }
  # name: for scripts, one of docs/HEALTH.md, or of a newer version; reason: for people.
  struct Condition { name @0 :Text; reason @1 :Text; }
  # In bytes. unused: room in the files that holds nothing.
  struct Storage { log @0 :UInt64; history @1 :UInt64; state @2 :UInt64; unused @3 :UInt64; }
  struct HistoryLimits { ageMs @0 :UInt64; bytes @1 :UInt64; }   # 0: none
  struct OtherMember {
    id @0 :UInt64;
    reached @1 :Bool;              # the member that says this can send to it
    matchIndex @2 :UInt64;         # a leader's: it durably has the log up to here; 0: not known
  }
  enum Role { follower @0; preCandidate @1; candidate @2; leader @3; unknown @4; }
}

# ---------------------------------------------------------------------------------------------------------------

# Users, roles and rights: docs/USERS.md.
interface Auth {
  # The token lasts for 5 minutes after its last use. reuse: one that this host got for the same password will do.
  logIn @0 (call :Call, user :Text, password :Text, reuse :Bool) -> (outcome :Outcome(Token));
  # Ends the token of this call.
  logOut @1 (call :Call) -> (outcome :Outcome(Done));
  # A token that ends after ttlMs, used or not.
  issueToken @2 (call :Call, user :Text, ttlMs :UInt64) -> (outcome :Outcome(Token));
  # name: of the user or role. items: roles, or names of certificates. password: of addUser and setPassword; empty: none.
  change @3 (call :Call, action :Action, name :Text, items :List(Text), rights :List(Right), password :Text)
      -> (outcome :Outcome(Done));
  # The caller or a user, with its roles; a role; all users; or all roles.
  show @4 (call :Call, subject :Subject, name :Text, page :Page) -> (outcome :Outcome(View));
  check @5 (call :Call, user :Text, right :Right) -> (outcome :Outcome(Verdict));
  # A user's issued tokens and logins that have not expired. For that user and for cluster administrators.
  listTokens @6 (call :Call, user :Text, page :Page) -> (outcome :Outcome(TokenList));
  # Revokes one of them. From feature level 10 on.
  revokeToken @7 (call :Call, user :Text, id :Text) -> (outcome :Outcome(Done));
  # Needs no token. Revokes all tokens and logins of the user. From feature level 10 on.
  changePassword @8 (call :Call, user :Text, currentPassword :Text, newPassword :Text) -> (outcome :Outcome(Done));

  enum Action {
    addUser @0; removeUser @1; setPassword @2; endTokens @3; grantRoles @4; revokeRoles @5; addNames @6; removeNames @7;
    addRole @8; removeRole @9; grantRights @10; setRights @11; revokeRights @12; enable @13; warn @14; disable @15;
  }
  enum Subject { caller @0; user @1; role @2; users @3; roles @4; }
  enum Mode { off @0; warn @1; on @2; }
  enum Kind { keys @0; services @1; locks @2; cluster @3; }
  # On the names [begin, end); an empty end: to the last one.
  struct Right { kind @0 :Kind; read @1 :Bool; write @2 :Bool; administer @3 :Bool; begin @4 :Data; end @5 :Data; }
  # id: identifies the token in listTokens and revokeToken. It is not a secret.
  struct Token { token @0 :Text; id @1 :Text; }
  struct TokenInfo {
    id @0 :Text;
    login @1 :Bool;                # created by logIn, so each use extends it
    expiresMs @2 :UInt64;          # Unix time
    current @3 :Bool;              # the token of this call
  }
  struct TokenList { tokens @0 :List(TokenInfo); page @1 :PageEnd; }
  struct User { name @0 :Text; roles @1 :List(Text); names @2 :List(Text); hasPassword @3 :Bool; }
  struct Role { name @0 :Text; rights @1 :List(Right); }
  struct View { mode @0 :Mode; revision @1 :UInt64; users @2 :List(User); roles @3 :List(Role); page @4 :PageEnd; }
  struct Verdict { allowed @0 :Bool; reason @1 :Text; }
}
