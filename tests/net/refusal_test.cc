#include <capnp/serialize.h>

#include <cstring>

#include "net/graceful_close.h"

#include "tests/net/echo_rpc.h"

/// A message over a limit: whoever finds it tells the other side why before it closes the connection.
namespace holdfast::net::test {
namespace {

/// The reason of the abort that ends what was received; fails the test if there is none.
std::string abort_in(const std::string& bytes) {
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::memcpy(words.begin(), bytes.data(), words.asBytes().size());
  kj::ArrayPtr<const capnp::word> left = words;
  while (left.size() > 0) {
    capnp::FlatArrayMessageReader reader(left);
    const auto message = reader.getRoot<capnp::rpc::Message>();
    if (message.isAbort()) return message.getAbort().getReason().cStr();
    left = kj::arrayPtr(reader.getEnd(), left.end());
  }
  FAIL("no abort came");
  return {};
}

std::string all_from(Rpc& rpc, RawPeer& peer) {
  std::string got;
  run_until(rpc.loop, [&] {
    got += peer.read();
    if (rpc.server.get() != nullptr && rpc.server->on_disconnect().poll(rpc.loop.wait_scope())) {
      rpc.server = nullptr;  // as a server does
    }
    return peer.at_end();
  });
  return got;
}

TEST_CASE("a peer reads why its message was refused, with the limit, before the connection closes") {
  struct Refused {
    std::string header;
    std::string reason;
  };
  const auto refused = GENERATE(values<Refused>({
      {std::string("\xff\xff\xff\xff", 4) + std::string(60, '\xff'),
       "4294967296 segments was rejected: at most 64"},
      {std::string("\x40\0\0\0", 4) + std::string(300, '\0'), "65 segments was rejected: at most 64"},
      {std::string("\0\0\0\0\0\0\x10\0", 8), "8388616 bytes was rejected: at most 4194304"},
      {std::string("\0\0\0\0\0\0\0\0", 8), "malformed"},
      {"HTTP/1.1 400 Bad request\r\n\r\n", "in TCP mode"},
  }));
  Rpc rpc(GENERATE(Route::kRpcSystem, Route::kDirect));
  RawPeer peer(rpc.loop, rpc.listener->endpoint());
  // Behind the header comes more than is read with it: closing at once would reset the connection.
  peer.write(refused.header + std::string(60'000, 'x'));
  CHECK_THAT(abort_in(all_from(rpc, peer)), Catch::Contains(refused.reason));
}

TEST_CASE("an answer over the limit fails the call that waits for it, and its sender is told why") {
  EventLoop loop;
  auto sockets = connected_sockets(loop);
  FramedStreamOptions small;
  small.max_frame_bytes = 10'000;
  auto client = kj::heap<RpcConnection>(kj::heap<MessageStream>(std::move(*sockets.near), small));
  MessageStream server(std::move(*sockets.far));
  auto config =
      client->direct_caller().service({capnp::typeId<schema::Holdfast>(), 1}).castAs<schema::Config>();
  auto asked = config.getRequest().send();
  std::uint32_t question = 0;
  const auto is_get = [&question](protocol::Message::Reader message) {
    if (!message.isCall() || message.getCall().getInterfaceId() != capnp::typeId<schema::Config>())
      return false;
    question = message.getCall().getQuestionId();
    return true;
  };
  while (!is_get(receive(loop, server)->getBody().getAs<protocol::Message>())) continue;
  capnp::MallocMessageBuilder answer;
  init_return(answer, question).initResults().getContent().initAs<capnp::Data>(20'000);
  send(server, answer);

  CHECK_THROWS_WITH(wait_for(loop, kj::mv(asked).ignoreResult()), Catch::Contains("at most 10000 bytes"));
  wait_for(loop, client->on_disconnect());
  client = nullptr;
  std::string reason;
  while (reason.empty()) {
    auto message = receive(loop, server);
    const auto body = message->getBody().getAs<protocol::Message>();
    if (body.isAbort()) reason = body.getAbort().getReason().cStr();
  }
  CHECK_THAT(reason, Catch::Contains("at most 10000 bytes"));
}

TEST_CASE("what a peer says when it ends the connection is what the calls that wait fail with") {
  EventLoop loop;
  auto sockets = connected_sockets(loop);
  RpcConnection client(kj::heap<MessageStream>(std::move(*sockets.near)));
  MessageStream server(std::move(*sockets.far));
  auto config =
      client.direct_caller().service({capnp::typeId<schema::Holdfast>(), 1}).castAs<schema::Config>();
  auto asked = config.getRequest().send();
  capnp::MallocMessageBuilder abort;
  abort.initRoot<protocol::Message>().initAbort().setReason("too much of it");
  send(server, abort);
  CHECK_THROWS_WITH(wait_for(loop, kj::mv(asked).ignoreResult()), Catch::Contains("too much of it"));
  CHECK_THROWS_WITH(wait_for(loop, config.getRequest().send().ignoreResult()),
                    Catch::Contains("too much of it"));
}

TEST_CASE("a peer that never closes its side is not waited for beyond the limits") {
  EventLoop loop;
  std::optional<Socket> far;
  auto listener =
      Listener::open(loop, kAnyPort, {}, [&far](Socket socket) { far.emplace(std::move(socket)); });
  REQUIRE(listener);
  asio::ip::tcp::socket near(loop.io());
  near.connect(asio::ip::tcp::endpoint(asio::ip::make_address("127.0.0.1"), (*listener)->endpoint().port));
  auto slot = std::make_shared<int>(0);  // owners: this test and the socket
  close_gracefully(Socket(std::move(near), slot), {}, {.duration = milliseconds(50)});
  CHECK(slot.use_count() == 2);
  run_until(loop, [&] { return far && slot.use_count() == 1; });
}

}  // namespace
}  // namespace holdfast::net::test
