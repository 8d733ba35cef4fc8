#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/http/http2_client.h"

namespace holdfast::test {

namespace {

const std::string kPut = R"({"put":{"key":"a","value":"1"}})";
const std::string kGet = R"({"get":{"range":{"key":"a"}}})";

struct Http2 {
  Cluster cluster;
  HttpPort port{cluster, cluster.leader(), {}, net::Protocol::kHttp2};
};

}  // namespace

TEST_CASE("a request that waits holds up no other of its connection") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  for (const std::string lease : {"1", "2"}) {
    REQUIRE(client.ask("POST", "/v1/leases/grant", R"({"ttlMs":60000,"lease":)" + lease + "}").status == 200);
  }
  const auto acquire = [](const std::string& lease) {
    return R"({"acquire":{"lock":"deploy","queue":true,"lease":)" + lease + "}}";
  };
  const auto token = client.ask("POST", "/v1/locks/acquire", acquire("1")).json().at("token");
  // More than are carried out at once.
  std::vector<Http2Client::Number> waiting;
  for (int i = 0; i < 100; ++i) waiting.push_back(client.request("POST", "/v1/locks/acquire", acquire("2")));
  CHECK(client.ask("POST", "/v1/config/put", kPut).status == 200);
  CHECK(client.ask("POST", "/v1/locks/release", R"({"lock":"deploy","token":)" + token.dump() + "}").status ==
        200);
  CHECK(client.answer(waiting.back()).status == 200);
}

TEST_CASE("of answers that are not read only some are made") {
  Http2 http;
  Http2Client client(http.cluster, http.port, 100);
  constexpr std::size_t kAsked = 200;
  for (std::size_t i = 0; i < kAsked; ++i) client.request("GET", "/v1/openapi.json");
  const auto begun = [&] {
    return std::count_if(client.answers.begin(), client.answers.end(),
                         [](const auto& answer) { return answer.second.status == 200; });
  };
  REQUIRE(http.cluster.run_until([&] { return begun() == 64; }));
  http.cluster.run_for(milliseconds(50));
  CHECK(begun() == 64);
  client.widen(1 << 30);  // this client sends no further window update, so all responses must fit
  REQUIRE(http.cluster.run_until([&] { return begun() == kAsked; }));
  const auto first = client.answers.begin()->first;
  CHECK(client.answer(first).json().at("openapi").is_string());
  for (const auto& [number, answer] : client.answers) {
    CHECK((client.answer(number).body == client.answer(first).body));
  }
}

TEST_CASE("a watch over HTTP/2 has its events at once, and ends with its stream") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  const auto watch = client.request("POST", "/v1/config/watch", R"({"range":{"key":"a"}})");
  REQUIRE(http.cluster.run_until([&] { return client.answers[watch].body.ends_with("\n\n"); }));
  REQUIRE(client.ask("POST", "/v1/config/put", kPut).status == 200);
  REQUIRE(http.cluster.run_until(
      [&] { return client.answers[watch].body.find(R"("value":"1")") != std::string::npos; }));
  CHECK_FALSE(http.port.connections[1]->owes_answers());
  SECTION("if its client resets it") {
    client.reset(watch);
    CHECK(client.answer(watch).error == NGHTTP2_CANCEL);
  }
  SECTION("if the member stops") {
    http.port.connections[1]->stop();
    CHECK(client.answer(watch).error == NGHTTP2_NO_ERROR);
    CHECK(http.cluster.run_until([&] { return http.port.connections.empty(); }));
  }
}

TEST_CASE("watches of one HTTP/2 connection each receive all of a large event") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  const auto watch = [&] { return client.request("POST", "/v1/config/watch", R"({"range":{"key":"a"}})"); };
  const std::array watches{watch(), watch(), watch()};
  for (const auto stream : watches) {
    REQUIRE(http.cluster.run_until([&] { return client.answers[stream].body.ends_with("\n\n"); }));
  }
  const std::string value = R"("value":")" + std::string(500'000, 'v') + '"';
  REQUIRE(client.ask("POST", "/v1/config/put", R"({"put":{"key":"a",)" + value + "}}").status == 200);
  for (const auto stream : watches) {
    const std::string& body = client.answers[stream].body;
    REQUIRE(http.cluster.run_until([&] { return body.size() > value.size() && body.ends_with("}\n\n"); }));
    CHECK(body.find(value) != std::string::npos);
  }
}

TEST_CASE("what was asked before its client went is done") {
  Http2 http;
  {
    Http2Client client(http.cluster, http.port);
    client.request("POST", "/v1/config/put", kPut);
    client.leave();
    REQUIRE(http.cluster.run_until([&] { return client.is_over; }));
  }
  CHECK(http.cluster.run_until([&] { return http.port.connections.empty(); }));
  Http2Client other(http.cluster, http.port);
  CHECK(other.ask("POST", "/v1/config/get", kGet).json().at("count") == 1);
}

TEST_CASE("who resets a request for a lock of etcd's is not given it") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  const std::string name = R"({"name":"bA=="})";
  const auto held = client.ask("POST", "/v3/lock/lock", name).json();
  const auto reset = client.request("POST", "/v3/lock/lock", name);
  const auto waiting = [&] {
    return client.ask("POST", "/v3/kv/range", R"({"key":"bC8=","range_end":"bDA="})").json().at("count");
  };
  REQUIRE(http.cluster.run_until([&] { return waiting() == "2"; }));
  client.reset(reset);
  REQUIRE(client.ask("POST", "/v3/lock/unlock", R"({"key":)" + held.at("key").dump() + "}").status == 200);
  CHECK(client.ask("POST", "/v3/lock/lock", name).status == 200);
}

TEST_CASE("a request over HTTP/2 may be as large as one over HTTP/1.1, and no larger") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  CHECK(client.ask("POST", "/v1/config/put", std::string(11 << 20, ' ') + kPut).status == 200);
  const auto told = client.begin("POST", "/v1/config/put", {{"content-length", "100000000"}});
  CHECK(client.answer(told).status == 413);
  CHECK(client.answer(told).error == NGHTTP2_NO_ERROR);
  CHECK(client.ask("POST", "/v1/config/put", std::string(13 << 20, ' ') + kPut).status == 413);
  CHECK(client.ask("POST", "/v1/config/get", kGet).json().at("count") == 1);
}

TEST_CASE("too large a head is refused, and its connection goes on") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  Fields fields;
  for (int i = 0; i < 20; ++i) fields.emplace_back("a", std::string(4000, 'a'));
  CHECK(client.answer(client.request("GET", "/version", "", fields)).status == 431);
  CHECK(client.ask("GET", "/version").status == 200);
}

TEST_CASE("a body over HTTP/2 may wait until it is asked for") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  const auto put = client.begin("POST", "/v1/config/put", {{"expect", "100-continue"}});
  REQUIRE(http.cluster.run_until([&] { return client.answers[put].status == 100; }));
  client.send(put, kPut, true);
  CHECK(client.answer(put).status == 200);
}

TEST_CASE("requests that are never whole are refused before they hold too much") {
  Http2 http;
  Http2Client client(http.cluster, http.port);
  std::vector<Http2Client::Number> requests;
  for (int i = 0; i < 10; ++i) {
    requests.push_back(client.begin("POST", "/v1/config/put"));
    client.send(requests.back(), std::string(10 << 20, ' '), false);
  }
  const auto refused = [&] {
    return std::any_of(requests.begin(), requests.end(),
                       [&](const auto request) { return client.answers[request].status == 503; });
  };
  CHECK(http.cluster.run_until(refused));
  CHECK(client.ask("GET", "/version").status == 200);
}

}  // namespace holdfast::test
