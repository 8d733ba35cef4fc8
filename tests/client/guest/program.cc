// Programs that do with the library what ends, copies or starves a process. `library_guest WHAT ENDPOINT`;
// guest_test.py runs them.
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "holdfast/callback_client.h"
#include "holdfast/client.h"

using namespace holdfast::client;
using namespace std::chrono_literals;

namespace {

constexpr auto kPatience = 15s;
constexpr int kSkipped = 77;
#if defined(__SANITIZE_ADDRESS__)
constexpr bool kHasAddressSanitizer = true;
#elif defined(__has_feature)
constexpr bool kHasAddressSanitizer = __has_feature(address_sanitizer);
#else
constexpr bool kHasAddressSanitizer = false;
#endif

// As long as the program: exit() destroys them.
std::optional<Client> global_client;
std::optional<Lock> global_lock;
std::optional<Watch> global_watch;

void say(const std::string& line) {
  std::printf("%s\n", line.c_str());
  std::fflush(stdout);
}

/// Ends the program if `right` is false: what is wrong is the last it says.
void expect(bool right, const std::string& what) {
  if (right) return;
  say("wrong: " + what);
  std::_Exit(1);
}

void take_global_lock(Options options, std::function<void(const Error&)> on_lost = {}) {
  global_client.emplace(std::move(options));
  auto lock = global_client->lock("job", {.on_lost = std::move(on_lost)});
  expect(lock.has_value(), "the lock was not granted");
  global_lock.emplace(*std::move(lock));
}

int exit_when_lost(const Options& options) {
  std::promise<void> stored;
  take_global_lock(options, [&stored](const Error&) {
    stored.get_future().wait();  // exit() destroys global_lock, which main() writes
    std::exit(7);
  });
  stored.set_value();
  say("held");
  for (;;) ::pause();
}

/// The global client is destroyed after every static object that was constructed since main() began.
int return_with_global_lock(const Options& options) {
  Options patient = *options_from_environment(options);
  patient.call_timeout = kPatience;
  take_global_lock(patient);
  say("held");
  std::getchar();
  return 0;
}

int close_when_lost(const Options& options) {
  std::promise<void> closed;
  take_global_lock(options, [&closed](const Error&) {
    global_client.reset();
    closed.set_value();
  });
  const auto other = global_client->lock("other", {.ttl = 10min});
  expect(other.has_value(), "the other lock was not granted");
  say("held");
  expect(closed.get_future().wait_for(kPatience) == std::future_status::ready, "the client was not closed");
  expect(Client(options).lock("other", {.wait = kPatience}).has_value(),
         "it did not let go of its other lock");
  return 0;
}

/// What a forked child may do with what its parent has.
void use_in_child(const Options& options) {
  const auto found = global_client->get("key");
  expect(!found && found.error().message.find("fork") != std::string::npos,
         "the child was not told of fork()");
  expect(!global_lock->is_safe() && global_lock->wait_lost(kPatience), "the child believes in the lock");
  expect(!global_lock->release(), "the child released the lock");
  expect(!global_watch->next(), "the child watches");
  expect(Client(options).put("child", "was here").has_value(), "the child's own client does not work");
}

int fork_child(const Options& options) {
  // fork() can copy a held lock of ASan's allocator, which deadlocks the child.
  if (kHasAddressSanitizer) return kSkipped;
  take_global_lock(options);
  auto watch = global_client->watch("key");
  expect(watch.has_value(), "the watch did not begin");
  global_watch.emplace(*std::move(watch));
  // What a thread waits for as the process is copied would be waited for in the child.
  auto event = std::async(std::launch::async, [] { return global_watch->next(); });
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(static_cast<unsigned>(kPatience.count()));
    use_in_child(options);
    std::exit(0);  // with the destructors of the parent's client, lock and watch
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  expect(status == 0, "the child ended with status " + std::to_string(status));
  expect(global_lock->is_safe(), "the parent lost its lock");
  expect(global_client->put("key", "value").has_value(), "the parent cannot write");
  expect(event.get().has_value(), "the parent's watch ended");
  expect(global_lock->release().has_value(), "the parent did not have its lock any more");
  return 0;
}

int fork_before_first_call(const Options& options) {
  global_client.emplace(options);
  const pid_t child = ::fork();
  expect(global_client->put("key", "value").has_value(), "the client does not work");
  if (child == 0) return 0;
  int status = 0;
  ::waitpid(child, &status, 0);
  return status;
}

int use_missing_value(const Options& options) {
  Options hasty = options;
  hasty.call_timeout = 200ms;
  return static_cast<int>(Client(hasty).get("app/release")->entries.size());
}

int run_out_of_descriptors(const Options& options) {
  // UBSan needs a pipe to inspect an object, and reports a false error without one.
  if (kHasAddressSanitizer) return kSkipped;
  Client client(options);
  Options hasty = options;
  hasty.call_timeout = 200ms;
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const rlim_t all = limit.rlim_cur;
  for (limit.rlim_cur = 3; limit.rlim_cur < 14;
       ++limit.rlim_cur) {  // each thing that it opens is refused once
    ::setrlimit(RLIMIT_NOFILE, &limit);
    const auto found = Client(hasty).get("key");
    expect(found || found.error().code == Errc::kUnavailable, "an error that is not kUnavailable");
    if (limit.rlim_cur == 3) expect(!found && !client.get("key"), "it works without descriptors");
  }
  limit.rlim_cur = all;
  ::setrlimit(RLIMIT_NOFILE, &limit);
  expect(client.get("key").has_value(), "it works no better once there are descriptors");
  return 0;
}

/// Says what a program would inherit that is started while a connection is made.
int connect_in_vain(const Options& plain) {
  Options options = plain;
  options.tls.auto_tls = true;  // whoever listens there answers no handshake
  Client client(options);
  CallbackClient(client).get("key", {}, [](const auto&) {});
  int sockets = 0;
  for (int scan = 0; scan < 1500 && sockets == 0; ++scan) {
    ::poll(nullptr, 0, 10);
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code gone;
      const std::string target = std::filesystem::read_symlink(entry, gone);
      const int descriptor = std::stoi(entry.path().filename());
      const int flags = ::fcntl(descriptor, F_GETFD);
      if (descriptor <= STDERR_FILENO || flags < 0) continue;
      expect((flags & FD_CLOEXEC) != 0, target + " is inherited");
      sockets += target.starts_with("socket:") ? 1 : 0;
    }
  }
  expect(sockets > 0, "no connection was seen");
  return 0;
}

/// Requires: authentication is enabled, and ana has the password "first".
int change_password(const Options& anonymous) {
  Options options = anonymous;
  options.call_timeout = 15s;
  expect(Client(options).change_password("ana", "first", "second").has_value(), "the change needs a login");
  options.credentials = {.user = "ana", .password = "second"};
  Client client(options);
  expect(client.put("key", "1").has_value(), "the new password is rejected");
  expect(client.change_password("ana", "second", "third").has_value(), "the second change failed");
  expect(client.put("key", "2").has_value(), "the client does not use the password that it has set");
  return 0;
}

}  // namespace

int main(int count, char** words) {
  const std::map<std::string, int (*)(const Options&)> programs = {
      {"exit-when-lost", exit_when_lost},
      {"return-with-global-lock", return_with_global_lock},
      {"close-when-lost", close_when_lost},
      {"fork", fork_child},
      {"fork-before-first-call", fork_before_first_call},
      {"use-missing-value", use_missing_value},
      {"run-out-of-descriptors", run_out_of_descriptors},
      {"connect-in-vain", connect_in_vain},
      {"change-password", change_password},
  };
  const auto program = count == 3 ? programs.find(words[1]) : programs.end();
  if (program == programs.end()) return 64;
  return program->second({.endpoints = {words[2]}});
}
