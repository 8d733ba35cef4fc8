#include <google/protobuf/descriptor.h>

#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/range_body.h"
#include "tests/fuzz/pieces.h"
#include "tests/fuzz/server_under_fire.h"
#include "tests/fuzz/targets.h"

namespace holdfast::fuzz {

namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using rpc::etcd::Method;

constexpr int kTurnsPerMethod = 20;

/// Takes whatever is answered, and holds it to what a caller relies on.
class Caller final : public rpc::etcd::Responder {
 public:
  explicit Caller(const Method& method) : method_(method) {}
  bool is_over() const { return ended_; }

 private:
  void send(const Message& message) override {
    answered();
    message.SerializeAsString();
  }
  void send(const rpc::etcd::pb::RangeResponse& rest, std::vector<config::KeyValue> keys,
            bool keys_only) override {
    answered();
    const auto count = static_cast<int>(keys.size());
    rpc::etcd::RangeBody body(rest, std::move(keys), keys_only);
    std::string bytes;
    while (!body.is_done()) body.append_to(bytes);
    rpc::etcd::pb::RangeResponse whole;
    INVARIANT(bytes.size() == body.bytes(), "an answer has the length that it began with");
    INVARIANT(whole.ParseFromString(bytes) && whole.kvs_size() == count, "an answer can be read");
  }
  void send(const Message& rest, std::shared_ptr<rpc::etcd::WatchEvents> events) override {
    answered();
    std::string bytes;
    auto encode = rpc::etcd::WatchEvents::encode(events, rpc::etcd::WatchEvents::kProtobuf);
    while (!encode(bytes)) continue;
    INVARIANT(bytes.size() == events->protobuf_bytes(), "events have the length that was announced");
    INVARIANT(std::unique_ptr<Message>(rest.New())->ParseFromString(bytes), "events can be read");
  }
  void end(const rpc::etcd::Status& status) override {
    INVARIANT(!std::exchange(ended_, true), "a call ends once");
    INVARIANT(method_.streams_answers || answers_ == (status.is_ok() ? 1 : 0), "one answer, or an error");
  }
  bool has_room() const override { return true; }
  void when_room(Callback<void()>) override { INVARIANT(false, "there is room"); }

  void answered() {
    INVARIANT(!ended_, "nothing follows the end");
    ++answers_;
  }

  const Method& method_;
  int answers_ = 0;
  bool ended_ = false;
};

void call(ServerUnderFire& server, const Method& method, const std::vector<std::string_view>& requests) {
  rpc::ProtocolContext& context = server.begin_input();
  const std::unique_ptr<Message> request(method.request.New());
  const auto read = [&](std::string_view bytes) {
    return request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  };
  if (!method.streams_requests && (requests.empty() || !read(requests.front()))) return;
  Caller caller(method);
  std::unique_ptr<rpc::etcd::Work> work =
      method.begin({context, context.admit({})}, caller, method.streams_requests ? nullptr : request.get());
  if (method.streams_requests && work) {
    for (const std::string_view bytes : requests) {
      if (read(bytes)) work->receive(*request);
    }
    server.turn();
    work->requests_ended();
  }
  for (int turns = 0; turns < kTurnsPerMethod && !caller.is_over(); ++turns) server.turn();
  work.reset();
  server.turn();
}

/// Its first `fields` fields have something in them, and so have the messages in it: some levels of them, for
/// a transaction may have another one.
void fill(Message& message, int fields, int levels = 4) {
  if (levels == 0) return;
  const auto& type = *message.GetDescriptor();
  const auto& write = *message.GetReflection();
  for (int i = 0; i < type.field_count() && i < fields; ++i) {
    const FieldDescriptor* const field = type.field(i);
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      Message& inner =
          field->is_repeated() ? *write.AddMessage(&message, field) : *write.MutableMessage(&message, field);
      fill(inner, fields, levels - 1);
    } else if (field->is_repeated()) {
      continue;
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      write.SetString(&message, field, std::string(1, static_cast<char>('k' + i)));
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_INT64) {
      write.SetInt64(&message, field, 2);
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL) {
      write.SetBool(&message, field, true);
    }
  }
}

}  // namespace

/// Pieces: the path of a method, then its requests, and so on.
void etcd_methods(std::string_view bytes) {
  const Method* method = nullptr;
  std::vector<std::string_view> requests;
  const auto ask = [&] {
    if (method) call(ServerUnderFire::standing(), *method, std::exchange(requests, {}));
  };
  for (const std::string_view piece : pieces_of(bytes)) {
    if (const Method* const next = rpc::etcd::find_method(piece)) {
      ask();
      method = next;
    } else {
      requests.push_back(piece);
    }
  }
  ask();
}

/// Of each service, all methods one after the other, first with little in their requests.
std::vector<std::string> etcd_methods_seeds() {
  std::vector<std::string> seeds;
  std::string_view service;
  for (const Method* const method : rpc::etcd::all_methods()) {
    if (std::exchange(service, method->service) != method->service) seeds.emplace_back();
    for (const int fields : {2, 100}) {
      const std::unique_ptr<Message> request(method->request.New());
      fill(*request, fields);
      add_piece(seeds.back(), "/" + std::string(method->service) + "/" + std::string(method->name));
      add_piece(seeds.back(), request->SerializeAsString());
    }
  }
  return seeds;
}

}  // namespace holdfast::fuzz
