/// The C++ adapter of the conformance suite. tests/sdk/README.md describes the protocol.
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <iostream>
#include <latch>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "holdfast/callback_client.h"
#include "holdfast/client.h"
#include "holdfast/resolver.h"

namespace {

using namespace holdfast::client;
using Json = nlohmann::json;

constexpr std::string_view kHexDigits = "0123456789abcdef";

std::string to_hex(const std::string& bytes) {
  std::string hex;
  for (const char byte : bytes) {
    hex += kHexDigits[static_cast<unsigned char>(byte) >> 4];
    hex += kHexDigits[byte & 15];
  }
  return hex;
}

std::string from_hex(const std::string& hex) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < hex.size(); i += 2)
    bytes += static_cast<char>(kHexDigits.find(hex[i]) << 4 | kHexDigits.find(hex[i + 1]));
  return bytes;
}

void write_line(const Json& message) {
  static std::mutex mutex;
  const std::string line = message.dump(-1, ' ', false, Json::error_handler_t::replace);
  const std::lock_guard guard(mutex);
  std::cout << line << std::endl;
}

void emit(int handle, const char* event, Json fields = Json::object()) {
  fields["handle"] = handle;
  fields["event"] = event;
  write_line(fields);
}

Json describe(const Error& error) {
  const char* kind = "rejected";
  if (error.code == Errc::kUnknown) kind = "unknown";
  if (error.code == Errc::kNotHolder) kind = "lost";
  if (error.code == Errc::kCancelled) kind = "cancelled";
  return {{"kind", kind}, {"code", std::string(name_of(error.code))}, {"message", error.message}};
}

Json describe(const KeyValue& entry) {
  return {{"key", entry.key}, {"value", to_hex(entry.value)}, {"revision", entry.mod_revision}};
}

Json describe(const SettingsSnapshot& snapshot) {
  Json values = Json::object();
  Json layers = Json::object();
  for (const auto& [key, value] : snapshot.values()) {
    values[key] = to_hex(value);
    layers[key] = snapshot.layer_of(key).value();
  }
  return {{"revision", snapshot.revision()}, {"values", values}, {"layers", layers}};
}

Json describe(const Leader& leader) { return {{"value", leader ? Json(leader.value) : Json()}}; }

void check(const Result<void>& done) {
  if (!done) throw tl::bad_expected_access<Error>(done.error());
}

milliseconds duration_field(const Json& request, const char* name, milliseconds fallback = {}) {
  return milliseconds(request.value(name, fallback.count()));
}

Steps parse_steps(const Json& list) {
  Steps steps;
  for (const Json& step : list) {
    if (step.contains("value")) {
      steps.emplace_back(PutStep{step.at("key"), from_hex(step.at("value"))});
    } else {
      steps.emplace_back(DeleteStep{step.at("key")});
    }
  }
  return steps;
}

Transaction parse_transaction(const Json& request) {
  Transaction transaction{{},
                          parse_steps(request.value("then", Json::array())),
                          parse_steps(request.value("otherwise", Json::array()))};
  for (const Json& compare : request.value("compares", Json::array())) {
    transaction.compares.push_back(compare.contains("value")
                                       ? has_value(compare.at("key"), from_hex(compare.at("value")))
                                       : at_revision(compare.at("key"), compare.at("revision")));
  }
  return transaction;
}

LockOptions parse_lock_options(const Json& request) {
  LockOptions options;
  options.queue = !request.value("try", false);
  if (request.contains("wait_ms")) options.wait = duration_field(request, "wait_ms");
  options.ttl = duration_field(request, "ttl_ms", options.ttl);
  options.on_lost = [id = request.at("id").get<int>()](const Error&) { emit(id, "interrupted"); };
  options.shared = request.value("shared", false);
  options.permits = request.value("permits", 0U);
  options.also = request.value("also", std::vector<std::string>());
  options.lock_delay = duration_field(request, "delay_ms");
  options.once = request.value("once", "");
  options.keep = duration_field(request, "keep_ms");
  options.at_least = duration_field(request, "at_least_ms");
  options.at_most = duration_field(request, "at_most_ms");
  options.outlast_outages = request.value("outlast_outages", false);
  options.reentrant = request.value("reentrant", false);
  options.fail_if_lost = request.value("fail_if_lost", false);
  return options;
}

/// Lets the work of `lead` or `run_once` wait for a `finish` request.
class WorkGate {
 public:
  struct Failure : std::exception {};

  void finish(bool fail, Result<void> result) {
    const std::lock_guard guard(mutex_);
    result_ = std::move(result);
    fail_ = fail;
    finished_.notify_one();
  }

  Result<void> wait() {
    std::unique_lock guard(mutex_);
    finished_.wait(guard, [this] { return fail_.has_value(); });
    if (std::exchange(fail_, std::nullopt) == true) throw Failure();
    return result_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable finished_;
  std::optional<bool> fail_;
  Result<void> result_;
};

/// The object that one request has opened. Each member is set before the response to that request.
struct Handle {
  Lock& held() { return leadership ? *leadership : lock.value(); }

  std::stop_source stop;
  CallbackClient::Cancel cancel = [this] { stop.request_stop(); };
  WorkGate work;
  std::optional<Lock> lock;
  std::optional<Leadership> leadership;
  std::optional<Watch> watch;
  std::optional<LeaderWatch> observer;
  std::optional<Settings> settings;
  std::optional<Registration> registration;
  Instance instance;  ///< of the registration, because update() replaces all properties
  std::optional<Resolver> resolver;
  std::atomic<bool> is_released = false;
};

/// Operations return the result of a request, or throw the error that Result::value() throws.
class Adapter {
 public:
  /// Lock requests start before the next line is read, so that a `cancel` finds them.
  void dispatch(Json request) {
    const std::string op = request.at("op");
    if (op == "lock" || op == "campaign") return acquire(request);
    if (op == "lead") open(request);
    std::thread([this, op, request = std::move(request)] {
      try {
        const Json result = run(op, request);
        write_line({{"id", request.at("id")}, {"ok", result.is_null() ? Json::object() : result}});
      } catch (const tl::bad_expected_access<Error>& failure) {
        write_line({{"id", request.at("id")}, {"error", describe(failure.error())}});
      } catch (const WorkGate::Failure&) {
        write_line({{"id", request.at("id")}, {"ok", {{"failed", true}}}});
      } catch (const std::exception& failure) {
        write_line({{"id", request.at("id")}, {"error", {{"kind", "other"}, {"message", failure.what()}}}});
      }
    }).detach();
  }

 private:
  Json run(const std::string& op, const Json& request) {
    using Operation = Json (Adapter::*)(const Json&);
    static const std::map<std::string, Operation> operations = {
        {"connect", &Adapter::connect},    {"close", &Adapter::close},
        {"release", &Adapter::release},    {"get", &Adapter::get},
        {"list", &Adapter::list},          {"put", &Adapter::put},
        {"delete", &Adapter::remove},      {"transact", &Adapter::transact},
        {"watch", &Adapter::watch},        {"follow", &Adapter::follow},
        {"snapshot", &Adapter::snapshot},  {"setting", &Adapter::setting},
        {"lead", &Adapter::lead},          {"run_once", &Adapter::run_once},
        {"finish", &Adapter::finish_work}, {"drain", &Adapter::drain},
        {"cancel", &Adapter::cancel},      {"contend", &Adapter::contend},
        {"cycles", &Adapter::cycles},      {"is_safe", &Adapter::is_safe},
        {"proclaim", &Adapter::proclaim},  {"leader", &Adapter::leader},
        {"observe", &Adapter::observe},    {"register", &Adapter::register_instance},
        {"update", &Adapter::update},      {"set_health", &Adapter::set_health},
        {"resolver", &Adapter::resolver},  {"is_stale", &Adapter::is_stale},
        {"pick", &Adapter::pick},          {"forget", &Adapter::forget}};
    return (this->*operations.at(op))(request);
  }

  std::shared_ptr<Client> client() {
    const std::lock_guard guard(mutex_);
    if (!client_) throw tl::bad_expected_access<Error>({Errc::kCancelled, "the client was destroyed"});
    return client_;
  }

  std::shared_ptr<Handle> open(const Json& request) {
    const std::lock_guard guard(mutex_);
    return handles_[request.at("id")] = std::make_shared<Handle>();
  }

  std::shared_ptr<Handle> find(const Json& request, const char* field = "handle") {
    const std::lock_guard guard(mutex_);
    return handles_.at(request.at(field));
  }

  Json connect(const Json& request) {
    Options options = request.size() == 2 ? options_from_environment().value() : Options();
    options.endpoints = request.value("endpoints", options.endpoints);
    options.call_timeout = duration_field(request, "timeout_ms", options.call_timeout);
    options.discover_members = request.value("discovery", options.discover_members);
    options.tls.certs = request.value("certs", options.tls.certs);
    options.tls.ca = request.value("ca", options.tls.ca);
    options.credentials.user = request.value("user", options.credentials.user);
    options.credentials.password_file = request.value("password_file", options.credentials.password_file);
    options.on_availability = [id = request.at("id").get<int>()](bool is_available) {
      emit(id, "availability", {{"available", is_available}});
    };
    options.executor = [](std::function<void()> callback) { std::thread(std::move(callback)).detach(); };
    const std::lock_guard guard(mutex_);
    client_ = std::make_shared<Client>(std::move(options));
    calls_.emplace(*client_);
    return {};
  }

  Json close(const Json&) {
    std::shared_ptr<Client> closing;  // destroyed after the mutex is released
    const std::lock_guard guard(mutex_);
    closing.swap(client_);
    return {};
  }

  Json forget(const Json& request) {
    std::map<int, std::shared_ptr<Handle>> forgotten;  // destroyed after the mutex is released
    const std::lock_guard guard(mutex_);
    while (!handles_.empty() && handles_.rbegin()->first > request.at("after"))
      forgotten.insert(handles_.extract(std::prev(handles_.end())));
    return {};
  }

  Json release(const Json& request) {
    const auto handle = find(request);
    handle->is_released = true;
    if (request.contains("failure")) {
      const std::string text = request.at("failure");
      handle->registration ? handle->registration->mark_failed(text) : handle->held().mark_failed(text);
    }
    if (handle->lock || handle->leadership) check(handle->held().release());
    if (handle->registration) check(handle->registration->deregister());
    if (handle->watch) handle->watch->cancel();
    handle->settings.reset();
    handle->resolver.reset();
    return {};
  }

  Json get(const Json& request) {
    const GetResult found = client()->get(request.at("key").get<std::string>()).value();
    return {{"entry", found.entries.empty() ? Json() : describe(found.entries[0])}};
  }

  Json list(const Json& request) {
    const GetResult found = client()->get(request.at("prefix").get<std::string>(), {.prefix = true}).value();
    Json entries = Json::array();
    for (const KeyValue& entry : found.entries) entries.push_back(describe(entry));
    return {{"entries", entries}, {"revision", found.revision}};
  }

  Json put(const Json& request) {
    PutOptions options;
    if (request.contains("ttl_ms")) options.ttl = duration_field(request, "ttl_ms");
    if (request.contains("expected")) options.if_revision = request.at("expected").get<std::uint64_t>();
    return {
        {"revision", client()
                         ->put(request.at("key").get<std::string>(), from_hex(request.at("value")), options)
                         .value()}};
  }

  Json remove(const Json& request) {
    client()->remove(request.at("key").get<std::string>()).value();
    return {};
  }

  Json transact(const Json& request) {
    const Transaction transaction = parse_transaction(request);
    const auto done = request.contains("handle") ? find(request)->held().transact(transaction)
                                                 : client()->transact(transaction);
    return {{"succeeded", done.value().succeeded}};
  }

  Json watch(const Json& request) {
    const auto handle = open(request);
    const WatchOptions options{.prefix = true, .from_revision = request.value("from", std::uint64_t{0})};
    Watch& changes =
        handle->watch.emplace(client()->watch(request.at("prefix").get<std::string>(), options).value());
    std::thread([handle, &changes, id = request.at("id").get<int>()] {
      auto next = changes.next_revision();
      for (; next; next = changes.next_revision()) {
        Json list = Json::array();
        for (const WatchEvent& event : next->events) {
          const bool is_put = event.type == WatchEvent::Type::kPut;
          list.push_back(
              {{"key", event.entry.key}, {"value", is_put ? Json(to_hex(event.entry.value)) : Json()}});
        }
        emit(id, "revision", {{"revision", next->revision}, {"changes", list}});
      }
      if (!handle->is_released) emit(id, "ended", {{"error", describe(next.error())}});
    }).detach();
    return {};
  }

  Json follow(const Json& request) {
    FollowOptions options;
    options.on_change = [id = request.at("id").get<int>(), fails = request.value("fail", false),
                         block = duration_field(request, "block_ms")](const SettingsSnapshot& current) {
      emit(id, "changed", describe(current));
      std::promise<void> never;
      never.get_future().wait_for(block);
      if (fails) throw std::runtime_error("the listener is broken");
    };
    options.cache_file = request.value("cache_file", "");
    const auto validate =
        [key = request.value("validate", "")](const SettingsSnapshot& candidate) -> Result<std::int64_t> {
      if (const std::int64_t number = candidate.get_int(key, 1); number >= 1) return number;
      return tl::unexpected(Error{Errc::kInvalidArgument, "must be positive"});
    };
    FollowedKeys keys;
    if (request.contains("prefix")) keys = request.at("prefix");
    if (request.contains("layers")) keys = Layers{request.at("layers").get<std::vector<std::string>>()};
    if (request.contains("validate")) {
      open(request)->settings = client()->follow(keys, validate, options).value();
    } else {
      open(request)->settings = client()->follow(keys, options).value();
    }
    return {};
  }

  Json snapshot(const Json& request) {
    const auto handle = find(request);
    const Settings& settings = handle->settings.value();
    const SettingsSnapshot current = settings.snapshot();
    Json result = describe(current);
    result["age_ms"] = settings.age().count();
    result["stale"] = settings.is_stale();
    const auto rejection = settings.rejection();
    result["rejection"] = rejection ? Json(rejection->message) : Json();
    if (const auto value = current.value<std::int64_t>()) result["value"] = *value;
    return result;
  }

  Json setting(const Json& request) {
    const SettingsSnapshot settings = find(request)->settings.value().snapshot();
    const std::string key = request.at("key");
    const std::string type = request.at("type");
    const Json& fallback = request.at("default");
    if (type == "int") return {{"value", settings.get_int(key, fallback)}};
    if (type == "float") return {{"value", settings.get_double(key, fallback)}};
    if (type == "bool") return {{"value", settings.get_bool(key, fallback)}};
    if (type == "duration")
      return {{"value", settings.get_duration(key, duration_field(request, "default")).count()}};
    return {{"value", settings.get_string(key, fallback.get<std::string>())}};
  }

  template <typename Guard>
  static CallbackClient::Done<Guard> respond_and_keep(int id, std::optional<Guard>& kept) {
    return [id, &kept](Result<Guard> granted) {
      if (!granted) return write_line({{"id", id}, {"error", describe(granted.error())}});
      write_line({{"id", id}, {"ok", {{"token", kept.emplace(*std::move(granted)).token()}}}});
    };
  }

  void acquire(const Json& request) {
    const int id = request.at("id");
    const auto handle = open(request);
    LockOptions options = parse_lock_options(request);
    if (request.contains("inside")) options.inside = &find(request, "inside")->held();
    if (request.at("op") == "lock") {
      handle->cancel = calls_.value().lock(request.at("name"), options, respond_and_keep(id, handle->lock));
    } else {
      const auto asked = [id] { emit(id, "asked_to_resign"); };
      handle->cancel = calls_.value().campaign(request.at("name"), request.at("value"), options, asked,
                                               respond_and_keep(id, handle->leadership));
    }
  }

  /// The callbacks all run on the client's I/O thread.
  Json contend(const Json& request) {
    const int tasks = request.at("tasks");
    const int locks = request.at("locks");
    std::vector<std::uint64_t> last_tokens(locks);
    int succeeded = 0;
    int overlaps = 0;
    std::string error;
    std::latch finished(tasks);
    const auto finish = [&](const Result<void>& done) {
      if (done) ++succeeded;
      if (!done && error.empty()) error = done.error().message;
      finished.count_down();
    };
    for (int task = 0; task < tasks; ++task) {
      const int number = task % locks;
      calls_.value().lock("contend/" + std::to_string(number), parse_lock_options(request),
                          [&, number](Result<Lock> lock) {
                            if (!lock) return finish(tl::unexpected(lock.error()));
                            if (std::exchange(last_tokens[number], lock->token()) >= lock->token())
                              ++overlaps;
                            CallbackClient::release(*std::move(lock), finish);
                          });
    }
    finished.wait();
    return {{"succeeded", succeeded}, {"overlaps", overlaps}, {"error", error}};
  }

  Json cycles(const Json& request) {
    const auto start = std::chrono::steady_clock::now();
    const std::string prefix = request.at("prefix");
    std::atomic<int> left = request.at("count").get<int>();
    const auto work = [&] {
      for (int number = left--; number > 0; number = left--)
        check(client()->lock(prefix + std::to_string(number)).value().release());
    };
    std::vector<std::future<void>> workers(request.at("workers").get<std::size_t>());
    for (auto& worker : workers) worker = std::async(std::launch::async, work);
    for (auto& worker : workers) worker.get();
    return {{"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count()}};
  }

  Json lead(const Json& request) {
    const int id = request.at("id");
    const auto handle = find(request, "id");
    const auto work = [&](Leadership& leadership, const std::stop_token& stop) {
      emit(id, "started", {{"token", leadership.token()}});
      const std::stop_callback report(stop, [id] { emit(id, "interrupted"); });
      return handle->work.wait();
    };
    check(client()->lead(request.at("name"), request.at("value"), work,
                         {.ttl = duration_field(request, "ttl_ms"), .stop = handle->stop.get_token()}));
    return {};
  }

  Json run_once(const Json& request) {
    const auto job = [&request, handle = open(request)](Lock& lock) {
      emit(request.at("id"), "started", {{"token", lock.token()}});
      return handle->work.wait();
    };
    const RunOutcome outcome =
        client()->run_once(request.at("name"), request.at("run"), job, parse_lock_options(request)).value();
    if (outcome == RunOutcome::kRan) return {{"outcome", "ran"}};
    return {{"outcome", outcome == RunOutcome::kUnknown ? "unknown" : "claimed_elsewhere"}};
  }

  Json finish_work(const Json& request) {
    Result<void> result;
    if (request.contains("release")) result = find(request, "release")->held().release();
    find(request)->work.finish(request.value("fail", false), std::move(result));
    return {};
  }

  Json cancel(const Json& request) {
    find(request)->cancel();
    return {};
  }

  Json is_safe(const Json& request) { return {{"safe", find(request)->held().is_safe()}}; }

  Json proclaim(const Json& request) {
    check(find(request)->leadership.value().proclaim(request.at("value")));
    return {};
  }

  Json leader(const Json& request) {
    return describe(client()->leader(request.at("name").get<std::string>()).value());
  }

  Json observe(const Json& request) {
    const auto handle = open(request);
    LeaderWatch& leaders =
        handle->observer.emplace(client()->observe(request.at("name").get<std::string>()).value());
    std::thread([handle, &leaders, id = request.at("id").get<int>()] {
      for (auto next = leaders.next(); next && !handle->is_released; next = leaders.next())
        emit(id, "leader", describe(*next));
    }).detach();
    return {};
  }

  Json register_instance(const Json& request) {
    Instance instance{request.at("instance"), request.at("address"), request.at("port")};
    instance.weight = request.value("weight", instance.weight);
    instance.zone = request.value("zone", "");
    if (request.contains("check_ms"))
      instance.check = {.kind = HealthCheck::Kind::kTtl, .interval = duration_field(request, "check_ms")};
    const RegisterOptions options{.ttl = duration_field(request, "ttl_ms"),
                                  .outlast_outages = request.value("outlast_outages", false),
                                  .shared = request.value("shared", false)};
    const auto handle = open(request);
    handle->instance = instance;
    handle->registration = client()->register_instance(request.at("service"), instance, options).value();
    return {};
  }

  Json update(const Json& request) {
    const auto handle = find(request);
    Instance instance = handle->instance;
    instance.weight = request.value("weight", instance.weight);
    instance.metadata = request.value("metadata", instance.metadata);
    const Result<void> done = handle->registration.value().update(instance);
    if (done || done.error().code == Errc::kUnknown) handle->instance = instance;
    check(done);
    return {};
  }

  Json set_health(const Json& request) {
    const std::map<std::string, Health> states = {
        {"passing", Health::kPassing}, {"warning", Health::kWarning}, {"critical", Health::kCritical}};
    check(find(request)->registration.value().mark(states.at(request.at("health"))));
    return {};
  }

  Json drain(const Json& request) {
    Registration registration = std::exchange(find(request)->registration, std::nullopt).value();
    check(registration.drain(duration_field(request, "wait_ms")));
    return {};
  }

  Json resolver(const Json& request) {
    ResolverOptions options{.cache_file = request.value("cache_file", "")};
    options.filter.tags = request.value("tags", options.filter.tags);
    options.filter.near = request.value("near", "");
    if (request.value("listen", false)) {
      options.on_instances = [id = request.at("id").get<int>()](const std::vector<Instance>& instances) {
        Json ids = Json::array();
        for (const Instance& instance : instances) ids.push_back(instance.id);
        emit(id, "instances", {{"ids", ids}});
      };
    }
    open(request)->resolver = Resolver::open(*client(), request.at("service"), options).value();
    return {};
  }

  Json is_stale(const Json& request) {
    const Resolution resolution = find(request)->resolver.value().resolution();
    return {{"stale", resolution.age.count() > 0},
            {"age_ms", resolution.age.count()},
            {"last_known", resolution.basis == Resolution::Basis::kLeasesLost}};
  }

  Json pick(const Json& request) {
    const auto picked = find(request)->resolver.value().pick();
    if (!picked && picked.error().code == Errc::kServiceNotFound) return {{"instance", nullptr}};
    const Instance& instance = picked.value().instance();
    for (const Json& id : request.value("failing", Json::array())) {
      if (id == instance.id) picked->failed();
    }
    return {{"instance", instance.id}, {"address", instance.address}, {"port", instance.port}};
  }

  std::mutex mutex_;
  std::shared_ptr<Client> client_;  // owners: this, and the requests that are using the client
  std::optional<CallbackClient> calls_;
  std::map<int, std::shared_ptr<Handle>> handles_;  // owners: this, and the threads that use a handle
};

}  // namespace

int main() {
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);
  Adapter adapter;
  for (std::string line; std::getline(std::cin, line);) adapter.dispatch(Json::parse(line));
  std::_Exit(0);
}
