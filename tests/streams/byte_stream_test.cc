#include "net/byte_stream.h"

#include <string>

#include "tests/catch.h"
#include "tests/streams/split_runs.h"

namespace holdfast::test {
namespace {

/// Pauses and resumes reading before it looks at the bytes that it was given.
class ResumingHandler final : public net::ByteStream::Handler {
 public:
  explicit ResumingHandler(net::Socket socket) : stream_(std::move(socket), *this) {}

  std::string bytes;

 private:
  void received(std::string_view piece) override {
    stream_.set_reading(false);
    stream_.set_reading(true);
    bytes += piece;
  }
  void fill(std::string&) override {}
  void ended(const std::optional<Error>&) override {}

  net::ByteStream stream_;
};

TEST_CASE("a handler may resume reading while it receives bytes") {
  const bool uses_tls = GENERATE(false, true);
  const Transport transport(uses_tls);
  for (const std::uint64_t seed : split_seeds()) {
    CAPTURE(seed, uses_tls);
    net::EventLoop loop;
    std::optional<ResumingHandler> handler;
    net::Listener::Options options;
    options.encryption = transport.server();
    const auto listener = net::Listener::open(
        loop, net::test::kAnyPort, options, [&](net::Socket socket) { handler.emplace(std::move(socket)); });
    REQUIRE(listener);

    Random random(seed);
    std::string sent;
    while (sent.size() < 4 * kLargestPiece) sent += random_letters(random);
    SplitClient client(loop, (*listener)->endpoint(), transport.client(), Split::random(seed, sent.size()));
    client.send(sent);
    client.receive([&](const std::string&) { return handler && handler->bytes.size() >= sent.size(); });
    const bool are_equal = handler.value().bytes == sent;
    REQUIRE(are_equal);
  }
}

}  // namespace
}  // namespace holdfast::test
