#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "base/text.h"
#include "rpc/protocols/etcd/method.h"
#include "tests/catch.h"
#include "tests/rpc/http/connections.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;

std::string encoded(std::string_view bytes) {
  std::string text;
  write_base64(bytes, text);
  return text;
}

Json pair(std::string_view key, std::string_view value) {
  return {{"key", encoded(key)}, {"value", encoded(value)}};
}

Json ok(HttpClient& client, const std::string& path, const Json& request) {
  const auto answer = client.post("/v3/" + path, request.dump());
  INFO(path << ": " << answer.body);
  REQUIRE(answer.status == 200);
  return answer.json();
}

/// What a chunked answer has, when it is whole.
std::string chunked_body(HttpClient& client) {
  REQUIRE(client.wait_for("\r\n0\r\n\r\n"));
  std::string rest = client.incoming.substr(client.incoming.find("\r\n\r\n") + 4);
  std::string body;
  while (true) {
    const std::size_t line = rest.find("\r\n");
    const std::size_t size = std::stoul(rest.substr(0, line), nullptr, 16);
    if (size == 0) return body;
    body += rest.substr(line + 2, size);
    rest.erase(0, line + 2 + size + 2);
  }
}

}  // namespace

TEST_CASE("keys are written and read through the gateway") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient client(cluster, port);
  const Json put = ok(client, "kv/put", pair("a", "1"));
  CHECK(put.at("header").at("revision").is_string());
  const Json range = ok(client, "kv/range", {{"key", encoded("a")}});
  CHECK(range.at("count") == "1");
  CHECK(range.at("kvs").size() == 1);
  CHECK(range["kvs"][0].at("value") == encoded("1"));
  CHECK(range["kvs"][0].at("mod_revision") == put["header"]["revision"]);
  CHECK(!range.contains("more"));

  const auto refused = client.post("/v3/kv/range", "{}");
  CHECK(refused.status == 400);
  CHECK(refused.json() == Json{{"error", "etcdserver: key is not provided"},
                               {"message", "etcdserver: key is not provided"},
                               {"code", 3},
                               {"details", Json::array()}});
}

TEST_CASE("a range larger than what is sent at once arrives whole") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient client(cluster, port);
  const std::string value(50'000, 'v');
  for (int i = 0; i < 20; ++i) ok(client, "kv/put", pair("k" + std::to_string(10 + i), value));
  client.send(
      HttpClient::post_text("/v3/kv/range", Json{{"key", encoded("k")}, {"range_end", encoded("l")}}.dump()));
  const Json range = Json::parse(chunked_body(client));
  CHECK(range.at("count") == "20");
  REQUIRE(range.at("kvs").size() == 20);
  for (int i = 0; i < 20; ++i) {
    CHECK(range["kvs"][i].at("key") == encoded("k" + std::to_string(10 + i)));
    CHECK(range["kvs"][i].at("value") == encoded(value));
  }
}

TEST_CASE("a watch tells each change on a line of its own, until its caller has gone") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient watcher(cluster, port);
  const std::string create = Json{{"create_request", {{"key", encoded("a")}}}}.dump();
  watcher.send(HttpClient::post_text("/v3/watch", create));
  REQUIRE(watcher.wait_for("\"created\":true}}\n"));
  CHECK(watcher.incoming.find("Transfer-Encoding: chunked") != std::string::npos);
  HttpClient client(cluster, port);
  ok(client, "kv/put", pair("a", "1"));
  REQUIRE(watcher.wait_for(encoded("1")));
  REQUIRE(port.connections.size() == 2);
  CHECK(!port.connections[1]->owes_answers());
  watcher.end();
  CHECK(watcher.wait_for_end());
  CHECK(cluster.run_until([&] { return port.connections.size() == 1; }));
  // What counts as a failure of this member calls people at night.
  const auto& handled = cluster.leader()
                            .server->context()
                            .counters.grpc[rpc::etcd::find_method("/etcdserverpb.Watch/Watch")]
                            .handled;
  CHECK(handled[static_cast<std::size_t>(rpc::etcd::Code::kCancelled)].value() == 1);
  CHECK(handled[static_cast<std::size_t>(rpc::etcd::Code::kUnavailable)].value() == 0);
}

TEST_CASE("large events arrive complete through the gateway, before the error that ends the stream") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient watcher(cluster, port);
  const Json create = {{"key", encoded("a")}, {"range_end", encoded("c")}, {"prev_kv", true}};
  HttpClient client(cluster, port);
  const std::string value(700'000, 'v');
  for (const char* key : {"a", "b"}) ok(client, "kv/put", pair(key, value));
  watcher.send(HttpClient::post_text("/v3/watch", Json{{"create_request", create}}.dump()));
  REQUIRE(watcher.wait_for("\"created\":true}}\n"));
  client.send(HttpClient::post_text("/v3/kv/deleterange", create.dump()));
  REQUIRE(watcher.wait_for("\"events\""));
  for (const auto& [number, connection] : port.connections) connection->stop();

  std::istringstream body(chunked_body(watcher));
  std::vector<Json> lines;
  for (std::string line; std::getline(body, line);) lines.push_back(Json::parse(line));
  REQUIRE(lines.size() == 3);
  const Json& events = lines[1].at("result").at("events");
  REQUIRE(events.size() == 2);
  CHECK(events[1].at("type") == "DELETE");
  CHECK(events[1].at("kv") == Json{{"key", encoded("b")}, {"mod_revision", "4"}});
  CHECK((events[1].at("prev_kv").at("value") == encoded(value)));
  CHECK(lines[2].contains("error"));
}

TEST_CASE("a lock, or an election, is won by who still waits, not by who has hung up") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient client(cluster, port);
  const bool is_lock = GENERATE(true, false);
  const std::string path = is_lock ? "lock/lock" : "election/campaign";
  const Json asked = {{"name", encoded("l")}};
  const Json first = ok(client, path, asked);
  HttpClient hung_up(cluster, port);
  hung_up.send(HttpClient::post_text("/v3/" + path, asked.dump()));
  const Json queue = {{"key", encoded("l/")}, {"range_end", encoded("l0")}};
  REQUIRE(cluster.run_until([&] { return ok(client, "kv/range", queue).at("count") == "2"; }));
  hung_up.end();
  REQUIRE(hung_up.wait_for("the caller has closed the connection"));
  is_lock ? ok(client, "lock/unlock", {{"key", first.at("key")}})
          : ok(client, "election/resign", {{"leader", first.at("leader")}});
  ok(client, path, asked);
}

TEST_CASE("a stream takes several requests, and ends with an error that says why") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient client(cluster, port);
  client.send("POST /v3/watch HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
  const auto chunk = [&](const std::string& text) {
    char size[16];
    std::snprintf(size, sizeof size, "%zx\r\n", text.size());
    client.send(size + text + "\r\n");
  };
  chunk(R"({"create_request":{"key":"YQ=="}}{"create_request":{"ke)");
  REQUIRE(client.wait_for("\"created\":true"));
  chunk(R"(y":"Yg==","watch_id":"7"}})");
  REQUIRE(client.wait_for(R"("watch_id":"7")"));
  SECTION("of a request") {
    chunk("]");
    REQUIRE(client.wait_for(R"({"error":{"grpc_code":3,"http_code":400,"message":"invalid JSON: )"));
  }
  SECTION("of a member that stops") {
    port.connections[1]->stop();
    REQUIRE(client.wait_for(
        R"({"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: server stopped")"));
  }
  CHECK(client.wait_for("\r\n0\r\n\r\n"));
}

TEST_CASE("health is told as etcd does, and with this member's conditions") {
  Cluster cluster(3);
  Member& member = cluster.leader();
  HttpPort port(cluster, member);
  HttpClient client(cluster, port);
  const auto well = client.get("/health");
  CHECK(well.status == 200);
  CHECK(well.json() == Json{{"health", "true"}, {"reason", ""}});
  CHECK(client.get("/livez").body == "ok");
  CHECK(client.get("/readyz").body == "ok");
  CHECK(client.get("/readyz?verbose").body ==
        "[+]serializable_read ok\n[+]linearizable_read ok\n/readyz check passed\n");

  node::Space space;
  space.left = raft::DiskSpace::kLow;
  member.node->space_changed(space);
  const auto full = client.get("/health");
  CHECK(full.status == 503);
  CHECK(full.json().at("health") == "false");
  CHECK(full.json().at("reason").get<std::string>().starts_with("ALARM NOSPACE: "));
  CHECK(client.get("/health?exclude=NOSPACE").body == R"({"health":"true","reason":""})");
  CHECK(client.get("/readyz").status == 503);
  CHECK(client.get("/readyz?exclude=short_of_space").body == "ok");
  CHECK(client.get("/livez").status == 200);

  for (auto& other : cluster.members) {
    if (other.get() != &member) other->kill();
  }
  CHECK(client.get("/health?exclude=NOSPACE").status == 503);
  CHECK(client.get("/health?exclude=NOSPACE&serializable=true").status == 200);
  CHECK(client.get("/readyz?exclude=short_of_space").body.find("[-]linearizable_read failed: ") !=
        std::string::npos);
}

}  // namespace holdfast::test
