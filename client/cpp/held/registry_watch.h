#pragma once

#include <kj/async.h>

#include <memory>
#include <string>

#include "base/ids.h"
#include "client/cpp/held/registry_update.h"
#include "client/cpp/held/subscription.h"

namespace holdfast::sdk {

/// Follows the instances of one service, or of all. A member that takes over sends them all again, after a
/// read barrier, so no update is older than the one before. Thread: the I/O thread.
class RegistryWatch : public Subscription {
 public:
  struct Wish {
    std::string service = {};        ///< empty: all
    bool is_linearizable = true;     ///< the first list too
    bool is_of_any_cluster = false;  ///< otherwise it ends when the endpoints lead to another cluster
  };
  ~RegistryWatch() noexcept(false) override;

 protected:
  RegistryWatch(Engine& engine, std::uint64_t number, Wish wish);

  virtual void take(RegistryUpdate update) = 0;
  kj::Promise<Result<schema::Handle::Client>> subscribe(const Attempt& attempt) override;
  void unsubscribed() override;
  /// Reads the next list from the member's own state, which needs no quorum.
  void accept_stale_list() { wish_.is_linearizable = false; }

 private:
  class Receiver;
  /// What ties a receiver that a member holds to this watch; cut when another member takes over.
  struct Tie {
    RegistryWatch* watch = nullptr;
    bool is_accepted = false;  ///< the member has answered the request, and so named its cluster
    bool is_complete = false;
    RegistryUpdate update = {.is_whole = true};  ///< as far as it has come
  };

  void receive(schema::Registry::Watcher::ChangesParams::Reader params);
  void deliver();
  void cut_tie();

  Wish wish_;
  ClusterId cluster_;         ///< none until a member has served it
  std::shared_ptr<Tie> tie_;  // owners: this watch and its receiver
};

}  // namespace holdfast::sdk
