@0x9cf1540f4aea2860;
# The client API. Any member accepts any request, and forwards it to the leader, at most once, if necessary.
#
# The comments in this file are the descriptions in /v1/openapi.json, so they follow these rules:
# - A comment comes after the declaration that it describes.
# - A method's first sentence is its summary. Each parameter is described as "- name: Text.", except `call` and `page`.
# - "Required." at the start of a text marks a field that a request must contain, or a struct that a response always
#   contains.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("holdfast::schema");

struct Error {
  # The cause of a failed request. See docs/reference/errors.md.

  code @0 :UInt16;                  # Identifies the error. docs/reference/errors.md lists the names and their numbers.
  message @1 :Text;                 # An explanation for people. Programs must not depend on the wording.
  revision @2 :UInt64;
  # With `revision_mismatch`, the key's current revision. With `compacted`, the oldest available revision. When a watch of
  # keys ends for another reason, the revision at which to resume. 0 or absent if the error has no revision.
  reason @3 :Text;
  # A more specific cause than the code. Empty or absent if there is none. `session_expired` comes with
  # `lease_not_found` if the missing lease is the request's session. `already_released` comes with `not_holder` if a release
  # without a session names a token that was released recently. `quota_exceeded` comes with `disk_full` if a named quota
  # rejected the write. `rule_violated` comes with `invalid_argument` if a rule of the keys rejected the write.
  # `locks_paused` comes with `unavailable` or `wait_timed_out` if a restored cluster grants no locks yet.
}

struct Outcome(T) {
  # The result of a method, or its error.

  union {
    ok @0 :T;                       # The result of a successful request.
    error @1 :Error;                # The cause of the failure.
  }
}

struct Call {
  # The options of a request. See docs/internals/client-protocol.md.

  timeoutMs @0 :UInt32;
  # How long the member may wait for a leader, a quorum and the result, in milliseconds. At most 10 minutes. 0 selects 5,000.
  session @1 :UInt64;
  # The lease that makes a write take effect exactly once, however often it is sent. 0 sends the write without a session.
  sequence @2 :UInt64;              # The number of this write in the session, starting at 1. A retry uses the same number.
  acknowledgedBelow @3 :UInt64;
  # The client will never send a write with a lower sequence number again, so the cluster may forget those results.
  token @4 :Text;
  # A token from `auth/logIn` or `auth/issueToken`. Without a token, the client certificate identifies the user.
  wait @5 :Wait;                    # Turns a read into a blocking read. Only reads that return `changedRevision` accept it.
}

struct Wait {
  # Makes a read wait until its result has changed. See docs/reference/http.md.

  after @0 :UInt64;                 # The `changedRevision` of the previous response.
  maxMs @1 :UInt32;                 # The longest wait in milliseconds, at most 10 minutes. 0 waits for one minute.
}

struct Done {
  # The result of a request that returns only a revision.

  revision @0 :UInt64;              # The revision that the method describes. For a write, the revision after the write.
  epoch @1 :UInt64;                 # The epoch of the revision. Only `cluster/revision` sets it. Other methods return 0.
}

struct EndReason {
  # Why a lock, an instance or a lease has ended. A reason changes only what is reported. See docs/operating/runbook.md#events.

  kind @0 :Kind;                    # The kind of reason.
  text @1 :Text;                    # Details for people, such as an exit status. The cluster keeps the first 200 bytes.

  enum Kind {
    # The kind of a reason.

    finished @0;                    # The work has finished, or was stopped on request.
    failed @1;                      # The work has failed.
    lostContact @2;                 # The client stopped the work because it could not renew its lease in time.
  }
}

struct Position {
  # How far a client has seen the history of a cluster. A watch from this position fails with `history_changed` if the
  # history differs, because the data was restored from an older copy or wiped, or because the cluster is a different one.

  clusterId @0 :UInt64;             # The ID of the cluster. 0 accepts any cluster.
  revision @1 :UInt64;              # The newest revision that the client has seen.
  epoch @2 :UInt64;
  # The epoch in which that revision was created (see docs/start/concepts.md). 0 means unknown, and is not compared.
}

struct Page {
  # Requests one page of a list. Without a page, the response is the complete list or the error `limit_exceeded`.
  # Each page is a separate read. An item that exists during all of the reads is returned exactly once.

  cursor @0 :Text;                  # The `page.next` of the previous response. Empty for the first page.
  limit @1 :UInt32;                 # The largest number of items to return. 0 lets the member choose.
}

struct PageEnd {
  # The end of a page. A response contains it if the request had a `page`. If it is absent even then, the member does not
  # support pages and the response is the complete list.

  next @0 :Text;                    # The cursor of the next page. Empty on the last page. Any page may have no items.
}

interface Holdfast {
  # The bootstrap capability.

  leases @0 () -> (leases :Leases);
  # Returns the methods for leases.

  config @1 () -> (config :Config);
  # Returns the methods for keys.

  registry @2 () -> (registry :Registry);
  # Returns the methods for service discovery.

  locks @3 () -> (locks :Locks);
  # Returns the methods for locks and elections.

  cluster @4 () -> (cluster :Cluster);
  # Returns the methods for the cluster and its members.

  here @5 () -> (holdfast :Holdfast);
  # Returns the same services, served by this member alone. A request is never forwarded, and fails with `not_leader`
  # instead. Members use this capability to forward requests.

  auth @6 () -> (auth :Auth);
  # Returns the methods for authentication.

  events @7 () -> (events :Events);
  # Returns the methods for the timeline of events.
}

# ---------------------------------------------------------------------------------------------------------------

interface Leases {
  # Leases expire unless they are renewed. Keys, service instances and locks are removed when their lease ends.
  # See docs/start/concepts.md.

  grant @0 (call :Call, ttlMs :UInt64, lease :UInt64) -> (outcome :Outcome(Granted));
  # Creates a lease.
  # - ttlMs: Required. The time to live in milliseconds, at least 100.
  # - lease: The ID for the new lease. 0 lets the cluster choose. A lease with an ID from the client cannot be a session.

  keepAlive @1 (call :Call, leases :List(UInt64), claims :List(Claim)) -> (outcome :Outcome(KeptAlive));
  # Renews leases. The request succeeds even if a lease has expired, so always check `ended`.
  # - leases: Required. The IDs of the leases, at most 10,000.
  # - claims: For each lease, the lock claim that the client believes it has. A lease whose claim is `lost` is not extended.
  #   See docs/internals/client-protocol.md.

  revoke @2 (call :Call, lease :UInt64, reason :EndReason) -> (outcome :Outcome(Done));
  # Ends a lease and removes everything that is attached to it.
  # - lease: Required. The ID of the lease.
  # - reason: Why the lease is revoked. Omit it for an ordinary end.

  show @3 (call :Call, lease :UInt64, page :Page, serializable :Bool) -> (outcome :Outcome(Lease));
  # Returns a lease with its attachments.
  # - lease: Required. The ID of the lease.
  # - serializable: If true, the member reads its own state, which may be stale. Only the leader knows `remainingMs`.

  list @4 (call :Call, page :Page, serializable :Bool) -> (outcome :Outcome(LeaseList));
  # Lists the leases, without their attachments.
  # - serializable: If true, the member reads its own state, which may be stale. Only the leader knows `remainingMs`.

  revokeMany @5 (call :Call, leases :List(UInt64), force :Bool) -> (outcome :Outcome(Revoked));
  # Revokes those of the leases that are empty when the request is applied. The request skips logins, and leases that have
  # ended.
  # - leases: Required. The IDs of the leases, at most 1,000.
  # - force: If true, the other leases cannot be renewed afterward, so they expire. Their locks are unlocked as by
  #   `locks/unlock`. Only cluster administrators may set it.

  struct Revoked {
    # The result of a bulk revocation.
    revision @0 :UInt64;            # The revision after the revocation.
    revoked @1 :UInt64;             # The number of empty leases that were revoked.
  }

  struct Granted {
    # A new lease.

    lease @0 :UInt64;               # The ID of the lease.
    ttlMs @1 :UInt64;               # The granted time to live in milliseconds. Use this value to schedule renewals.
    featureLevel @2 :UInt16;        # The cluster's feature level.
  }

  struct Claim {
    # What a client believes about the lock claim of a lease.

    attempt @0 :UInt64;             # The `attempt` of the claim. 0 means that the lease has no claim.
    token @1 :UInt64;               # The fencing token. 0 means that the application has not received the grant.
    downgrading @2 :Bool;           # True if a downgrade may have replaced the token.
    finished @3 :Bool;
    # True if this claim and all earlier claims have ended. If the cluster has one of them, as after a restore, the status is
    # `lost`.
  }

  struct Verdict {
    # The true state of a lock claim.

    status @0 :ClaimStatus;         # The state of the claim.
    token @1 :UInt64;               # With the status `held`, the fencing token.
  }

  enum ClaimStatus {
    # The state of a lock claim.

    none @0;                        # The request named no claim, or the lease has ended.
    absent @1;                      # The cluster has no such claim.
    waiting @2;                     # The claim is in the queue.
    held @3;                        # The claim holds its lock.
    lost @4;                        # The client must not use the lock, and the lease was not extended.
  }

  struct KeptAlive {
    # The result of a renewal.

    ttlMs @0 :List(UInt64);
    # The time to live in milliseconds of each requested lease, in the order of the request. 0 means that the lease was
    # not extended, because it has ended or never existed, or because its claim is `lost`.
    ended @1 :List(UInt64);         # The requested leases that have ended or never existed.
    instances @2 :List(UInt32);
    # The number of service instances that are registered under each requested lease.
    featureLevel @3 :UInt16;        # The cluster's feature level.
    sequences @4 :List(UInt64);     # The highest `sequence` of a request under each lease.
    claims @5 :List(Verdict);       # The state of each claim in the request.
    revision @6 :UInt64;            # The revision at which the leases were renewed.
  }

  struct Lease {
    # A lease and its attachments.

    lease @0 :UInt64;               # The ID of the lease.
    ttlMs @1 :UInt64;               # The time to live in milliseconds.
    remainingMs @2 :UInt64;         # The time in milliseconds until the lease expires, unless it is renewed.
    attached @3 :List(Text);        # The attached keys, instances and locks, each with its kind, such as "lock:deploy".
    more @4 :Bool;                  # True if the lease has further attachments. Request pages to read them all.
    page @5 :PageEnd;               # The cursor of the next page of attachments.
    owner @6 :Text;
    # The user who granted the lease, or "(removed users)". Empty if no user did, and in a list that was requested without a page.
    empty @7 :Bool;                 # True if the lease has no keys, instances or lock claims, and is not a write session.
    unlocked @8 :Bool;              # True if an operator or a maximum hold time has stopped the renewals of the lease.
    spare @9 :Bool;                 # True if the lease is empty after ordered requests. An SDK keeps it for its next lock.
  }

  struct LeaseList {
    # A list of leases.

    leases @0 :List(Lease);         # The leases.
    revision @1 :UInt64;            # The revision at which the list was read.
    page @2 :PageEnd;               # The cursor of the next page.
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Config {
  # The key-value store, with transactions, history and watches. See docs/guides/keys.md.

  put @0 (call :Call, put :Put) -> (outcome :Outcome(Done));
  # Writes a key.
  # - put: Required. The key, its value and an optional condition.

  get @1 (call :Call, get :Get) -> (outcome :Outcome(Range));
  # Reads a key or a range of keys.
  # - get: Required. The range and the options of the read.

  delete @2 (call :Call, delete :Delete) -> (outcome :Outcome(Deleted));
  # Deletes a key or a range of keys.
  # - delete: Required. The range and an optional condition.

  watch @3 (call :Call, range :Range0, startRevision :UInt64, watcher :Watcher, seen :Position, options :WatchOptions,
            clientName :Text) -> (outcome :Outcome(Watching));
  # Watches a range of keys. Each change is reported once, in revision order. The watch ends when the client closes the
  # HTTP response, or drops the returned capability in Cap'n Proto.
  # - range: Required. The keys to watch.
  # - startRevision: The first revision to report. 0 reports only future changes.
  # - watcher: Receives the events.
  # - seen: The position of a resumed watch. The watch fails with `history_changed` if the cluster's history differs.
  # - options: Filters, previous values, progress events and further prefixes.
  # - clientName: Identifies the client in `cluster/watchers`. The member keeps the first 256 bytes.

  compact @4 (call :Call, firstRevision :UInt64) -> (outcome :Outcome(Done));
  # Discards old key history. Returns the revision at which the history starts.
  # - firstRevision: The oldest revision to keep. 0 discards the complete history, including the newest revision.

  transact @5 (call :Call, transaction :Transaction) -> (outcome :Outcome(Transacted));
  # Runs a transaction. All of its changes are applied atomically at one revision, or none is applied.
  # - transaction: Required. The comparisons and the steps.

  changes @6 (call :Call, range :Range0, before :UInt64, limit :UInt64, after :Data, serializable :Bool)
      -> (outcome :Outcome(ChangeList));
  # Lists past changes of a range of keys. The newest revision comes first, and the changes of one revision are in key order.
  # Each change includes the entry that it replaced. The last change of a response gives `before` and `after` for the next page.
  # - range: Required. The keys whose changes to list.
  # - before: Lists only changes at lower revisions. 0 starts with the newest change.
  # - limit: The largest number of changes to return. 0 returns as many as fit in a page.
  # - after: If not empty, also lists the changes at revision `before` whose keys come after this key.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  revisionAt @7 (call :Call, timeMs :UInt64) -> (outcome :Outcome(Done));
  # Finds the revision that was current at a given time. This is the newest revision that was created at that time or
  # earlier, according to the leaders' clocks.
  # - timeMs: Required. The Unix time in milliseconds.

  browse @8 (call :Call, prefix :Data, separator :Data, serializable :Bool, page :Page) -> (outcome :Outcome(Listing));
  # Lists one level of keys below a prefix, without their values. Keys that contain the separator after the prefix are
  # combined into folders.
  # - prefix: The folder to list, including its final separator. Empty lists the top level.
  # - separator: The bytes that separate the levels of a key. Empty selects "/".
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  search @9 (call :Call, prefix :Data, text :Data, ignoreCase :Bool, serializable :Bool, page :Page)
      -> (outcome :Outcome(Listing));
  # Finds the keys below a prefix whose names contain a text. Each call examines a bounded number of keys, so a page can be
  # empty although later pages have matches.
  # - prefix: Searches only keys that start with this prefix. Empty searches all keys.
  # - text: The text to find in the key names.
  # - ignoreCase: If true, uppercase and lowercase ASCII letters match each other.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  setRule @10 (call :Call, rule :Rule) -> (outcome :Outcome(Done));
  # Creates or replaces the rule of a range of keys. Every later write must satisfy the rule, but existing values are not
  # checked. See docs/guides/keys.md#validation-rules.
  # - rule: Required. The rule and its range.

  removeRule @11 (call :Call, range :Range0) -> (outcome :Outcome(Done));
  # Removes the rule of a range of keys. The request fails with `key_not_found` if no rule has exactly this range.
  # - range: Required. The range of the rule.

  rules @12 (call :Call, prefix :Data, serializable :Bool, page :Page) -> (outcome :Outcome(RuleList));
  # Lists the rules of keys. A caller without the permission to read the cluster sees only the rules in whose ranges it has
  # a permission.
  # - prefix: Lists only the rules that apply to a key with this prefix. Empty lists all rules.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  dryRun @13 (call :Call, transaction :Transaction, earlier :List(Growth)) -> (outcome :Outcome(Verdict));
  # Checks a transaction without writing. That covers permissions, limits, rules, quotas and disk space. The request fails as
  # `transact` would, except that the steps of `then` that violate a rule are listed. Comparisons and leases are not evaluated.
  # - transaction: Required. The transaction to check. The caller also needs the permission to read the written keys.
  # - earlier: For a change in several transactions with separate keys, the `growth` from the dry run of the previous one.

  reportValidation @14 (call :Call, watchId :Text, revision :UInt64, rejected :Bool) -> (outcome :Outcome(Done));
  # Reports that a client rejects the settings of its watch, or accepts them again. Any member accepts the report, and needs
  # no quorum. A rejection lasts until the watch ends, or until the client reports a later revision. Returns `revision`.
  # - watchId: Required. The `watchId` of an open watch of keys that belongs to the caller's user.
  # - revision: Required. The revision of the settings. The watch must have delivered it, or have started after it.
  # - rejected: True for a rejection.

  struct Verdict {
    # The result of a dry run. The leader would accept the transaction only if there are no violations.

    violations @0 :List(Violation); # The steps that a rule forbids. If there are any, the quotas were not checked.
    growth @1 :List(Growth);        # The effect of the steps of `then`, added to `earlier`.
    warnings @2 :List(Text);        # Side effects and risks of the change so far, such as an early compaction.
  }

  struct Violation {
    # A step that a rule forbids.

    step @0 :UInt32;                # The position of the step in `then`, starting at 0.
    message @1 :Text;               # Names the key and the rule. Empty after the first 20 violations.
  }

  struct Growth {
    # The estimated effect of writes on one quota. Names that start with a tab are the leader's own totals.

    quota @0 :Text;                 # The name of the quota. Empty for the cluster's memory quota.
    addedBytes @1 :UInt64;          # The net increase of the use, or 0.
    freedBytes @2 :UInt64;          # The net decrease of the use, or 0.
  }

  struct Rule {
    # A restriction on the writes of a range of keys. The ranges of two rules must be nested or separate.

    range @0 :Range0;               # Required. The keys to which the rule applies.
    type @1 :ValueType;             # The type of the values.
    min @2 :Text;                   # The lowest int, number or duration, written like a value. Empty sets no bound.
    max @3 :Text;                   # The highest int, number or duration, written like a value. Empty sets no bound.
    allowed @4 :List(Text);         # The allowed values of the type `enum`.
    noDelete @5 :Bool;              # If true, the keys cannot be deleted, and cannot be attached to a lease.
  }

  enum ValueType {
    # The values that a rule accepts.

    any @0;                         # Any value.
    int @1;                         # A decimal integer whose magnitude is below 2^53.
    number @2;                      # A finite decimal number.
    bool @3;                        # true, false, yes, no, on, off, 1 or 0.
    duration @4;                    # A duration such as 500ms or 1m30s, or a number of seconds.
    enum @5;                        # One of the strings in `allowed`.
    json @6;                        # A JSON document.
  }

  struct RuleList {
    # A list of rules.

    rules @0 :List(Rule);           # The rules in order of their first keys. A rule comes before the rules within its range.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct Listing {
    # One page of key names, in ascending order.

    entries @0 :List(ListedKey);    # The keys and folders.
    revision @1 :UInt64;            # The revision at which the page was read.
    changedRevision @2 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
    page @3 :PageEnd;               # The cursor of the next page.
  }

  struct ListedKey {
    # A key without its value, or a folder of keys.

    key @0 :Data;                   # The complete key, or the folder's prefix including the separator.
    folder @1 :Bool;                # True for a folder. The size, the revision and the lease of a folder are 0.
    valueSize @2 :UInt64;           # The size of the value in bytes.
    modRevision @3 :UInt64;         # The revision of the key's last change.
    lease @4 :UInt64;               # The key's lease, or 0 if it has none.
  }

  struct Range0 {
    # A range of keys.

    begin @0 :Data;                 # The first key of the range.
    end @1 :Data;                   # The first key after the range. Empty extends the range to the last key.
  }

  struct Put {
    # A write of one key.

    key @0 :Data;                   # Required. The key, from 1 byte to 128 KiB.
    value @1 :Data;                 # The value, which may be empty.
    lease @2 :UInt64;               # The key is deleted when this lease ends. 0 attaches no lease.
    conditional @3 :Bool;
    # If true, the write is a compare-and-swap with `expected`. In JSON, it defaults to true if `expected` is present.
    expected @4 :UInt64;
    # The `modRevision` that the key must have, or the write fails with `revision_mismatch`. 0 requires that the key does
    # not exist. Ignored if `conditional` is false.
  }

  struct Get {
    # A read of a range of keys.

    range @0 :Range0;               # Required. The keys to read.
    limit @1 :UInt64;               # The largest number of keys to return. 0 returns as many as fit in a page.
    keysOnly @2 :Bool;              # If true, the values are left out.
    countOnly @3 :Bool;             # If true, only `count` is returned.
    serializable @4 :Bool;          # If true, the member reads its own state without contacting the leader. The result may be stale.
    revision @5 :UInt64;            # Reads the keys as of this revision, which must still be in the history. 0 reads the newest.
    epoch @6 :UInt64;               # The epoch of `revision`, as returned by the first page. 0 is not compared.
    sortBy @7 :SortBy;              # The field by which the keys are sorted.
    descending @8 :Bool;            # If true, the order is reversed.
    minModRevision @9 :UInt64;      # Returns only keys with at least this `modRevision`. 0 sets no bound.
    maxModRevision @10 :UInt64;     # Returns only keys with at most this `modRevision`. 0 sets no bound.
    minCreateRevision @11 :UInt64;  # Returns only keys with at least this `createRevision`. 0 sets no bound.
    maxCreateRevision @12 :UInt64;  # Returns only keys with at most this `createRevision`. 0 sets no bound.
    skip @13 :UInt64;               # The number of keys to skip at the start. A sorted read uses it to skip the earlier pages.
    uncounted @14 :Bool;            # If true, the member may leave out `count`, which is slow to compute at an old revision.
  }

  enum SortBy {
    # The order of the keys in a response.

    key @0;                         # By key.
    version @1;                     # By the number of writes since the key was created.
    createRevision @2;              # By the revision at which the key was created.
    modRevision @3;                 # By the revision of the key's last change.
    value @4;                       # By value.
  }

  struct Range {
    # The keys that a read found.

    revision @0 :UInt64;            # The revision at which the range was read.
    count @1 :UInt64;               # The number of keys in the range, regardless of the limit and the bounds on revisions.
    more @2 :Bool;                  # True if there are further keys. Continue the read after the last returned key.
    entries @3 :List(KeyValue);     # The keys and their values.
    epoch @4 :UInt64;               # The epoch in which `revision` was created.
    changedRevision @5 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }

  struct KeyValue {
    # A key with its value and metadata.

    key @0 :Data;                   # The key.
    value @1 :Data;                 # The value.
    createRevision @2 :UInt64;      # The revision at which the key was created.
    modRevision @3 :UInt64;         # The revision of the key's last change.
    version @4 :UInt64;             # The number of writes since the key was created, starting at 1.
    lease @5 :UInt64;               # The key's lease, or 0 if it has none.
    changedMs @6 :UInt64;           # The Unix time of the change in milliseconds, by the leader's clock. 0 if unknown.
    changedBy @7 :Text;             # The user who made the put or deletion. Empty if there was no user, or the user is unknown.
    flags @8 :UInt64;               # The number that Consul's API stores with the value, or 0.
    session @9 :UInt64;             # The lease of the Consul session that holds the key as a lock, or 0 if no session holds it.
  }

  struct Delete {
    # A deletion of a range of keys.

    range @0 :Range0;               # Required. The keys to delete.
    conditional @1 :Bool;
    # If true, the deletion of a single key depends on `expected`. In JSON, it defaults to true if `expected` is present.
    expected @2 :UInt64;
    # The `modRevision` that the key must have, or the request fails with `revision_mismatch`. 0 requires that the key does
    # not exist. Ignored if `conditional` is false.
    partial @3 :Bool;               # If true and the range is too large for one revision, only its first keys are deleted.
  }

  struct Deleted {
    # The result of a deletion.

    revision @0 :UInt64;            # The revision after the deletion.
    deleted @1 :UInt64;             # The number of deleted keys.
    more @2 :Bool;                  # True if a partial deletion left further keys. Send a new request to delete them.
  }

  struct Watching {
    # The start of a watch of keys.

    handle @0 :Handle;              # Dropping the handle ends the watch.
    startRevision @1 :UInt64;       # The first revision that the watch reports.
    seen @2 :Position;              # Required. The position just before `startRevision`.
    watchId @3 :Text;               # Identifies the watch in `config/reportValidation`.
  }

  interface Watcher {
    # The events of a watch of keys. The member sends the next event when the previous one has been received, so a slow
    # watcher delays only itself.

    changes @0 (changes :List(Change), nextRevision :UInt64, epoch :UInt64, more :Bool) -> ();
    # Changes of keys in revision order. An event without changes only reports progress.
    # - changes: The changes.
    # - nextRevision: The `startRevision` with which to resume.
    # - epoch: The epoch of the newest revision that the watch has seen, including this event.
    # - more: True if the last revision of this event continues in the next event.

    ended @1 (error :Error) -> ();
    # The watch has ended. This is the last event.
    # - error: The cause. Its `revision` is where to resume or, with `compacted`, the oldest available revision.
  }

  struct Change {
    # A put or a deletion of one key.

    deleted @0 :Bool;               # True if the key was deleted.
    entry @1 :KeyValue;             # Required. The key after the change. `modRevision` is the revision of the change.
    previous @2 :KeyValue;          # The entry that was replaced, if it was requested. Absent if the key was created.
  }

  struct ChangeList {
    # One page of past changes.

    changes @0 :List(Change);       # The changes, newest first.
    more @1 :Bool;                  # True if there are older changes.
    revision @2 :UInt64;            # The newest revision at the time of the read.
  }

  struct WatchOptions {
    # The options of a watch of keys.

    previous @0 :Bool;              # If true, each change includes the entry that it replaced.
    noPuts @1 :Bool;                # If true, puts are left out.
    noDeletes @2 :Bool;             # If true, deletions are left out.
    progressMs @3 :UInt32;          # The interval of progress events in milliseconds while nothing changes. 0 requests none.
    furtherPrefixes @4 :List(Data);
    # Up to 31 more prefixes to watch, so that a transaction across them arrives as one revision. The range must be a prefix
    # too, and no prefix may contain another. A member that sends no `watchId` does not support this field.
  }

  struct Transaction {
    # Comparisons and two lists of steps, of which one runs. Each step sees the effects of the steps before it.

    compares @0 :List(Compare);     # The conditions. An empty list is true.
    then @1 :List(Step);            # The steps that run if all comparisons are true.
    otherwise @2 :List(Step);       # The steps that run if any comparison is false.
  }

  struct Compare {
    # A condition of a transaction. It compares exactly one property. The numbers of a missing key are 0.

    range @0 :Range0;
    # Required. The condition must be true for every key in this range. A range without keys counts as one missing key.
    relation @1 :Relation;          # How the actual property must relate to the given one. The default is `equal`.
    union {
      value @2 :Data;               # Compares the value. For a missing key, the condition is false with every relation.
      version @3 :UInt64;           # Compares the number of writes since the key was created.
      createRevision @4 :UInt64;    # Compares the revision at which the key was created.
      modRevision @5 :UInt64;       # Compares the revision of the key's last change.
      lease @6 :UInt64;             # Compares the key's lease.
      lockToken @7 :UInt64;
      # Compares the fencing token of the lock whose name is the key (`range.begin`). The token of a free lock is 0. If the
      # lock has several holders, the holder with this token is compared, or else the newest holder.
    }
  }

  enum Relation {
    # The operator of a comparison.

    equal @0;                       # The actual property equals the given one.
    notEqual @1;                    # The actual property differs from the given one.
    less @2;                        # The actual property is less than the given one.
    greater @3;                     # The actual property is greater than the given one.
  }

  struct Step {
    # One operation of a transaction. Set exactly one field.

    union {
      put @0 :StepPut;              # Writes a key.
      delete @1 :StepDelete;        # Deletes a range of keys.
      get @2 :Get;                  # Reads a range of keys.
      transaction @3 :Transaction;  # Runs a nested transaction.
    }
  }

  struct StepPut {
    # A write in a transaction.

    key @0 :Data;                   # Required. The key.
    value @1 :Data;                 # The value, which may be empty.
    lease @2 :UInt64;               # The key is deleted when this lease ends. 0 attaches no lease.
    keepValue @3 :Bool;             # If true, the key keeps its current value. The key must exist.
    keepLease @4 :Bool;             # If true, the key keeps its current lease. The key must exist.
    previous @5 :Bool;              # If true, the step returns the entry that it replaced.
    replaceFlags @6 :Bool;          # If true, the key's flags become `flags`. Otherwise the key keeps its flags.
    flags @7 :UInt64;               # The number that Consul's API stores with the value. A value other than 0 implies `replaceFlags`.
  }

  struct StepDelete {
    # A deletion in a transaction.

    range @0 :Range0;               # Required. The keys to delete.
    previous @1 :Bool;              # If true, the step returns the deleted entries.
  }

  struct Transacted {
    # The result of a transaction.

    revision @0 :UInt64;            # The revision after the transaction.
    succeeded @1 :Bool;             # True if `then` ran, and false if `otherwise` ran.
    steps @2 :List(StepDone);       # The result of each step that ran, in order.
  }

  struct StepDone {
    # The result of one step of a transaction.

    deleted @0 :UInt64;             # The number of keys that the step deleted.
    range @1 :Range;
    # The result of a get, or the entries that a put or delete with `previous` replaced. `more` is true if the remaining
    # entries did not fit in the response.
    transaction @2 :Transacted;     # The result of a nested transaction.
  }
}

interface Handle {
  # Represents a watch. Dropping the handle ends the watch.
}

# ---------------------------------------------------------------------------------------------------------------

interface Registry {
  # Service discovery: instances, their health, and watches. See docs/guides/services.md.

  register @0 (call :Call, service :Text, instance :Instance, registeredAt :UInt64, withoutLease :Bool, shared :Bool,
               sequence :UInt64) -> (outcome :Outcome(Done));
  # Registers a service instance.
  # - service: Required. The name of the service.
  # - instance: Required. The instance.
  # - registeredAt: The revision of an earlier registration that this process lost, for example because its lease expired.
  #   The request then fails with `instance_not_found` if another client has deregistered the instance since, and with
  #   `not_holder` if another client has registered it. 0 replaces any existing instance with the same ID.
  # - withoutLease: If true, the instance stays until it is deregistered. `instance.lease` must be 0.
  # - shared: If true, the lease joins the other workers that share this instance, provided that they have the same user,
  #   address and port. The instance stays until its last worker leaves.
  # - sequence: Orders the requests of the lease, so that a late copy fails with `cancelled`. 0 leaves the request unordered.
  #   See docs/internals/client-protocol.md.

  deregister @1 (call :Call, service :Text, id :Text, lease :UInt64, sequence :UInt64, reason :EndReason) -> (outcome :Outcome(Done));
  # Removes a service instance.
  # - service: Required. The name of the service.
  # - id: Required. The ID of the instance.
  # - lease: Removes the instance only if it is registered under this lease. 0 removes it regardless of its lease.
  #   A worker's lease removes only that worker from a shared instance.
  # - sequence: Orders the requests of the lease, so that a late copy fails with `cancelled`. 0 leaves the request unordered.
  #   See docs/internals/client-protocol.md.
  # - reason: Why the instance is removed. Omit it for an ordinary end.

  services @2 (call :Call, serializable :Bool, page :Page, search :Text) -> (outcome :Outcome(ServiceList));
  # Lists the services with their numbers of instances.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.
  # - search: Lists only the services whose name, or any of whose instances' tags or "address:port", contains this text in
  #   any case of ASCII letters.

  resolve @3 (call :Call, service :Text, filter :Filter, serializable :Bool, page :Page, routable :Bool)
      -> (outcome :Outcome(InstanceList));
  # Lists the instances of a service.
  # - service: Required. The name of the service.
  # - filter: Selects and sorts the instances.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.
  # - routable: If true, only instances that should receive traffic are listed.

  watch @4 (call :Call, service :Text, watcher :Watcher, clusterId :UInt64, linearizable :Bool, routable :Bool,
            clientName :Text) -> (outcome :Outcome(Watching));
  # Watches service instances. The watch reports the current instances, and then every change.
  # - service: The name of the service. Empty watches all services.
  # - watcher: Receives the events.
  # - clusterId: The watch fails with `history_changed` in any other cluster. 0 accepts any cluster.
  # - linearizable: If true, the first list contains every write that was acknowledged before the request. This needs a quorum.
  # - routable: If true, only instances that should receive traffic are listed, and any other instance appears as removed.
  #   It requires a service name.
  # - clientName: Identifies the client in `cluster/watchers`. The member keeps the first 256 bytes.

  setMaintenance @5 (call :Call, service :Text, id :Text, maintenance :Bool, reason :Text) -> (outcome :Outcome(Done));
  # Takes an instance out of rotation, or returns it to rotation. It does not matter which client registered the instance.
  # The instance need not be registered, and stays in maintenance when it registers again.
  # - service: Required. The name of the service.
  # - id: Required. The ID of the instance.
  # - maintenance: True starts maintenance, and false ends it. The maintenance of a Consul node continues, and
  #   `registry/resolve` shows it in `maintenances`.
  # - reason: Why the maintenance starts, for people.

  mark @6 (call :Call, service :Text, id :Text, health :Health, note :Text, lease :UInt64, sequence :UInt64)
      -> (outcome :Outcome(Done));
  # Sets the health of an instance. Health checkers call this method, and so do programs that report their own health.
  # - service: Required. The name of the service.
  # - id: Required. The ID of the instance.
  # - health: The new health. The default is `passing`.
  # - note: The reason for this health, for people.
  # - lease: Marks the instance only if it is registered under this lease. 0 accepts any lease.
  # - sequence: Orders the requests of the lease, so that a late copy fails with `cancelled`. 0 leaves the request unordered.
  #   See docs/internals/client-protocol.md.

  struct Instance {
    # An instance of a service.

    id @0 :Text;                    # Required. Identifies the instance within its service.
    address @1 :Text;               # Required. The host name or IP address, without a port.
    port @2 :UInt16;                # The main port.
    tags @3 :List(Text);            # Labels by which clients can filter.
    metadata @4 :List(Pair);        # Key-value pairs by which clients can filter.
    weight @5 :UInt32;              # The instance's relative share of traffic. In JSON, the default is 1.
    health @6 :Health;              # The health of the instance.
    maintenance @7 :Bool;           # True if the instance is out of rotation for maintenance.
    lease @8 :UInt64;               # The instance is removed when this lease ends. 0 only with `withoutLease`.
    modRevision @9 :UInt64;         # The revision of the instance's last change. Set by the cluster.
    sinceMs @10 :UInt64;
    # The Unix time in milliseconds at which the instance was registered under its lease. 0 if unknown. Set by the cluster.
    ports @11 :List(Port);          # Additional named ports.
    zone @12 :Text;                 # The location of the instance, such as an availability zone.
    version @13 :Text;              # The version of the instance's software.
    note @14 :Text;                 # The reason for the instance's health, for people.
    check @15 :Check;               # The health check. Absent, or of the kind `none`, if the instance has no check.
    healthSinceMs @16 :UInt64;
    # The Unix time in milliseconds since which the instance has had this health. 0 if unknown. Set by the cluster.
    removed @17 :Bool;
    # True if the instance has been critical for longer than its check allows. Such an instance is listed only with
    # `withRemoved`. Set by the cluster.
    strictHealth @18 :Bool;
    # If true, the instance receives no traffic while it is critical, even if no other instance is available.
    hasPassed @19 :Bool = true;     # False until the instance's health is first `passing` or `warning`. Set by the cluster.
    unchecked @20 :Bool;
    # True if the instance has a check but no lease, and no check daemon is running. Set by `registry/resolve`.
    workers @21 :UInt32;
    # The number of workers of a shared instance, whose `lease` is that of its oldest worker. 0 if the instance is not shared.
    # Set by the cluster.
    maintenances @22 :List(Maintenance);  # Every cause that keeps the instance in maintenance. Set by `registry/resolve`.
    checks @23 :List(NamedCheck);
    # The checks of an instance that was registered through Consul's API. Set by `registry/resolve` with a `filter.id`.
  }

  struct NamedCheck {
    # One of the checks that determine the health of an instance of Consul's API.

    id @0 :Text;                    # The ID of the check.
    name @1 :Text;                  # The name of the check.
    health @2 :Health;              # The status of the check.
    output @3 :Text;                # The output of the check. It can have several lines.
    ofNode @4 :Bool;                # True if the check applies to all instances of the node.
  }

  struct Maintenance {
    # One cause of an instance's maintenance.

    source @0 :MaintenanceSource;   # How the maintenance was started.
    reason @1 :Text;                # The reason that was given, for people.
  }

  enum MaintenanceSource {
    # How a maintenance was started.

    operator @0;                    # With `registry/setMaintenance`.
    registration @1;                # The instance was registered in maintenance.
    consulService @2;               # Through Consul's API, for this instance.
    consulNode @3;                  # Through Consul's API, for all instances of a node. Only that API can end it.
  }

  struct Port {
    # A named port of an instance.

    name @0 :Text;                  # Required. The name of the port.
    port @1 :UInt16;                # Required. The port number, from 1 to 65,535.
  }

  struct Check {
    # The definition of a health check. Members do not run checks, but store them for the programs that do.

    kind @0 :CheckKind;             # How the instance is checked.
    path @1 :Text;                  # The path that an `http` check requests.
    port @2 :Text;                  # The name of the port to check. Empty checks the instance's main port.
    intervalMs @3 :UInt64;
    # The time between checks in milliseconds. 0 selects the checker's default. With the kind `ttl`, the instance becomes
    # critical if it has not been marked for this long.
    timeoutMs @4 :UInt64;           # The timeout of one check in milliseconds. 0 selects the checker's default.
    failures @5 :UInt32;            # The consecutive failures that make the instance critical. 0 selects the checker's default.
    successes @6 :UInt32;           # The consecutive successes that make the instance pass. 0 selects the checker's default.
    removeAfterMs @7 :UInt64;       # The instance is removed after it has been critical for this many milliseconds. 0 never removes it.
  }

  enum CheckKind {
    # The kind of a health check.

    none @0;                        # The instance has no check.
    tcp @1;                         # The checker opens a TCP connection.
    http @2;                        # The checker sends an HTTP request.
    exec @3;                        # The registering process runs a command.
    ttl @4;                         # The instance reports its own health with `registry/mark`.
  }

  struct Pair {
    # One item of metadata.

    key @0 :Text;                   # Required. The name of the item.
    value @1 :Text;                 # The value of the item.
  }

  enum Health {
    # The health of an instance.

    passing @0;                     # The instance is healthy.
    warning @1;                     # The instance has a problem, but still receives traffic.
    critical @2;                    # The instance is failing.
  }

  struct Filter {
    # Selects instances. An instance must meet all conditions.

    tags @0 :List(Text);            # The instance must have all of these tags.
    metadata @1 :List(Pair);        # The instance must have all of these pairs.
    healthyOnly @2 :Bool;           # If true, only passing instances that are not in maintenance are listed.
    health @3 :List(Health);        # The instance must have one of these health states. Empty accepts any.
    zone @4 :Text;                  # The instance must be in this zone. Empty accepts any.
    version @5 :Text;               # The instance must have this version. Empty accepts any.
    withRemoved @6 :Bool;           # If true, instances that were removed for being critical are listed too.
    near @7 :Text;                  # A zone. Within each page, the instances nearest to this zone come first.
    id @8 :Text;                    # Looks up the instance with this ID. Empty accepts any.
  }

  struct ServiceList {
    # A list of services.

    services @0 :List(Service);     # The services in order of name.
    revision @1 :UInt64;            # The revision at which the list was read.
    page @2 :PageEnd;               # The cursor of the next page.
    changedRevision @3 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }

  struct Service {
    # A service with its numbers of instances.

    name @0 :Text;                  # The name of the service.
    instances @1 :UInt64;           # The number of instances.
    passing @2 :UInt64;             # The number of passing instances in rotation.
    warning @3 :UInt64;             # The number of instances in rotation with a warning.
    critical @4 :UInt64;            # The number of critical instances in rotation.
    maintenance @5 :UInt64;         # The number of instances in maintenance, regardless of their health.
  }

  struct InstanceList {
    # The instances of a service.

    instances @0 :List(Instance);   # The instances that match the filter.
    revision @1 :UInt64;            # The revision at which the list was read.
    page @2 :PageEnd;               # The cursor of the next page.
    routing @3 :Routing;            # Which instances of the service receive traffic.
    changedRevision @4 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }

  enum Routing {
    # Which instances of a service receive traffic, before any filter is applied.

    unknown @0;                     # The watch covers all services.
    healthy @1;                     # The instances in rotation whose health is `passing` or `warning` receive traffic.
    failingOpen @2;
    # No instance is healthy, so the critical instances that have passed before and have no `strictHealth` receive traffic.
    unavailable @3;                 # No instance receives traffic.
  }

  struct Watching {
    # The start of a watch of services.

    handle @0 :Handle;              # Dropping the handle ends the watch.
    clusterId @1 :UInt64;           # The ID of the cluster. Pass it when you open the watch again.
  }

  interface Watcher {
    # The events of a watch of services.

    changes @0 (changes :List(Change), revision :UInt64, complete :Bool, lost :List(Text), routing :Routing) -> ();
    # The newest state of each instance that changed. Intermediate states may be skipped.
    # - changes: The instances that were added, changed or removed.
    # - revision: The revision of this state.
    # - complete: True if, with this event, the client has received every instance as of `revision`.
    # - lost: If a single service is watched and has no instances, the IDs of the last instances whose leases expired.
    # - routing: Which instances receive traffic.

    ended @1 (error :Error) -> ();
    # The watch has ended. This is the last event.
    # - error: The cause.
  }

  struct Change {
    # The newest state of one instance.

    removed @0 :Bool;               # True if the client must remove the instance from its list.
    service @1 :Text;               # The name of the service.
    instance @2 :Instance;          # Required. The instance. For a removal, use only its `id`.
    unroutable @3 :Bool;            # True if the instance is removed from a routable watch although it is still registered.
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Locks {
  # Distributed locks, semaphores and leader elections. See docs/guides/locks.md.

  acquire @0 (call :Call, acquire :Acquire) -> (outcome :Outcome(Grant));
  # Acquires a lock. The request returns when the lock is granted, the request is rejected, or the wait times out. A repeated
  # request with the same lock and lease, on any member, refers to the same claim. Closing the connection does not cancel
  # the claim: call `locks/cancel`.
  # - acquire: Required. The lock request.

  cancel @1 (call :Call, lock :Text, lease :UInt64, attempt :UInt64, sequence :UInt64) -> (outcome :Outcome(Done));
  # Cancels a lock request. If the lock has already been granted, it is released and its minimum hold time is cleared. This
  # method is idempotent.
  # - lock: Required. The name of the lock.
  # - lease: Required. The lease of the request.
  # - attempt: The `attempt` of the request.
  # - sequence: The `sequence` of the request, which then creates no claim if it arrives later.

  release @2 (call :Call, lock :Text, token :UInt64, successor :Text, reason :EndReason) -> (outcome :Outcome(Done));
  # Releases a lock.
  # - lock: Required. The name of the lock.
  # - token: Required. The fencing token of the grant.
  # - successor: When the leader of an election releases, the waiting candidate with this owner or value is elected, if
  #   there is one.
  # - reason: Why the lock is released. Omit it for an ordinary end.

  show @3 (call :Call, lock :Text, page :Page) -> (outcome :Outcome(LockList));
  # Lists locks with their holders and waiters. The items of a page are holders and waiters. A lock whose items do not fit
  # continues on the next page under the same name.
  # - lock: The name of the lock. Empty lists all locks that have a holder or a waiter.

  check @4 (call :Call, lock :Text, token :UInt64) -> (outcome :Outcome(Checked));
  # Checks whether a token holds a lock. The result can be stale by the time you use it, so it does not prevent races.
  # - lock: Required. The name of the lock.
  # - token: Required. The fencing token.

  inspect @5 (call :Call, lock :Text, holdersOnly :Bool, past :Bool, cycles :Bool, seen :UInt64, waitMs :UInt64, page :Page,
              serializable :Bool) -> (outcome :Outcome(Report));
  # Lists locks with their past holders and deadlocks. It extends `locks/show`, and can wait for a change. Only the first
  # page contains `past` and `cycles`.
  # - lock: The name of the lock. Empty lists all locks that have a holder or a waiter.
  # - holdersOnly: If true, the queues are left out.
  # - past: If true, the past holders of the named lock are included.
  # - cycles: If true, deadlocks are included.
  # - seen: The `digest` of the previous response. The request waits while the report has this digest.
  # - waitMs: The longest wait for a different digest in milliseconds, limited to half of the request's timeout. 0 does not wait.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  proclaim @6 (call :Call, lock :Text, token :UInt64, value :Text, valueRevision :UInt64) -> (outcome :Outcome(Done));
  # Changes the value of an election's leader.
  # - lock: Required. The name of the election.
  # - token: Required. The leader's fencing token.
  # - value: The new value, at most 4 KiB.
  # - valueRevision: Repeats the proclamation of this revision, which a restore has undone. A newer value is kept, so the
  #   request is idempotent. 0 proclaims a new value.

  askToResign @7 (call :Call, lock :Text, token :UInt64, successor :Text) -> (outcome :Outcome(Done));
  # Asks the leader of an election to resign. The leader finds the request in its holder's `askedToResign`, and leads until
  # it releases the lock.
  # - lock: Required. The name of the election.
  # - token: The leader's fencing token. 0 asks any leader.
  # - successor: The owner or value of the candidate to elect when the leader releases the lock.

  unlock @8 (call :Call, lock :Text, token :UInt64, atOnce :Bool, by :Text, why :Text) -> (outcome :Outcome(Done));
  # Takes a lock away from its holders. This method is for operators. The holders' leases cannot be renewed afterward, and the
  # lock is free when those leases have expired.
  # - lock: Required. The name of the lock.
  # - token: The fencing token of one holder. 0 selects all holders.
  # - atOnce: If true, the lock is freed immediately, although a holder may still be working.
  # - by: A label for people that is recorded alongside the user's name.
  # - why: The reason, for people.

  downgrade @9 (call :Call, lock :Text, lease :UInt64, token :UInt64) -> (outcome :Outcome(Grant));
  # Turns an exclusive hold into a shared hold. The change is atomic and returns a new token. This method is idempotent.
  # - lock: Required. The name of the lock.
  # - lease: Required. The lease that holds the lock.
  # - token: Required. The fencing token of the exclusive hold.

  enqueue @10 (call :Call, acquire :Acquire) -> (outcome :Outcome(Grant));
  # Requests a lock without waiting for it. The request returns as soon as the claim is granted or queued, and otherwise
  # behaves as `locks/acquire`. The token is 0 if the claim waits. A claims watch of `streams/watch` reports its outcome.
  # - acquire: Required. The lock request. Set `queue` to join the queue of a busy lock.

  heldKeys @11 (call :Call, prefix :Data, serializable :Bool, page :Page) -> (outcome :Outcome(HeldKeyList));
  # Lists the locks of Consul's API, which are keys that a session holds. Omits the keys that the caller may not read.
  # - prefix: Lists only the keys that start with this prefix. Empty lists all.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  runs @12 (call :Call, prefix :Text, page :Page) -> (outcome :Outcome(RunList));
  # Lists the recorded runs of requests with `once`.
  # - prefix: Lists only the runs of locks whose names start with this prefix. Empty lists all.

  forgetRuns @13 (call :Call, prefix :Text, olderThanMs :UInt64) -> (outcome :Outcome(Forgotten));
  # Removes the records of runs. A forgotten run can be granted again.
  # - prefix: Forgets the runs of locks whose names start with this prefix. Empty selects all locks.
  # - olderThanMs: Forgets only runs that were granted at least this many milliseconds ago.

  startRun @14 (call :Call, lock :Text, token :UInt64) -> (outcome :Outcome(Done));
  # Records the run of a holder that set `deferRun`. The request fails with `lock_held` if another holder has started the
  # run. This method is idempotent.
  # - lock: Required. The `lock` of the lock request.
  # - token: Required. The fencing token of the grant.

  struct RunList {
    # A list of runs.
    runs @0 :List(Run);             # The runs in order of lock, and then of name.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct Run {
    # The record that a run was granted.
    lock @0 :Text;                  # The name of the lock.
    once @1 :Text;                  # The name of the run.
    owner @2 :Text;                 # The label of the holder that was granted the run.
    ageMs @3 :UInt64;               # The time since the grant in milliseconds.
    remainingMs @4 :UInt64;         # The time in milliseconds until the record expires.
  }

  struct Forgotten {
    # The result of forgetting runs.
    revision @0 :UInt64;            # The revision after the request.
    forgotten @1 :UInt64;           # The number of removed records.
    more @2 :Bool;                  # True if further runs match. Send a new request to forget them.
  }

  struct HeldKeyList {
    # The locks of Consul's API.

    keys @0 :List(HeldKey);         # The keys in order of session, and then of key.
    revision @1 :UInt64;            # The revision at which the list was read.
    page @2 :PageEnd;               # The cursor of the next page.
  }

  struct HeldKey {
    # A key that a session of Consul's API holds.

    key @0 :Data;                   # The key.
    session @1 :UInt64;             # The ID of the session's lease.
    sessionName @2 :Text;           # The name of the session.
    node @3 :Text;                  # The node of the session.
    lockIndex @4 :UInt64;           # How often the key has been acquired.
    changedMs @5 :UInt64;           # The Unix time in milliseconds of the key's last change, which is normally its acquisition.
  }

  struct Acquire {
    # A request for a lock.

    lock @0 :Text;                  # Required. The name of the lock.
    lease @1 :UInt64;               # Required. The lease under which the lock is held. Use a separate lease for each holder.
    mode @2 :Mode;                  # How the lock is held. The default is `exclusive`.
    owner @3 :Text;                 # A label that identifies the holder for people.
    queue @4 :Bool;                 # If true, the request waits for a busy lock. If false, it fails with `lock_held`.
    bounded @5 :Bool;               # If true, `waitMs` limits the wait. In JSON, it defaults to true if `waitMs` is present.
    waitMs @6 :UInt64;
    # The longest wait in the queue in milliseconds, after which the request fails with `wait_timed_out`. Ignored if
    # `bounded` is false.
    attempt @7 :UInt64;
    # The client's number for this request, which a retry and `locks/cancel` repeat. Its high 32 bits are the claim group.
    # See docs/internals/client-protocol.md.
    also @8 :List(Text);            # Further locks. All locks are granted together, under one token.
    permits @9 :UInt32;             # With the mode `permit`, the number of holders that the semaphore allows.
    delayMs @10 :UInt64;
    # The lock delay. If the lease ends while it holds the lock, its place stays empty for this many milliseconds.
    once @11 :Text;                 # The name of a run, which is granted only once in 30 days, or in `keepMs`.
    value @12 :Text;                # With the mode `candidate`, the value that observers of the election receive.
    around @13 :List(UInt64);
    # The leases whose locks the program does not release before this claim ends. Used to detect deadlocks.
    inside @14 :List(UInt64);       # The leases of the holds in which this request is nested. See docs/guides/locks.md.
    atLeastMs @15 :UInt64;          # The minimum hold time in milliseconds, counted from the grant. 0 sets none.
    actualMode @16 :Mode;           # With the mode `withMinimumHold`, the mode in which the lock is held.
    sequence @17 :UInt64;
    # Orders the requests of the lease, which then serves one claim at a time. A higher number cancels the lease's older
    # claims, and a late copy creates no claim. 0 leaves the request unordered.
    keepMs @18 :UInt64;
    # How long the record of the run `once` is kept in milliseconds, from 1 second to 30 days. 0 selects 30 days.
    deferRun @19 :Bool;
    # If true, a grant after a wait does not record the run `once`, so a waiter that has died leaves the run to others. The
    # holder must call `locks/startRun` before its work, unless the grant has `runStarted`.
    atMostMs @20 :UInt64;
    # The maximum hold time in milliseconds, counted from the grant. The lease cannot be renewed afterward, and the lock is free
    # when the lease has expired. 0 sets none.
  }

  enum Mode {
    # How a lock is held.

    exclusive @0;                   # The lock has one holder.
    shared @1;                      # The lock has any number of readers, and no exclusive holder.
    permit @2;                      # The lock is a semaphore with up to `permits` holders.
    candidate @3;                   # The lock is an election, and its holder is the leader.
    exclusiveOnTerms @4;
    # The same as `exclusive`, for a request with `also`, `delayMs` or `once`. Only the clients of 0.8.0 and earlier send it.
    withMinimumHold @5;             # Likewise, for a request with `atLeastMs`. The real mode is in `actualMode`.
  }

  struct Grant {
    # A granted lock. In a response to `locks/enqueue`, the token 0 means that the claim waits as of the revision.

    token @0 :UInt64;               # The fencing token. A later grant of the lock has a higher token.
    revision @1 :UInt64;            # A revision at which the lock is held.
    outerLease @2 :UInt64;          # If not 0, the request is a nested reader that uses this lease's hold and must not release it.
    runStarted @3 :Bool;            # True if the request has `deferRun`, and its run is already recorded for this holder.
  }

  struct LockList {
    # A list of locks.

    locks @0 :List(Lock);           # The locks in order of name.
    revision @1 :UInt64;            # The revision at which the list was read.
    page @2 :PageEnd;               # The cursor of the next page.
    changedRevision @3 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }

  struct Lock {
    # The state of a lock.

    lock @0 :Text;                  # The name of the lock.
    holders @1 :List(Holder);       # The current holders.
    queue @2 :List(Waiter);         # The waiters in queue order.
    permits @3 :UInt32;             # For a semaphore, the smallest number of permits that a holder requested. Otherwise 0.
    delayMs @4 :UInt64;             # The remaining lock delay in milliseconds after a holder was lost.
    atLeastMs @5 :UInt64;           # The remaining minimum hold time of a former holder in milliseconds.
    atLeastOwner @6 :Text;          # The owner of that former holder.
  }

  struct Holder {
    # A holder of a lock.

    token @0 :UInt64;               # The fencing token.
    lease @1 :UInt64;               # The lease under which the lock is held.
    mode @2 :Mode;                  # How the lock is held.
    owner @3 :Text;                 # The holder's label.
    heldMs @4 :UInt64;              # The time since the grant in milliseconds.
    value @5 :Text;                 # The value of an election's leader.
    askedToResign @6 :Bool;         # True if a client has asked this leader to resign.
    successor @7 :Text;             # The successor that the request to resign named.
    unlockedBy @8 :Text;            # Who called `locks/unlock` for this holder, or "the maximum hold time". Otherwise empty.
    unlockedWhy @9 :Text;           # The reason that was given to `locks/unlock`.
    atLeastMs @10 :UInt64;          # The remaining minimum hold time in milliseconds.
    valueRevision @11 :UInt64;      # The revision of a leader's last proclamation. 0 if it has made none.
  }

  struct Waiter {
    # A request in the queue of a lock.

    position @0 :UInt64;            # The position in the queue. 1 is the next waiter.
    lease @1 :UInt64;               # The lease of the request.
    mode @2 :Mode;                  # The requested mode.
    owner @3 :Text;                 # The waiter's label.
    waitingMs @4 :UInt64;           # The time spent in the queue in milliseconds.
    value @5 :Text;                 # The value of a candidate in an election.
  }

  struct Checked {
    # The result of a check of a fencing token.

    holds @0 :Bool;                 # True if the token holds the lock.
    revision @1 :UInt64;            # The revision at which the token was checked.
  }

  struct Report {
    # A list of locks with their past holders and deadlocks.

    locks @0 :List(Lock);           # The locks in order of name.
    revision @1 :UInt64;            # The revision at which the report was read.
    past @2 :List(PastHolder);      # The past holders, newest first.
    cycles @3 :List(Cycle);         # The deadlocks.
    digest @4 :UInt64;              # A hash of this page, except for the revision and the durations. Pass it as `seen`.
    page @5 :PageEnd;               # The cursor of the next page.
    changedRevision @6 :UInt64;     # The revision at which the result last changed, or a later one. Pass it as `call.wait.after`.
  }

  struct PastHolder {
    # A former holder of a lock.

    token @0 :UInt64;               # The fencing token.
    mode @1 :Mode;                  # How the lock was held.
    owner @2 :Text;                 # The holder's label.
    waitedMs @3 :UInt64;            # The time spent in the queue in milliseconds.
    heldMs @4 :UInt64;              # The time for which the lock was held in milliseconds.
    endedMs @5 :UInt64;             # The Unix time in milliseconds at which the hold ended.
    ending @6 :Ending;              # How the hold ended.
    unlockedBy @7 :Text;            # Who called `locks/unlock` for this holder, or "the maximum hold time". Otherwise empty.
    unlockedWhy @8 :Text;           # The reason that was given to `locks/unlock`.
    once @9 :Text;                  # The name of the run, if the request had `once`.
    reason @10 :EndReason;          # The reason that the holder gave. Absent if it gave none.
  }

  enum Ending {
    # How a hold ended.

    released @0;                    # The holder released the lock.
    lost @1;                        # The holder's lease ended, or the holder gave up the lock with the reason `lostContact`.
    freed @2;                       # An operator called `locks/unlock` with `atOnce`.
  }

  struct Cycle {
    # A deadlock.

    waits @0 :List(Blocked);        # Each of these programs waits for the next, and the last waits for the first.
  }

  struct Blocked {
    # One wait in a deadlock.

    lock @0 :Text;                  # The lock for which the program waits.
    lease @1 :UInt64;               # The lease of the waiting request.
    owner @2 :Text;                 # The owner of the waiting request.
    blocker @3 :Text;               # The owner of the holder or earlier waiter that blocks the request.
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Cluster {
  # The status of the cluster, membership changes and backups. See docs/operating/deploying.md.

  self @0 () -> (member :MemberStatus);
  # Returns the status of this member. It needs no quorum.
  # - member: Required. The status of the member that served the request.

  status @1 (call :Call) -> (status :Status);
  # Returns the status of all members. This member queries the others for at most half of the timeout. In Cap'n Proto, a
  # caller without permission gets an exception whose text starts with the error's name, such as "permission_denied: ".
  # - status: Required. The status of the cluster.

  whoAmI @2 () -> (address :Text);
  # Returns the client's address as this member sees it.
  # - address: The address as "host:port".

  revision @3 (call :Call) -> (outcome :Outcome(Done));
  # Returns the newest revision and its epoch. The read is linearizable. A watch of future changes starts after this revision.

  members @4 (call :Call, serializable :Bool) -> (outcome :Outcome(MemberList));
  # Lists the members. By default, the read is linearizable and includes each member's progress as the leader knows it.
  # - serializable: If true, this member returns the membership that it knows. A joining member may request it from any member.

  addMember @5 (call :Call, name :Text, peerAddress :Text, voter :Bool) -> (outcome :Outcome(Changed));
  # Adds a member as a learner. Promote the learner when it has caught up. Only one membership change runs at a time, and
  # each request returns when its change is committed.
  # - name: Required. The name of the new member.
  # - peerAddress: Required. The "host:port" at which the other members reach the new member.
  # - voter: If true, the leader promotes the member once it has caught up.

  promote @6 (call :Call, name :Text) -> (outcome :Outcome(Changed));
  # Makes a learner a voter.
  # - name: Required. The name of the learner.

  remove @7 (call :Call, name :Text) -> (outcome :Outcome(Changed));
  # Removes a member.
  # - name: Required. The name of the member.

  replace @8 (call :Call, name :Text, newName :Text) -> (outcome :Outcome(Changed));
  # Replaces a member with a learner in one step. The learner must have caught up, and takes over the member's part as a
  # voter or a learner.
  # - name: Required. The name of the member to remove.
  # - newName: Required. The name of the learner.

  transferLeadership @9 (call :Call, name :Text) -> (outcome :Outcome(Transferred));
  # Makes another member the leader. The request returns when that member leads.
  # - name: Required. The name of the new leader.

  endpoints @10 (known :List(Text)) -> (endpoints :List(Text));
  # Returns the addresses at which clients reach the members. This member gets the list from its leader. The request waits
  # until the list is known and differs from `known`, so a client that repeats the request with the last response is
  # notified of every change, at no cost in between.
  # - known: The list from the previous response. Empty for the first request.
  # - endpoints: The addresses as "host:port".

  backup @11 (call :Call, serializable :Bool) -> (outcome :Outcome(Backup));
  # Returns the state of this member as a backup file. A new cluster can be bootstrapped from the file. See
  # docs/internals/formats/backup.md. In Cap'n Proto, the member keeps the file until the capability is dropped.
  # - serializable: If true, the member saves its own state without contacting a quorum. The backup may be stale.

  usage @12 (call :Call, prefix :Data, limit :UInt32) -> (outcome :Outcome(Usage));
  # Reports the largest users of this member's memory. It needs no quorum.
  # - prefix: Counts only names that start with this prefix.
  # - limit: The length of each list. 0 selects 10.

  resize @13 (call :Call, size :UInt32) -> (outcome :Outcome(Changed));
  # Sets the desired size of a cluster with automatic membership. The request returns when the size is committed and the
  # surplus members are removed, but does not wait for new members. It is idempotent.
  # - size: Required. The number of members, from 1 to 7.

  clients @14 (call :Call, user :Text, limit :UInt32) -> (outcome :Outcome(Clients));
  # Reports which clients use the cluster. This member queries the others, and needs no quorum. A caller without the
  # permission to read the cluster sees only its own user.
  # - user: Reports only this user. Empty reports all clients.
  # - limit: The length of each list, at most 500. 0 selects 20.

  setQuota @15 (call :Call, name :Text, scopes :List(Scope), bytes :UInt64, warn :Bool) -> (outcome :Outcome(Done));
  # Creates or replaces a memory quota. See docs/operating/monitoring.md#sharing-a-cluster.
  # - name: Required. The name of the quota.
  # - scopes: Required. The names that are charged to the quota, at most 16 ranges. Scopes must not overlap.
  # - bytes: Required. The memory that these names may use.
  # - warn: If true, the quota only causes a warning, and rejects nothing.

  removeQuota @16 (call :Call, name :Text) -> (outcome :Outcome(Done));
  # Removes a memory quota. The request fails with `key_not_found` if the quota does not exist.
  # - name: Required. The name of the quota.

  quotas @17 (call :Call, serializable :Bool, page :Page) -> (outcome :Outcome(QuotaList));
  # Lists the memory quotas with their use. A caller without the permission to read the cluster sees only the quotas in whose
  # scopes it has a permission.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  compareHistory @18 (call :Call, seen :Position) -> (outcome :Outcome(HistoryComparison));
  # Reports whether the cluster has lost data that a client has seen. The read is linearizable. A client that finds its keys
  # missing can thus distinguish a cluster that started again without its data from a deletion and from a restore.
  # - seen: Required. The position at which the client last saw its keys.

  watchers @19 (call :Call, keys :List(Config.Range0), service :Text, revision :UInt64, problemsOnly :Bool, page :Page)
      -> (outcome :Outcome(Watchers));
  # Lists the open watches and blocking reads of keys or of a service. This member queries the others, and needs no quorum.
  # Without the permission to read the cluster, the watchers of other users are only counted.
  # - keys: Selects the watchers of any readable key in these ranges, at most 1,000. Set either `keys` or `service`.
  # - service: Selects the watchers of this service.
  # - revision: The revision of a write whose delivery is checked. If it is not 0, the console's watches are left out.
  # - problemsOnly: If true, a watcher is listed only if it rejects its settings or is behind `revision`. The counts include all.

  struct Watchers {
    # The clients that watch some keys or a service. The counts cover all pages.
    watchers @0 :List(Watcher);     # The watchers in order of member, and then of age.
    total @1 :UInt64;               # The number of watchers.
    named @2 :UInt64;               # The number of watchers with a name. The others cannot report a rejection.
    behind @3 :UInt64;              # The number of watchers that have not been sent `revision`, or still reject an earlier one.
    rejecting @4 :UInt64;           # The number of watchers that reject their settings, at `revision` or later.
    hidden @5 :UInt64;              # The number of watchers that the caller may not see.
    missing @6 :List(Text);         # The members whose watchers are missing, because they did not respond or are too old.
    page @7 :PageEnd;               # The end of the page.
  }

  struct Watcher {
    # An open watch or blocking read.
    member @0 :Text;                # The name of the member that serves the watch.
    user @1 :Text;                  # The name of the user. Empty for a client without a user.
    address @2 :Text;               # The client's address as "host:port".
    name @3 :Text;                  # The name that the client has sent, or empty.
    protocol @4 :Text;              # `capnp`, `http`, `etcd` or `consul`.
    ranges @5 :List(Config.Range0); # The watched ranges of keys or of service names that match the request.
    deliveredRevision @6 :UInt64;   # The revision up to which the member has sent every change.
    rejectedRevision @7 :UInt64;    # The revision whose settings the client rejects, or 0.
    number @8 :UInt64;              # Distinguishes the watches of one member.
  }

  struct HistoryComparison {
    # The relation between the cluster's history and a client's position.
    lost @0 :Bool;
    # True if the history does not contain the position and did not begin with a restore. False if that cannot be decided.
    restored @1 :Bool;              # True if the history began with the restore of a backup.
  }

  struct Scope {
    # A range of names.
    kind @0 :Auth.Kind;             # The kind of names: `keys`, `services` or `locks`. The default is `keys`.
    begin @1 :Data;                 # The first name of the range.
    end @2 :Data;                   # The first name after the range. Empty extends the range to the last name.
  }

  struct Quota {
    # A memory quota.
    name @0 :Text;                  # The name of the quota.
    scopes @1 :List(Scope);         # The names that are charged to the quota.
    bytes @2 :UInt64;               # The memory that these names may use.
    warn @3 :Bool;                  # True if the quota only causes a warning.
    usedBytes @4 :UInt64;           # The estimated memory that these names use.
  }

  struct QuotaList {
    # A list of memory quotas.
    quotas @0 :List(Quota);         # The quotas in order of name.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct Clients {
    # The use of the cluster by its clients. Rates are averages of the last 5 to 10 seconds.
    accounts @0 :List(ClientUse);   # One row for each user, and for each address without a user. The highest load comes first.
    addresses @1 :List(ClientUse);  # One row for each pair of user and address. The highest load comes first.
    prefixes @2 :List(PrefixUse);   # The prefixes with the most requests, estimated from samples. The busiest comes first.
    tokens @3 :List(TokenUse);      # The tokens that clients have used. Ended tokens come first, and then those that expire first.
    missing @4 :List(Text);         # The members whose clients are missing, because they did not respond or are too old.
  }

  struct ClientUse {
    # The resources that a user or an address uses on all members.
    user @0 :Text;                  # The name of the user, or "(removed users)". Empty for clients without a user.
    address @1 :Text;               # The client's IP address, "dns", "(other)" or "(unknown)". Empty for a user's account.
    load @2 :UInt32;                # The largest share of any one resource of a member, in millionths.
    resource @3 :Text;
    # The resource with that share: "requests", "time", "bytes", "connections", "watches", "leases" or "logins". While
    # stored data fills the memory, an extra account with an address such as "(keys)" has the resource "memory".
    requestsPerMinute @4 :UInt64;   # The rate of requests.
    rejectedPerMinute @5 :UInt64;   # The rate of requests that a quota or an overload rejected.
    failedLoginsPerMinute @6 :UInt64;  # The rate of logins with a wrong password.
    receivedPerSecond @7 :UInt64;   # The bytes per second that the members received from the client.
    sentPerSecond @8 :UInt64;       # The bytes per second that the members sent to the client.
    loopMicrosPerSecond @9 :UInt64; # The microseconds per second that the members' event loops worked for the client.
    connections @10 :UInt64;        # The number of open connections.
    watches @11 :UInt64;            # The number of open watches.
    leases @12 :UInt64;             # The number of leases. For an address, only those granted since the members started.
    logins @13 :UInt64;             # The number of logins that have not expired. Only a user's account has it.
  }

  struct PrefixUse {
    # The requests of one account for one prefix.
    kind @0 :Auth.Kind;             # The kind of names.
    prefix @1 :Data;                # The first two levels of the names, or a complete name without a slash.
    user @2 :Text;                  # The user of the account. Empty for an account without a user.
    address @3 :Text;               # The address of an account without a user.
    requestsPerMinute @4 :UInt64;   # The rate of requests.
  }

  struct TokenUse {
    # The use of a token from one address.
    id @0 :Text;                    # The ID of the token.
    user @1 :Text;                  # The user whom the token authenticates.
    address @2 :Text;               # The client's IP address.
    lastUsedMs @3 :UInt64;          # The Unix time in milliseconds of the last request. A token with open watches is in use now.
    expiresMs @4 :UInt64;           # The Unix time in milliseconds at which the token expires. 0 for a login and an ended token.
    ended @5 :Bool;
    # True if the token has ended, and the client still has watches or renews leases. The client loses them when it reconnects.
    expiring @6 :Bool;              # True if the token is in use and expires soon.
  }

  struct Usage {
    # The memory use of a member, by kind of data.

    keys @0 :UsageList;             # Required. The memory use of keys.
    services @1 :UsageList;         # Required. The memory use of service instances.
    locks @2 :UsageList;            # Required. The memory use of locks.
    leases @3 :UsageList;           # Required. The memory use of leases.
    runs @4 :UsageList;             # The memory use of the records of runs.
  }

  struct UsageList {
    # The memory use of one kind of data.

    count @0 :UInt64;               # The number of keys, instances, holders and waiters, leases, or runs.
    bytes @1 :UInt64;               # The estimated memory in bytes.
    largest @2 :List(UsageGroup);   # The largest groups, largest first. Groups may contain each other.
  }

  struct UsageGroup {
    # A group of items that share a name or a prefix.

    name @0 :Data;
    # A prefix or a complete name. For leases, it is the user who granted them, and empty if no user did.
    isPrefix @1 :Bool;              # True if `name` is a prefix.
    count @2 :UInt64;               # The number of items in the group.
    bytes @3 :UInt64;               # The estimated memory in bytes.
  }

  struct MemberList {
    # The membership of the cluster.

    clusterId @0 :UInt64;           # The ID of the cluster.
    leader @1 :Text;                # The name of the leader, or empty if no leader is known.
    changing @2 :Bool;              # True while a change of voters is in progress.
    lastIndex @3 :UInt64;           # The index of the last log entry on the member that produced the list.
    members @4 :List(Member);       # The members in order of name.
    founders @5 :List(Founder);
    # The initial members in order of name, or empty if this member does not know them. The cluster's ID is derived from
    # them and the cluster token, so a joining member can verify its token without sending it.
    desiredSize @6 :UInt16;         # The desired number of members with automatic membership, or else 0.
  }

  struct Founder {
    # An initial member of the cluster.

    name @0 :Text;                  # The name of the member.
    peerAddress @1 :Text;           # The member's peer address when the cluster was bootstrapped.
  }

  struct Member {
    # A member of the cluster.

    id @0 :UInt64;                  # The ID of the member.
    name @1 :Text;                  # The name of the member.
    peerAddress @2 :Text;           # The address at which the other members reach this member.
    endpoint @3 :Text;              # The address at which clients reach this member. Empty if not known yet.
    part @4 :Part;                  # Whether the member votes.
    matchIndex @5 :UInt64;          # The index up to which the member has stored the leader's log, as the leader knows. 0 if unknown.
    dataId @6 :Text;                # The ID of the member's data directory. Empty if the member has not been seen yet.
    isToVote @7 :Bool;              # True if the member was added as a voter, so that the leader promotes it.
  }

  enum Part {
    # Whether a member votes.

    voter @0;                       # The member votes.
    learner @1;                     # The member replicates the log but does not vote.
    joining @2;                     # The member is becoming a voter in a change that is in progress.
    leaving @3;                     # The member still votes until the change that is in progress completes.
  }

  struct Backup {
    # A backup file.

    file @0 :File;                  # Reads the file.
    size @1 :UInt64;                # The size of the file in bytes.
    revision @2 :UInt64;            # The revision of the saved state.
    digest @3 :Text;                # The digest of the file except for its last line, which also contains this digest.
    made @4 :UInt64;                # The Unix time in seconds at which the backup was created.
  }

  interface File {
    # A file on a member.

    read @0 (offset :UInt64, size :UInt32) -> (bytes :Data);
    # Reads a part of the file.
    # - offset: The position of the first byte.
    # - size: The number of bytes to read.
    # - bytes: The bytes. There are fewer than `size` only at the end of the file.
  }

  struct Changed {
    # The result of a membership change.

    id @0 :UInt64;                  # The ID of the member that was added, promoted or removed, or that took over.
    part @1 :Part;                  # The new part of that member. It has no meaning after a removal.
    index @2 :UInt64;               # The log index of the change.
  }

  struct Transferred {
    # The result of a leadership transfer.

    leader @0 :Text;                # The name of the new leader.
    term @1 :UInt64;                # The Raft term of the new leader.
  }

  struct Status {
    # The status of all members.

    clusterId @0 :UInt64;           # The ID of the cluster.
    leader @1 :Text;                # The name of the leader, or empty if no leader is known.
    members @2 :List(MemberStatus); # The status of each member.
    quorum @3 :Quorum;              # Whether the cluster has a quorum.
    failureTolerance @4 :UInt16;    # With a quorum, how many more voters can fail without a loss of the quorum.
  }

  enum Quorum {
    # Whether a cluster has a quorum.

    unknown @0;                     # The responding member is older than 0.5.0.
    present @1;                     # The cluster has a leader, and a majority of the voters responds.
    lost @2;                        # The cluster has no leader, or too few voters respond.
  }

  struct MemberStatus {
    # The status of one member.

    id @0 :UInt64;                  # The ID of the member.
    name @1 :Text;                  # The name of the member.
    endpoint @2 :Text;              # The address at which clients reach the member.
    role @3 :Role;                  # The member's role in Raft.
    term @4 :UInt64;                # The member's Raft term.
    commitIndex @5 :UInt64;         # The highest log index that the member knows to be committed.
    appliedIndex @6 :UInt64;        # The highest log index that the member has applied.
    healthy @7 :Bool;               # True if the member responded. `conditions` shows whether it works correctly.
    leader @8 :Text;                # The name of the member's leader, or empty if it knows no leader.
    clusterId @9 :UInt64;           # The ID of the cluster.
    conditions @10 :List(Condition);
    # The problems that make the member unhealthy, most severe first. Older versions leave the list empty.
    others @11 :List(OtherMember);  # The other members, as this member sees them.
    storage @12 :Storage;           # The member's disk use.
    historyFirstRevision @13 :UInt64;  # The oldest revision from which a watch can start.
    historyLimits @14 :HistoryLimits;  # The limits on key history that this member applies when it leads.
    maxMessageBytes @15 :UInt64;    # The member closes a connection that sends a larger message. 0 means 4 MiB.
    lastTerm @16 :UInt64;           # The term of the member's newest log entry, committed or not. 0 for older versions.
    lastIndex @17 :UInt64;          # The index of the member's newest log entry, committed or not. 0 for older versions.
    voters @18 :List(UInt64);       # The IDs of the voters according to the member's log, including joining and leaving voters.
    leaderEndpoint @19 :Text;       # The address at which clients reach the leader. Empty if unknown.
    authMode @20 :Auth.Mode;        # Whether authentication is enabled.
    checksMembers @21 :Bool;        # True if the peer port accepts only connections that authenticate as a member.
    wouldRefuse @22 :List(Text);
    # In the authentication mode `warn`, the recent clients that would have been rejected, with the reasons.
    memory @23 :Memory;             # The member's memory use. Absent for older versions.
    warnings @24 :List(Condition);
    # Problems that do not make the member unhealthy. `cluster/status` lists them under `conditions` instead.
    sharedCa @25 :Text;             # Why the peer port trusts certificates of the client port. Empty if it does not.
    version @26 :Text;              # The member's version of Holdfast. Older versions leave it empty.
    featureLevel @27 :UInt16;       # The feature level that is enabled in the cluster, as this member has applied it.
    maxFeatureLevel @28 :UInt16;    # The highest feature level that this member supports.
  }

  struct Memory {
    # The memory use of a member. See docs/reference/limits.md.

    limit @0 :UInt64;               # The member's `--max-memory` in bytes. 0 means no limit.
    quota @1 :UInt64;               # The bytes that the state may use on every member. 0 means no limit.
    state @2 :UInt64;               # The bytes that the state uses.
    watches @3 :UInt64;             # The bytes that the member's watches use.
    watchBudget @4 :UInt64;         # The bytes that its watches may use. 0 without a limit, and for older versions.
  }

  struct Condition {
    # A problem of a member.

    name @0 :Text;                  # The name for scripts. Newer versions may add names.
                                    # See docs/operating/monitoring.md.
    reason @1 :Text;                # An explanation for people.
  }

  struct Storage {
    # The disk use of a member.

    log @0 :UInt64;                 # The size of the Raft log in bytes.
    history @1 :UInt64;             # The size of the key history in bytes.
    state @2 :UInt64;               # The size of the current state in bytes.
    unused @3 :UInt64;              # The free space inside the files in bytes.
  }

  struct HistoryLimits {
    # The limits on key history.

    ageMs @0 :UInt64;               # How long history is kept in milliseconds. 0 means no limit.
    bytes @1 :UInt64;               # The largest size of the history in bytes. 0 means no limit.
  }

  struct OtherMember {
    # Another member, as the reporting member sees it.

    id @0 :UInt64;                  # The ID of the other member.
    reached @1 :Bool;               # True if the reporting member can send to the other member.
    matchIndex @2 :UInt64;
    # The index up to which the other member has stored the log. Only a leader reports it. 0 if unknown.
  }

  enum Role {
    # The role of a member in Raft.

    follower @0;                    # The member follows a leader, or waits for one.
    preCandidate @1;                # The member is checking whether it could win an election.
    candidate @2;                   # The member is requesting votes.
    leader @3;                      # The member is the leader.
    unknown @4;                     # The member did not respond.
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Auth {
  # Authentication, users, roles and permissions. See docs/operating/users-and-audit.md.

  logIn @0 (call :Call, user :Text, password :Text, reuse :Bool, serializable :Bool) -> (outcome :Outcome(Token));
  # Logs in with a password or a JWT. The token expires 5 minutes after its last use, or earlier with the JWT.
  # - user: Required. The name of the user.
  # - password: Required. The user's password, or a JWT for one of the user's subjects.
  # - reuse: If true, the member may return a token that this host has already received for the same password.
  # - serializable: If true, the member checks the password against its own state, so the login needs no quorum. The token
  #   is valid only on this member, and only for `cluster/status` and a serializable `cluster/backup`. Members before
  #   version 0.6.0 do not support this field.

  logOut @1 (call :Call) -> (outcome :Outcome(Done));
  # Revokes the token of this request.

  issueToken @2 (call :Call, user :Text, ttlMs :UInt64) -> (outcome :Outcome(Token));
  # Issues a token with a fixed lifetime. Using the token does not extend it.
  # - user: Required. The user whom the token authenticates.
  # - ttlMs: Required. The lifetime in milliseconds.

  change @3 (call :Call, action :Action, name :Text, items :List(Text), rights :List(Right), password :Text)
      -> (outcome :Outcome(Done));
  # Changes a user, a role or the authentication mode.
  # - action: The change to make. The default is `addUser`.
  # - name: The name of the user or role. Only `enable`, `warn` and `disable` need no name.
  # - items: The roles or the names that the action adds or removes. A subject's name is `jwt:ISSUER:SUBJECT`.
  # - rights: The permissions that the action grants, sets or revokes.
  # - password: The password for `addUser` and `setPassword`. Empty sets no password.

  show @4 (call :Call, subject :Subject, name :Text, page :Page, serializable :Bool) -> (outcome :Outcome(View));
  # Returns users and roles.
  # - subject: Selects the users or roles. The default is `caller`.
  # - name: The name of the user or role, with the subject `user` or `role`.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  check @5 (call :Call, user :Text, right :Right) -> (outcome :Outcome(Verdict));
  # Checks whether a user has a permission.
  # - user: Required. The name of the user.
  # - right: Required. The permission to check.

  listTokens @6 (call :Call, user :Text, page :Page) -> (outcome :Outcome(TokenList));
  # Lists a user's issued tokens and logins that have not expired. That user and cluster administrators may call it.
  # - user: Required. The name of the user.

  revokeToken @7 (call :Call, user :Text, id :Text, ended :Bool) -> (outcome :Outcome(Done));
  # Revokes one token or login of a user.
  # - user: Required. The name of the user.
  # - id: Required. The ID of the token.
  # - ended: If true, the token may have ended already, and the request only ends its watches.

  changePassword @8 (call :Call, user :Text, currentPassword :Text, newPassword :Text) -> (outcome :Outcome(Done));
  # Changes a user's password. It revokes all tokens and logins of the user. It needs no token.
  # - user: Required. The name of the user.
  # - currentPassword: Required. The current password.
  # - newPassword: Required. The new password.

  setIssuer @9 (call :Call, name :Text, url :Text, audience :Text, keys :Text, overlapMs :UInt64) -> (outcome :Outcome(Done));
  # Creates an issuer of JWTs, or replaces its settings and published keys.
  # - name: Required. The name of the issuer, without a colon.
  # - url: Required. The value of the claim `iss` in the issuer's JWTs.
  # - audience: Required. The value that the claim `aud` must contain.
  # - keys: Required. The issuer's public keys, as the JSON text of a JWK Set.
  # - overlapMs: How long earlier keys that `keys` lacks remain valid, in milliseconds. 0 removes them immediately.

  removeIssuer @10 (call :Call, name :Text, keyId :Text) -> (outcome :Outcome(Done));
  # Removes an issuer with its subjects, or one of its keys.
  # - name: Required. The name of the issuer.
  # - keyId: If set, only the key with this ID is removed.

  issuers @11 (call :Call, page :Page) -> (outcome :Outcome(IssuerList));
  # Lists the issuers of JWTs with their valid keys.

  enum Action {
    # A change to users, roles or the authentication mode.

    addUser @0;                     # Creates the user `name`.
    removeUser @1;                  # Deletes the user `name`.
    setPassword @2;                 # Sets the user's password.
    endTokens @3;                   # Revokes all tokens and logins of the user.
    grantRoles @4;                  # Grants the roles in `items` to the user.
    revokeRoles @5;                 # Revokes the roles in `items` from the user.
    addNames @6;                    # Maps the certificate names or subjects in `items` to the user.
    removeNames @7;                 # Removes the certificate names or subjects in `items` from the user.
    addRole @8;                     # Creates the role `name`.
    removeRole @9;                  # Deletes the role `name`.
    grantRights @10;                # Adds the permissions in `rights` to the role.
    setRights @11;                  # Replaces the role's permissions on the ranges in `rights`.
    revokeRights @12;               # Removes the permissions in `rights` from the role.
    enable @13;                     # Enables authentication. If `name` is set, it must be a user with the role `root`.
    warn @14;                       # Reports the requests that authentication would reject, but allows them.
    disable @15;                    # Disables authentication.
  }

  enum Subject {
    # The users or roles to return.

    caller @0;                      # The calling user with its roles.
    user @1;                        # The named user with its roles.
    role @2;                        # The named role.
    users @3;                       # All users.
    roles @4;                       # All roles.
  }

  enum Mode {
    # Whether authentication is enabled.

    off @0;                         # All requests are allowed.
    warn @1;                        # Requests that would be rejected are allowed and reported.
    on @2;                          # Requests need a user with the necessary permissions.
  }

  enum Kind {
    # The kind of object to which a permission applies.

    keys @0;                        # Keys.
    services @1;                    # Services.
    locks @2;                       # Locks and elections.
    cluster @3;                     # The cluster itself.
  }

  struct Right {
    # A permission on a range of names.

    kind @0 :Kind;                  # The kind of object. The default is `keys`.
    read @1 :Bool;                  # Allows reading.
    write @2 :Bool;                 # Allows writing.
    administer @3 :Bool;            # Allows administration.
    begin @4 :Data;                 # The first name of the range.
    end @5 :Data;                   # The first name after the range. Empty extends the range to the last name.
  }

  struct Token {
    # An access token.

    token @0 :Text;                 # The secret with which requests authenticate.
    id @1 :Text;                    # Identifies the token in `auth/listTokens` and `auth/revokeToken`. It is not a secret.
    refreshAfterMs @2 :UInt64;      # If not 0, the login ends with its JWT. Log in again after this many milliseconds.
  }

  struct IssuerKey {
    # A public key of an issuer.

    id @0 :Text;                    # The key's `kid`, or else its thumbprint.
    expiresMs @1 :UInt64;           # The Unix time in milliseconds at which the key expires. 0 while the issuer publishes it.
  }

  struct Issuer {
    # A source of JWTs that the cluster trusts.

    name @0 :Text;                  # The name of the issuer.
    url @1 :Text;                   # The value of the claim `iss`.
    audience @2 :Text;              # The value that the claim `aud` must contain.
    keys @3 :List(IssuerKey);       # The valid keys.
  }

  struct IssuerList {
    # The issuers of JWTs.

    issuers @0 :List(Issuer);       # The issuers, ordered by name.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct TokenInfo {
    # A token without its secret.

    id @0 :Text;                    # The ID of the token.
    login @1 :Bool;                 # True if `auth/logIn` created the token, so that each use extends it.
    expiresMs @2 :UInt64;           # The Unix time in milliseconds at which the token expires.
    current @3 :Bool;               # True for the token of this request.
  }

  struct TokenList {
    # The tokens of a user.

    tokens @0 :List(TokenInfo);     # The tokens and logins.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct User {
    # A user.

    name @0 :Text;                  # The name of the user.
    roles @1 :List(Text);           # The names of the user's roles.
    names @2 :List(Text);           # The certificate names and subjects that authenticate as this user.
    hasPassword @3 :Bool;           # True if the user has a password.
  }

  struct Role {
    # A named set of permissions.

    name @0 :Text;                  # The name of the role.
    rights @1 :List(Right);         # The permissions.
  }

  struct View {
    # Users and roles.

    mode @0 :Mode;                  # Whether authentication is enabled.
    revision @1 :UInt64;            # The revision of the users and roles.
    users @2 :List(User);           # The requested users.
    roles @3 :List(Role);           # The requested roles, or the roles of the requested user.
    page @4 :PageEnd;               # The cursor of the next page.
  }

  struct Verdict {
    # The result of a permission check.

    allowed @0 :Bool;               # True if the user has the permission.
    reason @1 :Text;                # An explanation for people.
  }
}

# ---------------------------------------------------------------------------------------------------------------

interface Events {
  # One timeline of instances, locks, keys and members. See docs/operating/runbook.md#events.

  list @0 (call :Call, filter :Filter, after :Text, serializable :Bool, page :Page, fold :Bool)
      -> (outcome :Outcome(EventList));
  # Lists events, newest first. The response is always a page, and omits the events that the caller may not read.
  # - filter: Selects the events. Absent selects all.
  # - after: The `newest` of an earlier response. Lists only the events that have happened since.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.
  # - fold: If true, one event can stand for many changes of a key or a folder, and counts once towards the page's limit.
  #   The rules are meant for people and can change.

  losses @1 (call :Call, serializable :Bool, page :Page) -> (outcome :Outcome(LossList));
  # Lists the services that have lost instances. An instance counts if it expired, failed or was unlisted in the last 24
  # hours, until it returns or is deregistered, or until the service has as many healthy instances as before.
  # - serializable: If true, the member reads its own state without contacting the leader. The result may be stale.

  struct Filter {
    # Selects events. Without `kinds`, the events of `service`, `lock` and `prefix` are selected, or all events if none is set.

    kinds @0 :List(Kind);           # Selects these kinds. `service`, `lock` and `prefix` narrow their own kinds.
    service @1 :Text;               # The name of a service.
    lock @2 :Text;                  # The name of a lock or an election, or the key of a lock of Consul's API.
    prefix @3 :Data;                # A prefix of keys. It also selects the lost locks of Consul's API with this prefix.
    user @4 :Text;                  # Only the events that this user caused.
    sinceMs @5 :UInt64;             # Only the events at or after this Unix time in milliseconds.
    untilMs @6 :UInt64;             # Only the events at or before this Unix time in milliseconds. 0 sets no limit.
  }

  enum Kind {
    # A group of events with its own retention.

    service @0;                     # Events of instances.
    lock @1;                        # Events of locks and elections.
    key @2;                         # Changes of keys.
    cluster @3;                     # Events of the cluster's leader and members, and compactions.
    policy @4;                      # Changes of users, roles, quotas and rules.
  }

  enum Type {
    # What has happened.

    instanceRegistered @0;          # An instance registered, or another process took its ID. `detail` is its address.
    instancePassing @1;             # An instance became passing. `detail` is its note.
    instanceWarning @2;             # An instance got a warning. `detail` is its note.
    instanceCritical @3;            # An instance became critical. `detail` is its note.
    maintenanceStarted @4;          # An instance entered maintenance. `detail` is the reason.
    maintenanceEnded @5;            # An instance left maintenance.
    instanceUnlisted @6;            # An instance was critical or unreachable for too long. `detail` is its address.
    instanceDeregistered @7;        # An instance was removed on request. `detail` is its address.
    instanceExpired @8;             # The lease of an instance expired. `detail` is its address.
    lockLost @9;                    # A holder's lease ended before the release, or the holder lost contact with the cluster.
    lockUnlocked @10;               # An operator or the maximum hold time unlocked a lock. `detail` has the label and reason.
    leaderElected @11;              # A candidate won an election.
    leaderResigned @12;             # The leader of an election released it.
    keyLockLost @13;                # A session of Consul's API ended while it held `key`. `detail` is the session's node.
    clusterLeaderElected @14;       # A member became the cluster's leader.
    memberAdded @15;                # A member was added.
    memberPromoted @16;             # A learner became a voter.
    memberRemoved @17;              # A member was removed.
    clusterRestored @18;            # The cluster started from a backup. `detail` is the period whose changes are lost.
    keyPut @19;                     # A key was written.
    keyDeleted @20;                 # A key was deleted.
    lockReleased @21;               # A holder released a lock because its work had failed.
    memberUnreachable @22;          # A member stopped responding to the leader.
    memberReturned @23;             # An unreachable member responded again. `detail` says for how long it was away.
    userChanged @24;                # A user was added, changed or removed. `detail` is the change.
    roleChanged @25;                # A role was added, changed or removed. `detail` is the change.
    authChanged @26;                # The mode of authentication changed. `detail` is the new mode.
    quotaChanged @27;               # A quota was set or removed. `detail` is the change.
    ruleChanged @28;                # A rule was set or removed. `name` is its scope, and `detail` is the change.
    memberStarted @29;              # A member started. `id` is its version, and `reason` says how its last run ended.
    conditionStarted @30;           # A member reported a condition or a warning. `id` is its name, and `reason` explains it.
    conditionEnded @31;             # The condition or warning `id` ended. `detail` says how long it lasted.
    historyCompacted @32;           # A client compacted the key history. `detail` says which revisions were removed.
    settingsRejected @33;           # A client rejected the settings under the prefix `key`. `id` is the rejected revision.
    issuerChanged @34;              # An issuer of JWTs was set or removed. `detail` lists its audience and keys.
  }

  enum Cause {
    # Why an event has happened.

    unknown @0;                     # The cause was not recorded.
    request @1;                     # A client's request.
    operator @2;                    # A request that needs no lease, such as `holdfast unlock` or `holdfast maintenance`.
    leaseExpired @3;                # A lease was not renewed in time.
    leaseRevoked @4;                # A lease was revoked, or a session of Consul's API was destroyed.
    sessionInvalidated @5;          # A check of the session failed or was removed, or its node was removed.
    check @6;                       # The result of a health check, or the instance's own report.
    deadline @7;                    # A report did not arrive in time, or an instance was critical for too long.
    cluster @8;                     # An election or another action of the members.
    failed @9;                      # The client reported that its work had failed.
    lostContact @10;                # The client stopped its work because it could not renew its lease in time.
    maxHoldTime @11;                # A lock was held for its maximum hold time.
  }

  struct Event {
    # One entry of the timeline.

    type @0 :Type;                  # What has happened.
    cause @1 :Cause;                # Why it has happened.
    timeMs @2 :UInt64;              # The Unix time in milliseconds, by the leader's clock.
    revision @3 :UInt64;            # The cluster's revision after the event.
    user @4 :Text;                  # The user whose request caused the event. Empty if there is none.
    name @5 :Text;                  # The name of the subject, such as a service, lock or member. Empty if the event has a `key`.
    key @6 :Data;                   # The key of `keyPut`, `keyDeleted` and `keyLockLost`.
    id @7 :Text;                    # The ID of the instance, the owner of the lock, or the name of the session.
    detail @8 :Text;                # Further text for people. It can have several lines.
    reason @9 :Text;                # The cause in words, such as the exit status of a failed instance. Empty if there is none.
    folded @10 :Folded;             # Set if the event stands for several changes of keys. The other fields describe the last one.
  }

  struct Folded {
    # The changes of keys that one event stands for.

    changes @0 :UInt64;             # The number of changes. 0 means that the event is not folded.
    keys @1 :UInt64;                # The number of keys. All are in the folder of the event's key, which ends at its last slash.
    sinceMs @2 :UInt64;             # The Unix time in milliseconds of the first change. 0 if it is unknown.
    atLeast @3 :Bool;               # The numbers are lower bounds, because later pages can have more of these changes.
  }

  struct Retention {
    # How far back the events of one kind are complete.

    kind @0 :Kind;                  # The kind of events.
    sinceMs @1 :UInt64;
    # No event that matches the filter is missing after this Unix time in milliseconds. 0 means that none is missing.
  }

  struct EventList {
    # A page of the timeline.

    events @0 :List(Event);         # The events, newest first.
    complete @1 :List(Retention);   # One entry for each selected kind.
    newest @2 :Text;                # The end of the timeline when this page was read. Pass the first page's value as `after`.
    page @3 :PageEnd;               # The cursor of the next page, which has older events.
  }

  struct LossList {
    # The services that have lost instances.

    services @0 :List(Loss);        # The services in order of name.
    page @1 :PageEnd;               # The cursor of the next page.
  }

  struct Loss {
    # The lost instances of one service.

    service @0 :Text;               # The name of the service.
    lost @1 :UInt64;                # The number of lost instances.
    instances @2 :UInt64;           # The number of instances that the service has now.
    lastId @3 :Text;                # The ID of the instance that was lost last.
    lastMs @4 :UInt64;              # The Unix time in milliseconds of that loss.
  }
}
