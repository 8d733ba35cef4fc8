#include "client/cpp/held/registry_watch.h"

#include <utility>

#include "client/cpp/calls/errors.h"
#include "client/cpp/calls/registry_requests.h"
#include "client/cpp/calls/wire.h"
#include "net/capnp/direct_host.h"

namespace holdfast::sdk {

class RegistryWatch::Receiver final : public schema::Registry::Watcher::Server {
 public:
  explicit Receiver(std::shared_ptr<Tie> tie) : tie_(std::move(tie)) {}

  kj::Promise<void> changes(ChangesContext context) override {
    if (tie_->watch != nullptr) {
      tie_->watch->receive(context.getParams());
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> ended(EndedContext context) override {
    if (tie_->watch != nullptr) {
      tie_->watch->ended(read_error(context.getParams().getError()));
    }
    return kj::READY_NOW;
  }

 private:
  const std::shared_ptr<Tie> tie_;  // owners: this receiver and the watch
};

RegistryWatch::RegistryWatch(Engine& engine, std::uint64_t number, Wish wish)
    : Subscription(engine, number,
                   wish.service.empty() ? "watch the services" : "watch service \"" + wish.service + "\""),
      wish_(std::move(wish)) {}

RegistryWatch::~RegistryWatch() noexcept(false) { cut_tie(); }

kj::Promise<Result<schema::Handle::Client>> RegistryWatch::subscribe(const Attempt& attempt) {
  cut_tie();
  tie_ = std::make_shared<Tie>(Tie{this});
  auto request = attempt.link.registry().watchRequest();
  attempt.fill(request.initCall());
  request.setService(as_text(wish_.service));
  request.setWatcher(net::host(kj::heap<Receiver>(tie_)));
  request.setClusterId(wish_.is_of_any_cluster ? 0 : cluster_.value());
  request.setClientName(as_text(engine().client_name()));
  request.setLinearizable(wish_.is_linearizable);
  return send(ask_for_outcome<schema::Handle::Client>(
      kj::mv(request), [this, tie = tie_](schema::Registry::Watching::Reader watching) {
        if (tie->watch == this) {
          cluster_ = ClusterId(watching.getClusterId());
          tie->is_accepted = true;
          deliver();
        }
        return watching.getHandle();
      }));
}

void RegistryWatch::unsubscribed() { cut_tie(); }

void RegistryWatch::cut_tie() {
  if (tie_) {
    *tie_ = {};
    tie_.reset();
  }
}

void RegistryWatch::receive(schema::Registry::Watcher::ChangesParams::Reader params) {
  for (auto change : params.getChanges()) {
    tie_->update.services[string_of(change.getService())][string_of(change.getInstance().getId())] =
        change.getRemoved() ? nullptr
                            : std::make_shared<const client::Instance>(instance_of(change.getInstance()));
  }
  tie_->update.lost = read_texts(params.getLost());
  tie_->update.revision = Revision(params.getRevision());
  tie_->is_complete = params.getComplete();
  deliver();
}

void RegistryWatch::deliver() {
  if (!tie_->is_accepted || !tie_->is_complete) return;
  wish_.is_linearizable = true;
  tie_->update.cluster = cluster_;
  take(std::exchange(tie_->update, {}));
}

}  // namespace holdfast::sdk
