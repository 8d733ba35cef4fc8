#include "rpc/protocols/capnp/api_server.h"

#include <utility>

#include "rpc/protocols/capnp/api_service.h"
#include "rpc/protocols/capnp/client_connection.h"

namespace holdfast::rpc {

ApiServer::ApiServer(net::EventLoop& loop, node::Node& node, Identity identity, LogSink& logging,
                     DataDirectory data_directory, node::MemberCalls* member_calls,
                     net::Encryption to_members, const RequestLimits& limits)
    : loop_(loop),
      others_(loop, loop_, node, logging, member_calls, std::move(to_members)),
      context_(loop_, node, std::move(identity), std::move(data_directory), others_, limits) {
  protocols().pacing = &pacing_;
  protocols().logging = &logging;
  if (member_calls) member_call_server_.emplace(protocols(), *member_calls);
}

net::Offer ApiServer::offer(std::shared_ptr<const Caller> caller) {
  return offer_api(kj::refcounted<ClientConnection>(protocols(), std::move(caller)));
}

void ApiServer::stop() {
  context_.parked.stop();
  others_.stop();
}

}  // namespace holdfast::rpc
