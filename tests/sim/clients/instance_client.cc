#include "tests/sim/clients/instance_client.h"

#include <utility>
#include <variant>

namespace holdfast::sim {

InstanceClient::InstanceClient(Line& line, Random random, std::uint64_t number, milliseconds ttl,
                               bool is_shared)
    : line_(line),
      random_(random),
      id_(is_shared ? "shared" : "web-" + std::to_string(number)),
      ttl_(ttl),
      is_shared_(is_shared) {}

void InstanceClient::start() {
  send_due();
  change_health_later();
}

void InstanceClient::finish() {
  registration_.stop();
  if (!lease()) return;
  const session::Registration::Request last = registration_.begin(Write::kNone);
  renewer_.drop(last.lease);
  line_.call(state::DeregisterInstance{kService, id_, last.lease, last.sequence}, line_.now() + ttl_,
             [this, last](const Result<rpc::Answer>&) { renewer_.revoke(last.lease, ttl_); });
}

/// Some pauses outlast a restore, so that no later report repairs the health.
void InstanceClient::change_health_later() {
  line_.after(milliseconds(random_.between(1, random_.chance(80) ? 300 : 8000)), [this] {
    if (is_settled_) return;
    health_ = static_cast<registry::Health>(random_.below(3));
    registration_.require(random_.chance(85) ? Write::kHealth : Write::kRegistration);
    send_due();
    change_health_later();
  });
}

void InstanceClient::send_due() {
  if (registration_.due() == Write::kNone || std::exchange(is_sending_, true)) return;
  if (lease()) return send(registration_.begin(registration_.due()));
  renewer_.grant(ttl_, [this](const Renewer::Lease& granted) {
    is_sending_ = false;
    if (registration_.state() != session::Registration::State::kStopped) use(granted);
  });
}

void InstanceClient::use(const Renewer::Lease& granted) {
  registration_.use(granted);
  const auto lost = [this, granted] {
    if (granted != registration_.lease()) return;
    ++lost_leases_;
    registration_.lease_lost();
    send_due();
  };
  const auto renewed = [this](const session::Renewed& news) {
    if (news.is_outdated) line_.stage().verdict.count(Figure::kHealthRestored);
    registration_.renewed(news);
    send_due();
  };
  renewer_.keep(granted, {lost, renewed});
  send_due();
}

void InstanceClient::send(const session::Registration::Request& request) {
  state::RegisterInstance registration{kService, {},         request.registered_at,
                                       false,    is_shared_, request.sequence};
  registration.instance.id = id_;
  registration.instance.address = "10.0.0.1";
  registration.instance.port = 80;
  registration.instance.health = health_;
  registration.instance.lease = request.lease;
  const rpc::Request sent =
      request.write == Write::kRegistration
          ? rpc::Request(registration)
          : rpc::Request(state::MarkInstance{kService, id_, health_, {}, request.lease, request.sequence});
  line_.call(sent, line_.now() + ttl_, [this, request](const Result<rpc::Answer>& answer) {
    if (answer) {
      registration_.succeeded(request, std::get<state::Done>(*answer).revision);
    } else {
      registration_.failed(request, answer.error().code);
    }
    line_.after(milliseconds(answer ? 0 : 20), [this] {
      is_sending_ = false;
      send_due();
    });
  });
}

}  // namespace holdfast::sim
