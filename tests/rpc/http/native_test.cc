#include <kj/compat/http.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "rpc/protocols/http/routes.h"
#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/request.h"
#include "rpc/protocols/http/v1/native_methods.h"
#include "schema/streams.capnp.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;

struct Answered {
  unsigned status = 0;
  std::string body;
  Json json() const { return Json::parse(body); }
  std::string code() const { return json().at("error").at("code"); }
  std::string message() const { return json().at("error").at("message"); }
};

/// A transport without a socket, which passes the requests of a kj::HttpClient to a member's routes.
class DirectChannel final : public kj::HttpService, private rpc::http::Channel {
 public:
  DirectChannel(Cluster& cluster, rpc::ProtocolContext& context)
      : rpc::http::Channel(cluster.loop.timer(), {}), routes_(context, {}, context.admit({"127.0.0.1:1"})) {}

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& /*headers*/,
                            kj::AsyncInputStream& body, Response& response) override {
    auto direct = kj::heap<DirectRequest>(timer, url, body, routes_);
    direct->verb = verb;
    auto served = routes_.serve(*this, *direct, response);
    return served.attach(kj::mv(direct));
  }
  void close() { notify_closing(); }

 private:
  class DirectRequest final : public rpc::http::HttpRequest {
   public:
    DirectRequest(kj::Timer& timer_in, kj::StringPtr url, kj::AsyncInputStream& content,
                  const rpc::http::Routes& routes)
        : HttpRequest(timer_in), content_(content) {
      finish_head(url.cStr(), routes);
    }

   private:
    void send_continue() override {}
    kj::Promise<std::size_t> read_content(void* buffer, std::size_t least, std::size_t most) override {
      return content_.tryRead(buffer, least, most);
    }
    kj::Maybe<std::uint64_t> tryGetLength() override { return content_.tryGetLength(); }

    kj::AsyncInputStream& content_;
  };

  rpc::http::Routes routes_;
};

/// One caller of a member's /v1/.
class Http {
 public:
  explicit Http(Cluster& cluster, Member& member)
      : cluster_(cluster), channel_(cluster, member.server->protocols()) {}

  kj::Promise<kj::HttpClient::Response> send(kj::HttpMethod verb, const std::string& path,
                                             const std::string& body) {
    auto request =
        client_->request(verb, path.c_str(), kj::HttpHeaders(rpc::http::header_table()), body.size());
    if (body.empty()) return kj::mv(request.response);
    auto text = kj::heap<std::string>(body);
    // A request may be refused before all of it was read.
    auto written = request.body->write(text->data(), text->size())
                       .attach(kj::mv(request.body), kj::mv(text))
                       .eagerlyEvaluate([](kj::Exception&&) {});
    return request.response.attach(kj::mv(written));
  }
  Answered ask(kj::HttpMethod verb, const std::string& path, const std::string& body = "") {
    auto response = cluster_.wait(send(verb, path, body));
    const kj::String text = cluster_.wait(response.body->readAllText());
    return {response.statusCode, text.cStr()};
  }
  Answered post(const std::string& method, const std::string& body = "") {
    return ask(kj::HttpMethod::POST, "/v1/" + method, body);
  }
  /// What it answers with; the test fails if it is refused.
  Json ok(const std::string& method, const Json& params = Json::object()) {
    const Answered answered = post(method, params.dump());
    INFO(method << ": " << answered.body);
    REQUIRE(answered.status == 200);
    return answered.json();
  }
  /// The message with which such a body is refused.
  std::string refusal(const std::string& method, const std::string& body) {
    const Answered answered = post(method, body);
    INFO(method << " " << body.substr(0, 200) << ": " << answered.body);
    REQUIRE(answered.status == 400);
    REQUIRE(answered.code() == "invalid_argument");
    return answered.message();
  }
  void leave() { channel_.close(); }

 private:
  Cluster& cluster_;
  DirectChannel channel_;
  kj::Own<kj::HttpClient> client_ = kj::newHttpClient(channel_);
};

/// The server-sent events of a response.
class Events {
 public:
  struct Event {
    std::string name;
    Json data;
  };

  Events(Cluster& cluster, kj::HttpClient::Response response)
      : cluster_(cluster), response_(kj::mv(response)) {
    REQUIRE(response_.statusCode == 200);
  }

  /// Returns: nullopt at the end of the stream.
  std::optional<Event> next() {
    std::size_t end = 0;
    while ((end = text_.find("\n\n")) == std::string::npos) {
      char piece[1024];
      const std::size_t read = cluster_.wait(response_.body->tryRead(piece, 1, sizeof piece));
      if (read == 0) return std::nullopt;
      text_.append(piece, read);
    }
    const std::string event = text_.substr(0, end);
    text_.erase(0, end + 2);
    const std::size_t data = event.find("\ndata: ");
    REQUIRE(event.starts_with("event: "));
    REQUIRE(data != std::string::npos);
    return Event{event.substr(7, data - 7), Json::parse(event.substr(data + 7))};
  }
  /// The next one that tells of changes.
  Json changes() {
    for (;;) {
      const auto event = next();
      REQUIRE(event);
      REQUIRE(event->name == "changes");
      if (!event->data.at("changes").empty()) return event->data.at("changes");
    }
  }

 private:
  Cluster& cluster_;
  kj::HttpClient::Response response_;
  std::string text_;
};

TEST_CASE("a key is written, read and deleted in JSON", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const Json put = http.ok("config/put", {{"put", {{"key", "app/color"}, {"value", "blue"}}}});
  const std::uint64_t revision = put.at("revision");
  CHECK(revision > 0);

  const Json range = http.ok("config/get", {{"get", {{"range", {{"prefix", "app/"}}}}}});
  CHECK(range.at("count") == 1);
  CHECK(range.at("more") == false);
  const Json& entry = range.at("entries").at(0);
  CHECK(entry.at("key") == "app/color");
  CHECK(entry.at("value") == "blue");
  CHECK(entry.at("modRevision") == revision);

  CHECK(http.ok("config/delete", {{"delete", {{"range", {{"key", "app/color"}}}}}}).at("deleted") == 1);
  CHECK(http.ok("config/get", {{"get", {{"range", {{"prefix", ""}}}}}}).at("entries").empty());
}

TEST_CASE("bytes and characters arrive as they were sent", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  // Python's json module writes characters beyond 16 bits as two.
  REQUIRE(
      http.post("config/put", R"({"put":{"key":"a","value":"\ud83d\ude00 \u00e9\n\"\\\u0001"}})").status ==
      200);
  REQUIRE(http.post("config/put", R"({"put":{"key":{"base64":"Yv8="},"value":{"base64":"AP8="}}})").status ==
          200);
  const Json entries = http.ok("config/get", {{"get", {{"range", {{"prefix", ""}}}}}}).at("entries");
  REQUIRE(entries.size() == 2);
  CHECK(entries[0].at("value") == "\xf0\x9f\x98\x80 \xc3\xa9\n\"\\\x01");
  CHECK(entries[1].at("key") == Json{{"base64", "Yv8="}});
  CHECK(entries[1].at("value") == Json{{"base64", "AP8="}});
}

TEST_CASE("64-bit numbers arrive whole, as numbers and as strings", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  // One more than a double can tell from its neighbour.
  const Json large = http.ok("leases/grant", {{"ttlMs", 60'000}, {"lease", 9007199254740993}});
  CHECK(large.at("lease") == "9007199254740993");
  CHECK(http.ok("leases/show", {{"lease", "9007199254740993"}}).at("ttlMs") == 60'000);
  CHECK(http.ok("leases/show", {{"lease", 9007199254740993}}).at("lease") == "9007199254740993");
  CHECK(http.post("leases/show", R"({"lease":9007199254740992})").code() == "lease_not_found");
}

TEST_CASE("a list that is cut has the request for what follows", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  // Two of them fill an answer.
  const std::string value(600'000, 'v');
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    http.ok("config/put", {{"put", {{"key", key}, {"value", value}}}});
  }
  const std::uint64_t revision = http.ok("cluster/revision").at("revision");
  const auto pages = [&](const std::string& method, Json request, const std::string& list,
                         const auto& key_of) {
    std::string keys;
    int count = 0;
    for (bool more = true; more; ++count) {
      REQUIRE(count < 6);
      const Json answer = http.ok(method, request);
      for (const Json& entry : answer.at(list)) keys += key_of(entry);
      more = answer.at("more");
      CHECK(answer.contains("next") == more);
      if (more) request = answer.at("next");
      if (list == "entries") CHECK(answer.at("revision") == revision);
      // It is in no later page.
      http.ok("config/put", {{"put", {{"key", "d2"}, {"value", "new"}}}});
    }
    CHECK(count > 1);
    return keys;
  };
  const auto key = [](const Json& entry) { return entry.at("key").get<std::string>(); };
  Json get = {{"range", {{"prefix", ""}}}};
  SECTION("of keys") { CHECK(pages("config/get", {{"get", get}}, "entries", key) == "abcde"); }
  SECTION("of keys after some others") {
    get["skip"] = 2;
    CHECK(pages("config/get", {{"get", get}}, "entries", key) == "cde");
  }
  SECTION("of keys in another order, so many at a time") {
    get.update({{"descending", true}, {"limit", 2}, {"keysOnly", true}});
    CHECK(pages("config/get", {{"get", get}}, "entries", key) == "edcba");
  }
  SECTION("of changes") {
    const Json changes = {{"range", {{"prefix", ""}}}, {"limit", 2}};
    CHECK(pages("config/changes", changes, "changes",
                [&](const Json& change) { return key(change.at("entry")); }) == "edcba");
  }
}

TEST_CASE("lists say of which revision they are", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  http.ok("leases/grant", {{"ttlMs", 60'000}, {"lease", 1}});
  http.ok("locks/acquire", {{"acquire", {{"lock", "deploy"}, {"lease", 1}}}});
  http.ok("config/put", {{"put", {{"key", "a"}, {"value", "1"}}}});
  const Json revision = http.ok("cluster/revision").at("revision");
  CHECK(http.ok("leases/list").at("revision") == revision);
  CHECK(http.ok("locks/show").at("revision") == revision);
  CHECK(http.ok("registry/services").at("revision") == revision);
  CHECK(http.ok("registry/resolve", {{"service", "web"}}).at("revision") == revision);
  CHECK(http.ok("config/changes", {{"range", {{"prefix", ""}}}}).at("revision") == revision);
}

TEST_CASE("who keeps a lease alive that has ended is told so", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  http.ok("leases/grant", {{"ttlMs", 60'000}, {"lease", 1}});
  http.ok("leases/grant", {{"ttlMs", 60'000}, {"lease", 2}});
  http.ok("leases/revoke", {{"lease", 2}});
  const Json kept = http.ok("leases/keepAlive", {{"leases", {1, 2}}});
  CHECK(kept.at("ttlMs") == Json{60'000, 0});
  CHECK(kept.at("ended") == Json{2});
  CHECK(http.ok("leases/keepAlive", {{"leases", {1}}}).at("ended").empty());
}

TEST_CASE("a lock is taken, refused to others and released", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const Json lease = http.ok("leases/grant", {{"ttlMs", 60'000}}).at("lease");
  const Json other = http.ok("leases/grant", {{"ttlMs", 60'000}}).at("lease");
  const Json grant = http.ok("locks/acquire", {{"acquire", {{"lock", "deploy"}, {"lease", lease}}}});
  const Answered refused =
      http.post("locks/acquire", Json{{"acquire", {{"lock", "deploy"}, {"lease", other}}}}.dump());
  CHECK(refused.status == 409);
  CHECK(refused.code() == "lock_held");
  // A write that holds only while the lock is held with that token.
  const Json guarded =
      http.ok("config/transact",
              {{"transaction",
                {{"compares", {{{"range", {{"key", "deploy"}}}, {"lockToken", grant.at("token")}}}},
                 {"then", {{{"put", {{"key", "version"}, {"value", "2"}}}}}},
                 {"otherwise", {{{"get", {{"range", {{"key", "version"}}}}}}}}}}});
  CHECK(guarded.at("succeeded") == true);
  http.ok("locks/release", {{"lock", "deploy"}, {"token", grant.at("token")}});
  CHECK(http.ok("locks/show", {{"lock", "deploy"}}).at("locks").empty());
}

TEST_CASE("a service is registered and found", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const Json lease = http.ok("leases/grant", {{"ttlMs", 60'000}}).at("lease");
  http.ok("registry/register", {{"service", "web"},
                                {"instance",
                                 {{"id", "web-1"},
                                  {"address", "127.0.0.1"},
                                  {"port", 8081},
                                  {"tags", {"blue"}},
                                  {"metadata", {{{"key", "zone"}, {"value", "a"}}}},
                                  {"health", "warning"},
                                  {"lease", lease}}}});
  const Json found = http.ok("registry/resolve", {{"service", "web"}, {"filter", {{"tags", {"blue"}}}}});
  REQUIRE(found.at("instances").size() == 1);
  CHECK(found.at("instances")[0].at("health") == "warning");
  CHECK(found.at("instances")[0].at("metadata") == Json{{{"key", "zone"}, {"value", "a"}}});
}

TEST_CASE("methods without an outcome answer with their results", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  CHECK(http.ok("cluster/whoAmI").at("address") == "127.0.0.1:1");
  CHECK(http.ok("cluster/self").at("member").at("role") == "leader");
}

TEST_CASE("a refusal names the field and what it may be", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const auto refused = [&](const std::string& method, const std::string& body, const std::string& part) {
    CHECK_THAT(http.refusal(method, body), Catch::Contains(part));
  };
  refused("config/put", "{", "not JSON");
  refused("config/put", "[]", "not an object");
  refused("config/put", "put=1", "not JSON");
  refused("config/put", std::string("\xff\xfe{\0}\0", 6), "not UTF-8");
  refused("config/put", std::string(100'000, '['), "nested too deeply");
  refused("config/put", R"({"putt":{}})", R"(unknown field "putt"; valid fields: "call", "put")");
  refused("config/put", R"({"put":{"key":"a","valeu":"b"}})", R"("put" has an unknown field "valeu")");
  refused("config/put", R"({"put":{"key":7}})", R"("put.key" is 7)");
  refused("config/put", R"({"put":{"key":{"base64":"!"}}})", R"("put.key" is not base64)");
  refused("config/put", R"({"put":{"conditional":1}})", R"("put.conditional" is 1, not true or false)");
  refused("config/put", R"({"put":{"lease":-1}})", R"("put.lease" is -1)");
  refused("config/put", R"({"put":{"lease":18446744073709551616}})", R"("put.lease" is 1.8)");
  refused("config/put", R"({"call":{"timeoutMs":1.5}})", R"("call.timeoutMs" is 1.5, not a whole number)");
  refused("config/put", R"({"call":{"timeoutMs":4294967296}})", "from 0 to 4294967295");
  refused("registry/register", R"({"instance":{"health":"fine"}})", R"("passing", "warning", "critical")");
  refused("registry/register", R"({"instance":{"tags":["a",1]}})", R"("instance.tags[1]" is 1)");
  refused("config/watch", R"({"range":{"key":"a"},"watcher":{}})", R"(unknown field "watcher")");
  refused("config/transact", R"({"transaction":{"then":[{}]}})",
          R"("transaction.then[0]" needs exactly one of)");
}

TEST_CASE("who forgets the end of a range deletes nothing", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  http.ok("config/put", {{"put", {{"key", "a"}, {"value", "1"}}}});
  for (const char* const body : {"", "{}", R"({"delete":{}})", R"({"delete":null})",
                                 R"({"delete":{"range":{}}})", R"({"delete":{"range":{"begin":"a"}}})"}) {
    CHECK_THAT(http.refusal("config/delete", body), Catch::Contains("delete.range"));
  }
  CHECK(http.ok("config/get", {{"get", {{"range", {{"prefix", ""}}}}}}).at("count") == 1);
}

TEST_CASE("what is not there is said so", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  CHECK(http.post("config/putt").status == 404);
  CHECK(http.post("here/config").status == 404);
  CHECK(http.ask(kj::HttpMethod::GET, "/v1/config/get").status == 405);
  const std::string large(3 * cluster.leader().server->context().limits.frame_bytes() + 1, ' ');
  const Answered refused = http.post("config/put", large);
  CHECK(refused.status == 413);
  CHECK(refused.code() == "limit_exceeded");
}

TEST_CASE("a watch of keys is a stream of events", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const std::uint64_t revision =
      http.ok("config/put", {{"put", {{"key", "app/a"}, {"value", "1"}}}}).at("revision");
  const std::string body = Json{{"range", {{"prefix", "app/"}}}, {"startRevision", revision}}.dump();
  Events events(cluster, cluster.wait(http.send(kj::HttpMethod::POST, "/v1/config/watch", body)));
  const auto started = events.next();
  REQUIRE(started);
  CHECK(started->name == "started");
  CHECK(started->data.at("startRevision") == revision);
  CHECK(events.changes().at(0).at("entry").at("key") == "app/a");

  http.ok("config/put", {{"put", {{"key", "other"}, {"value", "1"}}}});
  http.ok("config/delete", {{"delete", {{"range", {{"key", "app/a"}}}}}});
  CHECK(events.changes().at(0).at("deleted") == true);

  http.leave();
  while (events.next()) {
  }
  // Nobody watches any more: nothing waits for this to be read.
  http.ok("config/put", {{"put", {{"key", "app/b"}, {"value", "1"}}}});
}

TEST_CASE("who reads a watch late holds up nobody, and misses nothing", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const char* const body = R"({"range":{"prefix":"k"}})";
  Events events(cluster, cluster.wait(http.send(kj::HttpMethod::POST, "/v1/config/watch", body)));
  constexpr int kWrites = 100;
  for (int i = 0; i < kWrites; ++i) {
    http.ok("config/put", {{"put", {{"key", "k"}, {"value", std::to_string(i)}}}});
  }
  REQUIRE(events.next()->name == "started");
  int next = 0;
  while (next < kWrites) {
    for (const Json& change : events.changes()) {
      REQUIRE(change.at("entry").at("value") == std::to_string(next++));
    }
  }
}

TEST_CASE("a watch that cannot begin is refused, not begun", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  for (int i = 0; i < 3; ++i) http.ok("config/put", {{"put", {{"key", "a"}, {"value", "1"}}}});
  http.ok("config/compact");
  const Json params = {{"range", {{"key", "a"}}}, {"startRevision", 1}, {"seen", {{"clusterId", "77"}}}};
  const Answered refused = http.post("config/watch", params.dump());
  CHECK(refused.status == 409);
  CHECK(refused.code() == "history_changed");
  // What is over as soon as it has begun says why.
  const std::string early = Json{{"range", {{"key", "a"}}}, {"startRevision", 1}}.dump();
  auto response = cluster.wait(http.send(kj::HttpMethod::POST, "/v1/config/watch", early));
  const Json said = response.statusCode == 200 ? [&] {
    Events events(cluster, kj::mv(response));
    REQUIRE(events.next()->name == "started");
    const auto ended = events.next();
    REQUIRE(ended);
    CHECK(ended->name == "ended");
    CHECK(!events.next());
    return ended->data.at("error");
  }()
                                               : Json::parse(cluster.wait(response.body->readAllText()).cStr()).at("error");
  CHECK(said.at("code") == "compacted");
  CHECK(said.at("revision") > 1);
}

TEST_CASE("a watch of a service begins with its instances", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  const Json lease = http.ok("leases/grant", {{"ttlMs", 60'000}}).at("lease");
  const Json instance = {{"id", "web-1"}, {"address", "127.0.0.1"}, {"port", 8081}, {"lease", lease}};
  http.ok("registry/register", {{"service", "web"}, {"instance", instance}});
  Events events(cluster,
                cluster.wait(http.send(kj::HttpMethod::POST, "/v1/registry/watch", R"({"service":"web"})")));
  REQUIRE(events.next()->name == "started");
  CHECK(events.changes().at(0).at("instance").at("id") == "web-1");
  http.ok("leases/revoke", {{"lease", lease}});
  CHECK(events.changes().at(0).at("removed") == true);
}

TEST_CASE("a backup is a download", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  cluster.leader().backups.content = std::string(3'000'000, 'x');
  const Answered backup = http.post("cluster/backup");
  CHECK(backup.status == 200);
  CHECK(backup.body.starts_with(cluster.leader().backups.content));
  CHECK(backup.body.size() > cluster.leader().backups.content.size());
  CHECK(cluster.run_until([&] { return cluster.leader().backups.files.empty(); }));
}

void collect_references(const Json& value, std::set<std::string>& out) {
  if (value.is_object() && value.contains("$ref")) out.insert(value.at("$ref"));
  if (value.is_structured()) {
    for (const Json& inner : value) collect_references(inner, out);
  }
}

TEST_CASE("the schema's methods are all there, and described", "[http]") {
  Cluster cluster;
  Http http(cluster, cluster.leader());
  std::size_t methods = 0;
  for (const auto interface :
       {capnp::Schema::from<schema::Leases>(), capnp::Schema::from<schema::Config>(),
        capnp::Schema::from<schema::Registry>(), capnp::Schema::from<schema::Locks>(),
        capnp::Schema::from<schema::Cluster>(), capnp::Schema::from<schema::Auth>(),
        capnp::Schema::from<schema::Events>(), capnp::Schema::from<schema::Streams>()}) {
    methods += interface.getMethods().size();
  }
  const Json list = http.ask(kj::HttpMethod::GET, "/v1/").json();
  CHECK(list.at("methods").size() == methods);
  const Json document = http.ask(kj::HttpMethod::GET, "/v1/openapi.json").json();
  CHECK(document.at("paths").size() == methods);
  std::set<std::string> references;
  collect_references(document, references);
  for (const std::string& reference : references) {
    INFO(reference);
    CHECK(document.contains(Json::json_pointer(reference.substr(1))));
  }
}

}  // namespace
}  // namespace holdfast::test
