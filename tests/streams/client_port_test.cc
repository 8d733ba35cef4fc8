#include <algorithm>
#include <cstring>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "net/frame_assembler.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "schema/fields.h"
#include "server/client_connections.h"
#include "server/protocols.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"
#include "tests/rpc/etcd/http2_frames.h"
#include "tests/streams/split_runs.h"

/// Every protocol of the client port gives the same responses and stores the same values, however its bytes
/// are split.
namespace holdfast::test {
namespace {

constexpr std::size_t kPuts = 8;

/// What a client sends, and how to read the responses.
struct Conversation {
  std::string bytes;
  std::size_t responses = kPuts;
  /// Returns the complete responses, in an order that does not depend on timing.
  std::function<std::vector<std::string>(const std::string&)> parse;
};

struct Outcome {
  std::vector<std::string> responses;
  std::vector<std::string> stored;  // each key, with a hash of its value
};

/// Runs the conversation against a new member, so that revisions are the same in every run.
Outcome run(const Conversation& conversation, const Transport& transport, Split split) {
  Cluster cluster;
  server::Protocols protocols(cluster.loop, *cluster.leader().server);
  server::ClientConnections connections(cluster.loop, milliseconds(60'000), cluster.logging);
  net::Listener::Options options;
  options.encryption = transport.server();
  const auto listener = net::Listener::open(cluster.loop, {"127.0.0.1", 0}, options, [&](net::Socket socket) {
    connections.take(std::move(socket), [&](net::Protocol spoken, net::Socket from, Callback<void()> closed) {
      return protocols.serve(spoken, std::move(from), std::move(closed));
    });
  });
  REQUIRE(listener);

  SplitClient client(cluster.loop, (*listener)->endpoint(), transport.client(), std::move(split));
  client.send(conversation.bytes);
  Outcome outcome;
  outcome.responses = conversation.parse(client.receive(
      [&](const std::string& bytes) { return conversation.parse(bytes).size() >= conversation.responses; }));
  for (const auto& [key, row] : cluster.leader().node->machine().config().all()) {
    const std::size_t hash = std::hash<std::string_view>()(row.now.value());
    outcome.stored.push_back(key + " " + std::to_string(hash));
  }
  connections.clear();
  net::test::settle(cluster.loop);
  return outcome;
}

void check_split(const Conversation& conversation, const Transport& transport, Split split,
                 std::size_t keys = kPuts) {
  const Outcome whole = run(conversation, transport, Split::none());
  REQUIRE(whole.responses.size() == conversation.responses);
  REQUIRE(whole.stored.size() == keys);
  const Outcome in_pieces = run(conversation, transport, std::move(split));
  REQUIRE(in_pieces.responses == whole.responses);
  REQUIRE(in_pieces.stored == whole.stored);
}

void check_random_splits(const std::function<Conversation(Random&)>& draw) {
  const bool uses_tls = GENERATE(false, true);
  const Transport transport(uses_tls);
  for (const std::uint64_t seed : split_seeds()) {
    CAPTURE(seed, uses_tls);
    Random random(seed);
    const Conversation conversation = draw(random);
    check_split(conversation, transport, Split::random(random.next(), conversation.bytes.size()));
  }
}

std::string key_of(std::size_t number) { return "key" + std::to_string(number); }  // also valid base64

std::string json_put(std::size_t number, const std::string& value) {
  return R"({"put":{"key":")" + key_of(number) + R"(","value":")" + value + "\"}}";
}

// --- HTTP/1.1

constexpr std::string_view kPutHead = "POST /v1/config/put HTTP/1.1\r\nHost: localhost\r\n";

std::vector<std::string> http1_responses(const std::string& bytes) {
  constexpr std::string_view kLength = "Content-Length: ";
  std::vector<std::string> responses;
  for (std::size_t begin = 0;;) {
    const std::size_t head_end = bytes.find("\r\n\r\n", begin);
    if (head_end == std::string::npos) return responses;
    const std::size_t length = std::stoul(bytes.substr(bytes.find(kLength, begin) + kLength.size(), 10));
    const std::size_t end = head_end + 4 + length;
    if (end > bytes.size()) return responses;
    std::string& response = responses.emplace_back(bytes.substr(begin, end - begin));
    // The date differs between two runs of a conversation.
    const std::size_t date = response.find("Date: ");
    response.erase(date, response.find('\n', date) + 1 - date);
    begin = end;
  }
}

std::string hex(std::size_t number) {
  std::ostringstream text;
  text << std::hex << number;
  return text.str();
}

std::string with_length(const std::string& body) {
  return "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

/// With chunk extensions and trailers.
std::string in_chunks(std::string_view body, Random& random) {
  const std::string newline = "\r\n";
  const std::size_t largest = std::max<std::size_t>(body.size() >> random.below(12), 1);
  std::string text = "Transfer-Encoding: chunked\r\n\r\n";
  while (!body.empty()) {
    const std::string_view chunk = body.substr(0, random.between(1, largest));
    text += hex(chunk.size()) + (random.chance(10) ? ";name=value" : "") + newline;
    text.append(chunk).append(newline);
    body.remove_prefix(chunk.size());
  }
  return text + "0" + newline + (random.chance(30) ? "Trailer: 1" + newline : "") + newline;
}

TEST_CASE("HTTP/1.1 responses do not depend on how the requests are split") {
  check_random_splits([](Random& random) {
    Conversation conversation{.bytes = "", .parse = http1_responses};
    for (std::size_t number = 0; number < kPuts; ++number) {
      const std::string value = random_letters(random);
      const bool is_gateway = random.chance(30);
      const std::string body = is_gateway ? R"({"key":")" + key_of(number) + R"(","value":")" + value + "\"}"
                                          : json_put(number, value);
      conversation.bytes += is_gateway ? "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\n" : kPutHead;
      conversation.bytes += "Padding: " + random_letters(random).substr(0, 12'000) + "x\r\n";
      conversation.bytes += random.chance(50) ? with_length(body) : in_chunks(body, random);
      if (random.chance(20)) conversation.bytes += "\r\n";
    }
    return conversation;
  });
}

// These sizes fill the read-ahead in the same read that makes the read buffer grow. Reading resumed at that
// point, into the buffer that was then freed.
TEST_CASE("HTTP/1.1 survives a read that both fills the read-ahead and grows the buffer") {
  const std::string head = std::string(kPutHead) + "Transfer-Encoding: chunked\r\n\r\n";
  const auto put_of_size = [](std::size_t number, std::size_t size) {
    return json_put(number, std::string(size - json_put(number, "").size(), 'v'));
  };
  Conversation conversation{.bytes = head, .responses = 2, .parse = http1_responses};
  Split split{{head.size(), 4000, 8000, 16000}};
  SECTION("with one large chunk") {
    const std::size_t size = 4000 + 8000 + 16000 + 32000 + 32767 - std::strlen("10000\r\n\r\n0\r\n");
    conversation.bytes += hex(size) + "\r\n" + put_of_size(0, size) + "\r\n";
    split.sizes.insert(split.sizes.end(), {32000, 32767, 65534});
  }
  SECTION("with small chunks") {
    for (const char c : put_of_size(0, 40'000)) conversation.bytes += std::string("1\r\n") + c + "\r\n";
    split.sizes.insert(split.sizes.end(), {26220, 52440});
  }
  conversation.bytes += "0\r\n\r\n" + std::string(kPutHead) + with_length(put_of_size(1, 100'000));
  check_split(conversation, Transport(false), split, 2);
}

// --- HTTP/2

std::vector<std::string> http2_responses(const std::string& bytes) {
  constexpr std::size_t kHeaderBytes = 9;
  const auto number_at = [&bytes](std::size_t at, std::size_t size) {
    std::size_t number = 0;
    for (const char c : bytes.substr(at, size)) number = number << 8U | static_cast<unsigned char>(c);
    return number;
  };
  std::map<std::size_t, std::string> bodies;
  std::vector<std::string> responses;
  for (std::size_t at = 0; at + kHeaderBytes + number_at(at, 3) <= bytes.size();) {
    const std::size_t size = number_at(at, 3);
    const auto type = static_cast<http2::Type>(number_at(at + 3, 1));
    const std::size_t stream = number_at(at + 5, 4);
    if (type == http2::Type::kData) bodies[stream] += bytes.substr(at + kHeaderBytes, size);
    const bool may_end = type == http2::Type::kData || type == http2::Type::kHeaders;
    if (may_end && (number_at(at + 4, 1) & http2::kEndStream) != 0) {
      responses.push_back(std::to_string(stream) + " " + bodies[stream]);
    }
    at += kHeaderBytes + size;
  }
  std::sort(responses.begin(), responses.end());
  return responses;
}

/// `request` returns a request's HEADERS frame and its body.
Conversation over_http2(
    Random& random,
    const std::function<std::pair<std::string, std::string>(std::uint32_t, std::size_t)>& request) {
  constexpr std::uint8_t kAcknowledge = 1;
  Conversation conversation{
      .bytes = http2::hello() + http2::frame(http2::Type::kSettings, kAcknowledge, 0, ""),
      .parse = http2_responses};
  for (std::uint32_t number = 0; number < kPuts; ++number) {
    const std::uint32_t stream = 2 * number + 1;
    const auto [head, body] = request(stream, number);
    conversation.bytes += head;
    for (std::string_view rest = body; !rest.empty();) {
      const std::string_view data = rest.substr(0, random.between(1, 16'384));
      rest.remove_prefix(data.size());
      conversation.bytes +=
          http2::frame(http2::Type::kData, rest.empty() ? http2::kEndStream : 0, stream, data);
    }
  }
  return conversation;
}

TEST_CASE("gRPC responses do not depend on how the requests are split") {
  check_random_splits([](Random& random) {
    return over_http2(random, [&](std::uint32_t stream, std::size_t number) {
      etcdserverpb::PutRequest put;
      put.set_key(key_of(number));
      put.set_value(random_letters(random));
      return std::pair(http2::call(stream, "/etcdserverpb.KV/Put"), http2::message(put.SerializeAsString()));
    });
  });
}

TEST_CASE("JSON responses over HTTP/2 do not depend on how the requests are split") {
  check_random_splits([](Random& random) {
    Conversation conversation = over_http2(random, [&](std::uint32_t stream, std::size_t number) {
      const std::string fields = http2::fields({{":method", "POST"},
                                                {":scheme", "http"},
                                                {":path", "/v1/config/put"},
                                                {":authority", "localhost"}});
      return std::pair(http2::frame(http2::Type::kHeaders, http2::kEndHeaders, stream, fields),
                       json_put(number, random_letters(random)));
    });
    // Streams are concurrent, and a body is read in steps, so the puts may get their revisions in any order.
    conversation.parse = [](const std::string& bytes) {
      std::vector<std::string> bodies = http2_responses(bytes);
      for (std::string& body : bodies) body.erase(0, body.find(' '));
      std::sort(bodies.begin(), bodies.end());
      return bodies;
    };
    return conversation;
  });
}

// --- Cap'n Proto

std::vector<std::string> capnp_frames(const std::string& bytes) {
  std::vector<std::string> frames;
  for (std::string_view rest = bytes;;) {
    const auto header = net::read_frame_header(std::as_bytes(std::span(rest)), limits::kMaxAnswerFrameBytes);
    REQUIRE(header);
    if (!*header || (*header)->frame_bytes > rest.size()) break;
    frames.emplace_back(rest.substr(0, (*header)->frame_bytes));
    rest.remove_prefix(frames.back().size());
  }
  std::sort(frames.begin(), frames.end());
  return frames;
}

/// Records what a real client sends for the bootstrap, the Config service and pipelined puts.
Conversation capnp_puts(Random& random) {
  Conversation conversation{.bytes = "", .responses = 2 + kPuts, .parse = capnp_frames};
  net::EventLoop loop;
  auto sockets = net::test::connected_sockets(loop);
  net::FramedStream recorder(std::move(sockets.far.value()), {});
  net::RpcConnection client(kj::heap<net::MessageStream>(std::move(sockets.near.value())));
  auto api = client.bootstrap().castAs<schema::Holdfast>();
  auto service = api.configRequest().send();
  kj::Vector<kj::Promise<void>> calls;
  for (std::size_t number = 0; number < kPuts; ++number) {
    auto put = service.getConfig().putRequest();
    put.initPut().setKey(as_data(key_of(number)));
    put.getPut().setValue(as_data(random_letters(random)));
    calls.add(put.send().ignoreResult());
  }
  std::size_t frames = 0;
  net::test::run_until(loop, [&] {
    if (auto frame = recorder.take(); frame && *frame) {
      const auto bytes = (*frame)->asChars();
      conversation.bytes.append(bytes.begin(), bytes.size());
      ++frames;
    }
    recorder.when_readable([] {});
    return frames == conversation.responses;
  });
  return conversation;
}

TEST_CASE("Cap'n Proto responses do not depend on how the requests are split") {
  check_random_splits(capnp_puts);
}

}  // namespace
}  // namespace holdfast::test
