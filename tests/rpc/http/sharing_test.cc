#include <algorithm>
#include <string>
#include <utility>

#include "rpc/protocols/etcd/api/watch.pb.h"
#include "tests/catch.h"
#include "tests/rpc/http/http2_client.h"
#include "tests/rpc/http/rights_walk.h"

/// How revocations, quotas and accounts appear to the clients of HTTP and gRPC.
namespace holdfast::test {
namespace {

struct SharedMember : RightsWalk {
  SharedMember() : RightsWalk(1) { restore(); }

  /// Waits until the stream has sent `text`, and returns the response so far.
  const Http2Client::Answer& wait_for(Http2Client::Number stream, const std::string& text) {
    const Http2Client::Answer& answer = client.answers[stream];
    wait_until([&] { return answer.body.find(text) != std::string::npos; });
    return answer;
  }
  static bool has_field(const Http2Client::Answer& answer, const std::string& name,
                        const std::string& value) {
    return std::ranges::find(answer.fields, std::pair(name, value)) != answer.fields.end();
  }
  void revoke_tokens_of_reader() { apply(auth::Change{auth::Change::Action::kEndTokens, "reader"}); }

  HttpPort port{cluster, cluster.leader(), {}, net::Protocol::kHttp2};
  Http2Client client{cluster, port};
};

}  // namespace

TEST_CASE_METHOD(SharedMember, "a revocation ends an HTTP watch with invalid_token") {
  const auto [path, body, opened] = GENERATE(table<std::string, std::string, std::string>(
      {{"/v1/config/watch", R"({"range":{"key":"shop/k"}})", "event: started"},
       {"/v1/streams/watch", R"({"watches":[{"id":"w","keys":{"range":{"key":"shop/k"}}}]})",
        "event: watching"},
       {"/v1/streams/watch", R"({"watches":[{"id":"w","service":{"service":"shop/web"}}]})",
        "event: service"},
       {"/v1/streams/watch", R"({"watches":[{"id":"w","locks":{"lock":"shop/l"}}]})", "event: locks"}}));
  INFO(body);
  const auto stream = client.request("POST", path, body, {{"authorization", "Bearer reader"}});
  wait_for(stream, opened);
  revoke_tokens_of_reader();
  CHECK_THAT(wait_for(stream, "invalid_token").body, Catch::Contains("event: ended"));
}

TEST_CASE_METHOD(SharedMember,
                 "a revocation ends an etcd watch stream with Unavailable, so that clients resume") {
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("shop/k");
  const std::string message = request.SerializeAsString();
  const auto stream = client.begin("POST", "/etcdserverpb.Watch/Watch",
                                   {{"content-type", "application/grpc"}, {"token", "reader"}});
  client.send(stream, std::string(4, '\0') + static_cast<char>(message.size()) + message, false);
  const Http2Client::Answer& answer = client.answers[stream];
  wait_until([&] { return !answer.body.empty(); });
  apply(config::Put{"shop/k", Blob("before"), {}, {}});
  const std::string received = wait_for(stream, "before").body;
  revoke_tokens_of_reader();
  apply(config::Put{"shop/k", Blob("after"), {}, {}});
  wait_until([&] { return has_field(answer, "grpc-status", "14"); });
  CHECK(answer.body == received);  // neither the new value nor a cancellation
}

TEST_CASE_METHOD(SharedMember, "a quota rejects an etcd put with etcd's error and the name of the quota") {
  apply(state::SetQuota{"team", {{*parse_right("write", "keys:shop/")}, 1}});
  const auto& answer = client.answer(
      client.request("POST", "/v3/kv/put", R"({"key":"c2hvcC9r"})", {{"authorization", "writer"}}));
  CHECK(answer.json().at("code") == 8);
  CHECK_THAT(answer.json().at("message").get<std::string>(),
             Catch::StartsWith("etcdserver: mvcc: database space exceeded: quota \"team\""));
}

TEST_CASE_METHOD(SharedMember, "the metrics show quotas and warnings, and name users only on request") {
  rpc::ServiceContext& context = cluster.leader().server->context();
  apply(state::SetQuota{"team", {{*parse_right("write", "keys:shop/")}, 1}});
  context.limit_warnings.update(context.member, cluster.loop.now(), cluster.logging);
  REQUIRE(client.answer(client.request("POST", "/v1/leases/list", "{}", {{"authorization", "Bearer owner"}}))
              .status == 200);
  CHECK_THAT(client.ask("GET", "/metrics").body,
             Catch::Contains("\nholdfast_limit_warning{name=\"quota_near_limit\"} 1\n") &&
                 Catch::Contains("\nholdfast_quota_limit_bytes{quota=\"team\"} 1\n") &&
                 !Catch::Contains("owner"));
  context.server.has_user_metrics = true;
  CHECK_THAT(client.ask("GET", "/metrics").body,
             Catch::Contains("\nholdfast_user_requests_total{user=\"owner\"} 1\n") &&
                 Catch::Contains("\nholdfast_user_leases{user=\"owner\"} 1\n"));
}

}  // namespace holdfast::test
