#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rpc/call_sequence.h"
#include "rpc/methods/watch.h"
#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {

/// The keys under `name` + "/" are a queue, in the order in which they were created: the first one's owner
/// holds the lock, or leads. etcd's clients run the same recipe by themselves, on the same keys.
config::KeyRange queue_of(const std::string& name);

/// A key in such a queue, named after its lease, which waits until it is the first one.
///
///     [grant a lease] --> put --> read --it is the first--> done
///                                  ^ `--wait until it, or the one before it, is deleted--.
///                                  `-----------------------------------------------------'
///
/// A lease has one key in a queue: a caller that asks again, maybe at another member, goes on with the place
/// it had, and finds that it holds the lock if it did. Each such call writes the key, so that what an earlier
/// one leaves to be removed is not removed under a later one.
class MutexRecipe final : private Watch::Listener {
 public:
  struct Claim {
    std::string name;
    LeaseId lease;  ///< zero: one of a minute is granted, which nobody keeps alive
    std::string value;
    Status lost;  ///< what the caller is told if the key is deleted while it waits
  };
  struct First {
    std::string key;
    LeaseId lease;
    Revision created;  ///< the key
  };
  using Done = Callback<void(Outcome<First>)>;

  /// `done` runs once, later, unless leave() is called before; until then it knows `responder`, the caller's.
  /// The key destroys itself after an error. One that is the first waits for keep() or leave().
  static MutexRecipe* add(const Invocation& invocation, Responder& responder, Claim asked, Done done);
  MutexRecipe(const Invocation& invocation, Responder& responder, Claim asked, Done done);

  /// Its caller has been told that it is the first.
  void keep() { destroy_soon(); }
  /// Its caller has gone. A key that waits is removed, so that it never holds what nobody knows of; so is one
  /// that is the first under a lease of the server's. Under a lease of the caller's it stays: he may have
  /// asked again over another connection.
  void leave();

 private:
  void grant();
  void put();
  void put_done(const TransactionAnswer& answer);
  void read_queue();
  void found(const RangePage& page);
  void wait(Revision from);
  void ready() override;

  void tell(Outcome<First> outcome);
  void fail_with(Status status);
  void clean_up();
  void remove();
  void destroy_soon();

  ProtocolContext& context_;
  Responder& responder_;  // is there as long as done_ is
  const CallOptions options_;
  const Claim asked_;
  Done done_;  // empty: the caller was told, or has gone
  std::list<std::shared_ptr<void>>::iterator self_;

  LeaseId lease_;
  std::string key_;
  Revision put_at_;
  Revision created_;
  bool is_new_ = false;    // this call created the key
  bool is_first_ = false;  // as its caller is being told
  /// The key before this one in the queue, while there is one.
  std::optional<config::KeyValue> previous_;
  /// While it waits: of the key before, and of its own. Owner: this.
  std::vector<std::shared_ptr<Watch>> watches_;
  CallSequence calls_;
  node::Lifetime lifetime_;
};

/// A call that is answered when its key is the first.
class MutexCall : public Work {
 public:
  MutexCall(const Invocation& invocation, Responder& responder, MutexRecipe::Claim asked);
  ~MutexCall() override;
  void delivered() override;

 private:
  virtual void answer(const MutexRecipe::First& first, Responder& responder) = 0;

  MutexRecipe* key_;  // null: it looks after itself
};

}  // namespace holdfast::rpc::etcd
