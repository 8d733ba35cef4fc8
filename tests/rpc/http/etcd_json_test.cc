#include <google/protobuf/util/message_differencer.h>

#include <set>
#include <string>

#include "base/text.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/http/gateway/etcd_json.h"
#include "rpc/protocols/http/gateway/etcd_paths.h"
#include "tests/catch.h"

namespace holdfast::rpc::http {
namespace {

using google::protobuf::util::MessageDifferencer;
namespace pb = ::etcdserverpb;

std::string written(const google::protobuf::Message& message) {
  std::string text;
  write_json(message, text);
  return text;
}

template <typename Message>
std::string refusal(std::string_view text) {
  Message message;
  const auto read = read_json(text, message);
  INFO(text);
  REQUIRE(!read);
  CHECK(read.error().code == etcd::Code::kInvalidArgument);
  return read.error().message;
}

pb::TxnRequest transaction() {
  pb::TxnRequest request;
  auto& compare = *request.add_compare();
  compare.set_target(pb::Compare::CREATE);
  compare.set_result(pb::Compare::NOT_EQUAL);
  compare.set_key("\xff\xfe");
  compare.set_create_revision(0);  // of a union: it is there, though it has its default
  auto& put = *request.add_success()->mutable_request_put();
  put.set_key("a");
  put.set_value(std::string("\0\x01", 2));
  put.set_lease(7587862094834237451);
  request.add_failure()->mutable_request_range()->set_keys_only(true);
  return request;
}

}  // namespace

TEST_CASE("etcd's messages are written as its gateway does") {
  CHECK(written(pb::PutResponse()) == "{}");
  pb::RangeResponse range;
  range.mutable_header()->set_cluster_id(~std::uint64_t{0});
  range.add_kvs()->set_key("foo");
  range.set_count(1);
  CHECK(written(range) ==
        R"({"header":{"cluster_id":"18446744073709551615"},"kvs":[{"key":"Zm9v"}],"count":"1"})");
  CHECK(written(transaction()) ==
        R"({"compare":[{"result":"NOT_EQUAL","target":"CREATE","key":"//4=","create_revision":"0"}],)"
        R"("success":[{"request_put":{"key":"YQ==","value":"AAE=","lease":"7587862094834237451"}}],)"
        R"("failure":[{"request_range":{"keys_only":true}}]})");
}

TEST_CASE("what is written is read again, and so are other ways to say it") {
  const pb::TxnRequest expected = transaction();
  for (const std::string& text :
       {written(expected),
        std::string(
            R"({"compare":[{"result":3,"target":"CREATE","key":"__4","createRevision":0}],"other":[{}],
          "success":[{"requestPut":{"key":"YQ","value":"AAE","lease":7587862094834237451,"prevKv":false}}],
          "failure":[{"request_range":{"keysOnly":true,"range_end":null}}]})")}) {
    pb::TxnRequest read;
    REQUIRE(read_json(text, read));
    CHECK(MessageDifferencer::Equals(read, expected));
  }
  pb::RangeRequest range;
  CHECK(read_json(" \n", range));
  CHECK(read_json(R"({"limit":5.0,"revision":"-1"})", range));
  CHECK(range.limit() == 5);
  CHECK(range.revision() == -1);
}

TEST_CASE("invalid JSON is refused with its place") {
  CHECK(refusal<pb::PutRequest>(R"({"key":)").starts_with("invalid JSON: parse error at line 1, column 8"));
  CHECK(refusal<pb::PutRequest>("[]") == "invalid JSON: must be an object");
  CHECK(refusal<pb::PutRequest>(R"({"key":"***"})") == "invalid JSON: key: must be a string in base64");
  CHECK(refusal<pb::PutRequest>(R"({"key":5})") == "invalid JSON: key: must be a string in base64");
  CHECK(refusal<pb::PutRequest>(R"({"lease":"9223372036854775808"})") ==
        "invalid JSON: lease: must be a whole number of 64 bits");
  CHECK(refusal<pb::PutRequest>(R"({"lease":1.5})") ==
        "invalid JSON: lease: must be a whole number of 64 bits");
  CHECK(refusal<pb::PutRequest>(R"({"prev_kv":1})") == "invalid JSON: prev_kv: must be true or false");
  CHECK(refusal<pb::TxnRequest>(R"({"compare":{}})") == "invalid JSON: compare: must be a list");
  // It must not be taken for the first one there is.
  CHECK(refusal<pb::TxnRequest>(R"({"compare":[{},{"result":"EQAUL"}]})") ==
        "invalid JSON: compare[1].result: must be one of EQUAL, GREATER, LESS, NOT_EQUAL");
  std::string nested;
  for (int i = 0; i < 1000; ++i) nested += R"({"success":[{"request_txn":)";
  nested += "{}";
  for (int i = 0; i < 1000; ++i) nested += "}]}";
  CHECK(refusal<pb::TxnRequest>(nested).ends_with("nested too deeply"));
}

TEST_CASE("base64 is read in both alphabets, and nothing else is") {
  std::string bytes;
  for (int i = 0; i < 70; ++i) {
    std::string text;
    write_base64(bytes, text);
    CHECK(text.size() % 4 == 0);
    std::string read;
    CHECK(read_base64(text, read));
    CHECK(read == bytes);
    // As Ruby's encode64 and Python's encodebytes write it.
    for (std::size_t end = 60; end < text.size(); end += 61) text.insert(end, "\n");
    read.clear();
    CHECK(read_base64(text + "\r\n", read));
    CHECK(read == bytes);
    bytes += static_cast<char>(i * 37);
  }
  for (const std::string_view text : {"a", "ab=", "a===", "ab c", "ab\n=", "====", "abcde"}) {
    std::string read;
    CHECK(!read_base64(text, read));
  }
}

TEST_CASE("objects are found in a text that comes in pieces") {
  const std::string text = R"( {"a":"}\"{"} {"b":[{}]}{})";
  for (std::size_t piece = 1; piece <= text.size(); ++piece) {
    JsonObjects objects;
    std::string found;
    for (std::size_t at = 0; at < text.size(); at += piece) {
      objects.add(std::string_view(text).substr(at, piece));
      for (std::string object; objects.next(object);) found += "<" + object + ">";
    }
    CHECK(found == R"(< {"a":"}\"{"}>< {"b":[{}]}><{}>)");
    CHECK(objects.rest().empty());
  }
  JsonObjects broken;
  broken.add(R"({"a": )");
  std::string object;
  CHECK(!broken.next(object));
  CHECK(broken.rest() == R"({"a": )");
}

TEST_CASE("every method of etcd's API has a path in the gateway, but for those of gRPC alone") {
  std::set<std::string> reached;
  for (const std::string path : {"kv/range",
                                 "kv/put",
                                 "kv/deleterange",
                                 "kv/txn",
                                 "kv/compaction",
                                 "watch",
                                 "lease/grant",
                                 "lease/revoke",
                                 "lease/keepalive",
                                 "lease/timetolive",
                                 "lease/leases",
                                 "kv/lease/revoke",
                                 "kv/lease/timetolive",
                                 "kv/lease/leases",
                                 "cluster/member/add",
                                 "cluster/member/remove",
                                 "cluster/member/update",
                                 "cluster/member/list",
                                 "cluster/member/promote",
                                 "maintenance/alarm",
                                 "maintenance/status",
                                 "maintenance/defragment",
                                 "maintenance/hash",
                                 "maintenance/hashkv",
                                 "maintenance/snapshot",
                                 "maintenance/transfer-leadership",
                                 "maintenance/downgrade",
                                 "auth/enable",
                                 "auth/disable",
                                 "auth/status",
                                 "auth/authenticate",
                                 "auth/user/add",
                                 "auth/user/get",
                                 "auth/user/list",
                                 "auth/user/delete",
                                 "auth/user/changepw",
                                 "auth/user/grant",
                                 "auth/user/revoke",
                                 "auth/role/add",
                                 "auth/role/get",
                                 "auth/role/list",
                                 "auth/role/delete",
                                 "auth/role/grant",
                                 "auth/role/revoke",
                                 "lock/lock",
                                 "lock/unlock",
                                 "election/campaign",
                                 "election/proclaim",
                                 "election/leader",
                                 "election/observe",
                                 "election/resign"}) {
    INFO(path);
    const std::string_view grpc = grpc_path("/v3/" + path);
    REQUIRE(!grpc.empty());
    CHECK(grpc_path("/v3beta/" + path) == grpc);
    const etcd::Method* const method = etcd::find_method(grpc);
    if (path == "maintenance/downgrade") {  // answered as unknown: clients then do without
      CHECK(!method);
      continue;
    }
    REQUIRE(method);
    CHECK(takes_stream("/v3/" + path) == method->streams_requests);
    reached.emplace(grpc);
  }
  for (const etcd::Method* const method : etcd::all_methods()) {
    if (method->service == "grpc.health.v1.Health") continue;
    const std::string path = "/" + std::string(method->service) + "/" + std::string(method->name);
    INFO(path);
    CHECK(reached.contains(path));
  }
  CHECK(grpc_path("/v3/kv/none").empty());
  CHECK(grpc_path("/v2/kv/range").empty());
}

}  // namespace holdfast::rpc::http
