#include "client/cpp/runtime.h"

#include <algorithm>
#include <exception>
#include <future>
#include <random>
#include <string>

#include "base/endpoint.h"
#include "base/text.h"
#include "client/cpp/calls/secret.h"
#include "client/cpp/clock.h"
#include "client/cpp/link/encryption.h"

namespace holdfast::sdk {

namespace {
/// How long a client that is closed goes on telling the service what it gives up.
constexpr milliseconds kRemoteRelease{2000};

std::optional<client::Error> refuse(std::string message) {
  return client::Error{client::Errc::kInvalidArgument, std::move(message)};
}

client::Options normalized(client::Options options) {
  for (const std::string& list : std::exchange(options.endpoints, {})) {
    for (std::string& endpoint : split_list(list)) options.endpoints.push_back(std::move(endpoint));
  }
  for (std::string& endpoint : options.endpoints) {
    const PastedEndpoint pasted(endpoint);
    endpoint = pasted.address;
    if (pasted.is_https) options.tls.use = client::TlsOptions::Use::kRequired;
  }
  options.connect_timeout = clamp_limit(options.connect_timeout);
  options.call_timeout = clamp_limit(options.call_timeout);
  return options;
}
}  // namespace

Runtime::Runtime(client::Options options) : options_(normalized(std::move(options))) {}

void Runtime::post(Callback<void(Engine&)> task) {
  if (is_forked()) return;
  thread_.post([this, task = std::move(task)]() mutable { task(*engine_); });
}

std::function<void(std::string)> Runtime::logger() {
  return [weak = weak_from_this()](std::string message) {
    if (const auto runtime = weak.lock())
      runtime->post([message = std::move(message)](Engine& engine) { engine.warn(message); });
  };
}

std::optional<client::Error> Runtime::begin() {
  if (is_forked()) {
    return made_before_fork();
  }
  if (thread_.is_current()) {
    return refuse(
        "a blocking call was made from a callback on the client's own thread; set Options.executor");
  }
  if (runs_) {
    return std::nullopt;
  }
  owner_.claim();
  std::lock_guard guard(starting_);
  if (closed_) {
    return client::Error{client::Errc::kCancelled, "the client is closed"};
  }
  return runs_ ? std::nullopt : start();
}

std::optional<client::Error> Runtime::start() {
  if (options_.endpoints.empty()) {
    return refuse("Options.endpoints is empty: specify at least one member as \"host:port\"");
  }
  for (const auto& text : options_.endpoints) {
    if (auto endpoint = parse_endpoint(text); !endpoint) {
      return refuse(endpoint.error().message);
    }
  }
  if (options_.connect_timeout <= milliseconds(0) || options_.call_timeout <= milliseconds(0)) {
    return refuse("Options.connect_timeout and Options.call_timeout must be greater than zero");
  }
  auto encryption = encryption_of(options_.tls);
  if (!encryption) {
    return refuse(encryption.error().message);
  }
  if (const auto loaded = load_secret_files(options_.credentials); !loaded) {
    return refuse(loaded.error().message);
  }
  try {
    std::random_device device;
    std::uint64_t seed = (static_cast<std::uint64_t>(device()) << 32) | device();
    thread_.start(
        [self = shared_from_this(), seed, encryption = *std::move(encryption)](net::EventLoop& loop) mutable {
          self->engine_ = std::make_unique<Engine>(loop, self->options_, std::move(encryption), seed);
        },
        [this]() { engine_.reset(); });
  } catch (const std::exception& failure) {
    return client::Error{client::Errc::kUnavailable,
                         std::string("the client could not start: ") + failure.what() +
                             "; close files, or raise the process's limits (ulimit -n, -u)"};
  }
  runs_ = true;
  return std::nullopt;
}

client::Error Runtime::cut_short(Errc code) {
  return sdk::to_public(Error{code, "the client was closed while the call was in progress", {}});
}

void Runtime::close() {
  if (is_forked() || closed_.exchange(true)) {
    return;
  }
  const auto limit = std::min<Duration>(kRemoteRelease, options_.call_timeout);
  if (thread_.is_current()) {
    // In a callback, or in exit() called by one: waiting for this thread would never end.
    engine_->spawn(engine_->close(limit).then([this]() { thread_.stop(); }));
    return;
  }
  std::promise<void> closed;
  auto waiting = closed.get_future();
  thread_.post([this, limit, closed = std::move(closed)]() mutable {
    auto said = std::make_shared<std::promise<void>>(std::move(closed));  // owners: the task alone
    engine_->spawn(engine_->close(limit).then([said]() { said->set_value(); }));
  });
  waiting.wait();
  thread_.stop();
}

}  // namespace holdfast::sdk
