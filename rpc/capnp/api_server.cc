#include "rpc/capnp/api_server.h"

#include <utility>

#include "rpc/capnp/api_service.h"
#include "rpc/capnp/client_connection.h"

namespace holdfast::rpc {

ApiServer::ApiServer(net::EventLoop& loop, node::Node& node, Identity identity, LogSink& logging,
                     DataDirectory data_directory, node::MemberCalls* member_calls,
                     net::Encryption to_members, const RequestLimits& limits)
    : loop_(loop),
      others_(loop, loop_, node, logging, member_calls, std::move(to_members)),
      context_(loop_, node, std::move(identity), std::move(data_directory), others_, limits) {
  context_.pacing = &pacing_;
  if (member_calls) member_call_server_.emplace(context_, *member_calls);
}

net::Offer ApiServer::offer(std::shared_ptr<const Caller> caller, Protocol protocol) {
  return offer_api(kj::refcounted<ClientConnection>(context_, std::move(caller), protocol));
}

void ApiServer::stop() {
  context_.parked.stop();
  others_.stop();
}

}  // namespace holdfast::rpc
