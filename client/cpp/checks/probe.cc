#include "client/cpp/checks/probe.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <exception>
#include <span>
#include <thread>
#include <utility>

#include "base/text.h"
#include "client/cpp/checks/check_rules.h"
#include "net/resolve.h"

namespace holdfast::sdk {

namespace {

constexpr std::size_t kMaxHttpAnswerBytes = std::size_t{64} * 1024;
constexpr std::size_t kMaxCommandOutputBytes = 4096;
/// For the rest of an answer: a server logs an error if its caller hangs up before that is read.
constexpr milliseconds kHttpDrain{100};

/// Runs the command $1, and writes its exit status to descriptor 3: waitpid() would not do, for the program
/// may collect all children itself, or ignore SIGCHLD. It then stays, so that the number of its process group
/// is not given to another before the group is killed. If this process dies first, the group kills itself.
constexpr const char* kCommandWrapper =
    "(read x <&3; kill -KILL 0) & /bin/sh -c \"$1\" 2>&1 3>&-; status=$?; "
    "kill $!; wait; echo $status >&3; read x <&3; kill -KILL 0";

class ProbeDescriptor {
 public:
  explicit ProbeDescriptor(int number) : number_(number) {}
  ProbeDescriptor(ProbeDescriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  ~ProbeDescriptor() { reset(); }

  int get() const { return number_; }
  void reset() {
    if (number_ >= 0) ::close(std::exchange(number_, -1));
  }

 private:
  int number_;
};

Error system_failure(int code) {
  return {Errc::kUnavailable, net::reason_of({code, asio::error::get_system_category()}), {}};
}

bool wait_for_any(std::span<pollfd> waited, const RunLimit& limit) {
  while (true) {
    const milliseconds slice = limit.slice();
    if (slice == milliseconds(0)) return false;
    if (::poll(waited.data(), waited.size(), static_cast<int>(slice.count())) > 0) return true;
  }
}

bool wait_for_socket(const ProbeDescriptor& socket, short events, const RunLimit& limit) {
  std::array waited{pollfd{socket.get(), events, 0}};
  return wait_for_any(waited, limit);
}

bool wait_for_future(const auto& future, const RunLimit& limit) {
  while (true) {
    const milliseconds slice = limit.slice();
    if (future.wait_for(slice) == std::future_status::ready) return true;
    if (slice == milliseconds(0)) return false;
  }
}

template <typename Work>
auto run_detached(Work work) {
  std::packaged_task<std::invoke_result_t<Work>()> task(std::move(work));
  auto future = task.get_future();
  std::thread(std::move(task)).detach();
  return future;
}

/// Reads once, and drops what is beyond `most`. Returns: false at the end.
bool read_bounded(const ProbeDescriptor& from, std::string& into, std::size_t most) {
  std::array<char, 16384> buffer{};
  const ssize_t count = ::read(from.get(), buffer.data(), buffer.size());
  if (count < 0) return errno == EINTR || errno == EAGAIN;
  into.append(buffer.data(), std::min(static_cast<std::size_t>(count), most - into.size()));
  return count > 0;
}

std::vector<std::string> address_texts(const net::Addresses& addresses) {
  std::vector<std::string> texts;
  for (const auto& address : addresses) texts.push_back(address.to_string());
  return texts;
}

bool is_visible_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char each) { return each > ' ' && each < 0x7f; });
}

Result<ProbeDescriptor> connect_within(const asio::ip::tcp::endpoint& to, const RunLimit& limit) {
  ProbeDescriptor socket(::socket(to.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket.get() < 0 ||
      (::connect(socket.get(), to.data(), static_cast<socklen_t>(to.size())) != 0 && errno != EINPROGRESS)) {
    return fail(system_failure(errno));
  }
  if (!wait_for_socket(socket, POLLOUT, limit)) return fail(system_failure(ETIMEDOUT));
  int code = 0;
  socklen_t size = sizeof code;
  ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &code, &size);
  // TCP connects a socket to itself if it happens to get the port that it calls.
  asio::ip::tcp::endpoint own;
  size = static_cast<socklen_t>(own.capacity());
  if (code == 0 && ::getsockname(socket.get(), own.data(), &size) == 0 && own == to) code = ECONNREFUSED;
  if (code != 0) return fail(system_failure(code));
  return socket;
}

/// Returns: nullopt if the time is over.
std::optional<client::CheckResult> http_get(const ProbeDescriptor& socket, std::string_view request,
                                            RunLimit limit) {
  const client::CheckResult closed{client::Health::kCritical, "the connection was closed without a response"};
  while (!request.empty()) {
    if (!wait_for_socket(socket, POLLOUT, limit)) return std::nullopt;
    const ssize_t count = ::send(socket.get(), request.data(), request.size(), MSG_NOSIGNAL);
    if (count < 0) return closed;
    request.remove_prefix(static_cast<std::size_t>(count));
  }
  std::string answer;
  std::optional<client::CheckResult> result;
  while (wait_for_socket(socket, POLLIN, limit)) {
    if (!read_bounded(socket, answer, kMaxHttpAnswerBytes)) return result.value_or(closed);
    if (!result) result = judge_http_answer(answer);
    if (result) limit.deadline = std::min(limit.deadline, CheckClock::now() + kHttpDrain);
    if (answer.size() == kMaxHttpAnswerBytes) {
      return result.value_or(client::CheckResult{client::Health::kCritical, "no HTTP status within 64 KiB"});
    }
  }
  return result;
}

/// `own`: NAME=VALUE, in place of inherited ones of these names.
std::vector<char*> environment_with(std::vector<std::string>& own) {
  std::vector<char*> all;
  for (std::string& variable : own) all.push_back(variable.data());
  for (char** inherited = environ; inherited != nullptr && *inherited != nullptr; ++inherited) {
    const std::string_view text(*inherited);
    const auto replaces = [text](const std::string& one) {
      return text.starts_with(std::string_view(one).substr(0, one.find('=') + 1));
    };
    if (std::none_of(own.begin(), own.end(), replaces)) all.push_back(*inherited);
  }
  all.push_back(nullptr);
  return all;
}

/// Requires: `status` was opened after `output`, so that neither takes the other's place.
Result<pid_t> spawn_wrapper(std::string command, std::vector<std::string> variables, int output, int status) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, status, 3);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&actions, 4);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);

  std::string shell = "/bin/sh";
  std::string option = "-c";
  std::string wrapper = kCommandWrapper;
  const std::array<char*, 6> words{shell.data(), option.data(),  wrapper.data(),
                                   shell.data(), command.data(), nullptr};
  pid_t process = 0;
  const int code = posix_spawn(&process, shell.c_str(), &actions, &attributes, words.data(),
                               environment_with(variables).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (code != 0) return fail(Errc::kUnavailable, "cannot run /bin/sh: " + system_failure(code).message);
  return process;
}

/// Reads the command's output until its status comes. Returns: that, empty if the wrapper was killed; nullopt
/// if the time is over.
std::optional<std::string> await_status(const ProbeDescriptor& output, const ProbeDescriptor& status,
                                        std::string& said, const RunLimit& limit) {
  std::array waited{pollfd{output.get(), POLLIN, 0}, pollfd{status.get(), POLLIN, 0}};
  while (wait_for_any(waited, limit)) {
    if (waited[0].revents != 0 && !read_bounded(output, said, kMaxCommandOutputBytes)) waited[0].fd = -1;
    if (waited[1].revents == 0) continue;
    // What was written between poll()'s looks at the two.
    if (::poll(waited.data(), 1, 0) > 0) read_bounded(output, said, kMaxCommandOutputBytes);
    std::string line;
    read_bounded(status, line, 16);
    return std::string(trimmed(line));
  }
  return std::nullopt;
}

void kill_group(pid_t leader) {
  ::kill(-leader, SIGKILL);
  while (::waitpid(leader, nullptr, 0) < 0 && errno == EINTR) {
  }
}

template <typename Check>
std::invoke_result_t<Check> critical_if_thrown(const Check& check) {
  try {
    return check();
  } catch (const std::exception& failure) {
    return client::CheckResult{client::Health::kCritical, failure.what()};
  } catch (...) {
    return client::CheckResult{client::Health::kCritical, "the check's function threw an exception"};
  }
}

}  // namespace

milliseconds RunLimit::slice() const {
  if (*is_closed) return milliseconds(0);
  return std::clamp(std::chrono::ceil<milliseconds>(deadline - CheckClock::now()), milliseconds(0),
                    milliseconds(50));
}

Result<std::vector<std::string>> without_link_local(std::vector<std::string> addresses) {
  const std::string all = joined(addresses, ", ");
  std::erase_if(addresses, [](const std::string& text) {
    const auto is_refused = [](const auto& bytes) {
      return is_link_local(std::string(bytes.begin(), bytes.end()));
    };
    const auto address = asio::ip::make_address(text);
    return address.is_v4() ? is_refused(address.to_v4().to_bytes()) : is_refused(address.to_v6().to_bytes());
  });
  if (addresses.empty()) return fail(Errc::kPermissionDenied, "link-local addresses are not checked: " + all);
  return addresses;
}

Result<void> Probe::validate(const client::Instance& instance, const client::CheckerOptions& options) {
  using Kind = client::HealthCheck::Kind;
  const client::HealthCheck& check = instance.check;
  const auto refused = [](const char* why) { return fail(Errc::kInvalidArgument, why); };
  if (check.kind != Kind::kTcp && check.kind != Kind::kHttp && check.kind != Kind::kExec) {
    return refused("the check's kind must be tcp, http or exec");
  }
  if (check.kind == Kind::kExec && options.command.empty() == !options.function) {
    return refused("an exec check needs either a command or a function");
  }
  if (check.kind == Kind::kHttp && (!check.path.starts_with('/') || !is_visible_ascii(check.path))) {
    return refused("the check's path must start with / and be ASCII without spaces, as in /health?full=1");
  }
  if (!check.port.empty() && !instance.ports.contains(check.port)) {
    return refused("the check's port is not one of the instance's named ports");
  }
  if (check.interval < milliseconds(0) || check.timeout < milliseconds(0)) {
    return refused("the check's interval and timeout must not be negative");
  }
  return {};
}

Probe::Probe(std::string service, const client::Instance& instance, const client::CheckerOptions& options)
    : service_(std::move(service)),
      id_(instance.id),
      check_(with_defaults(instance.check)),
      target_{instance.address, check_.port.empty() ? instance.port : instance.ports.at(check_.port)},
      options_(options) {}

client::CheckResult Probe::run(const std::atomic<bool>& is_closed) {
  // Starting a thread can throw.
  const auto result = critical_if_thrown([&] {
    return attempt({CheckClock::now() + check_.timeout, &is_closed});
  });
  if (!result) return {client::Health::kCritical, note_of(result.error().message)};
  return {std::min(result->health, client::Health::kCritical), note_of(result->note)};
}

Result<client::CheckResult> Probe::attempt(const RunLimit& limit) {
  const bool is_exec = check_.kind == client::HealthCheck::Kind::kExec;
  if (is_exec && options_.function) return call_function(limit);
  if (is_exec && options_.calls_link_local) return run_command(target_.host, limit);
  auto addresses = find_addresses(limit);
  if (addresses && !options_.calls_link_local) addresses = without_link_local(*std::move(addresses));
  if (!addresses) return fail(addresses.error());
  return is_exec ? run_command(addresses->front(), limit) : call_address(*addresses, limit);
}

Result<std::vector<std::string>> Probe::find_addresses(const RunLimit& limit) {
  // It goes into a header of the request.
  if (!is_visible_ascii(target_.host)) {
    return fail(Errc::kInvalidArgument, "its address is neither a host name nor an IP address");
  }
  if (const auto known = net::known_addresses(target_.host); !known.empty()) return address_texts(known);
  if (!lookup_.valid()) {
    lookup_ = run_detached([host = target_.host]() -> Result<std::vector<std::string>> {
      const auto found = net::look_up(host);
      if (!found) return fail(found.error());
      return address_texts(*found);
    });
  }
  if (!wait_for_future(lookup_, limit)) return fail(timed_out(target_.host + " was not resolved"));
  return lookup_.get();
}

Result<client::CheckResult> Probe::call_address(const std::vector<std::string>& addresses,
                                                const RunLimit& limit) const {
  std::string first_failure;
  auto left = static_cast<CheckClock::rep>(addresses.size());
  for (const std::string& address : addresses) {
    // A silent address leaves the others their share of the time.
    const auto at = CheckClock::now();
    const auto socket = connect_within({asio::ip::make_address(address), target_.port},
                                       {at + (limit.deadline - at) / left--, limit.is_closed});
    if (!socket) {
      if (first_failure.empty()) first_failure = socket.error().message;
      continue;
    }
    if (check_.kind == client::HealthCheck::Kind::kTcp) {
      return client::CheckResult{client::Health::kPassing, "accepts connections"};
    }
    const std::string request = "GET " + check_.path + " HTTP/1.1\r\nHost: " + target_.to_string() +
                                "\r\nUser-Agent: holdfast-check\r\nAccept: */*\r\nConnection: close\r\n\r\n";
    if (auto result = http_get(*socket, request, limit)) return *std::move(result);
    return fail(timed_out("no HTTP response"));
  }
  return fail(Errc::kUnavailable, "cannot connect to " + target_.to_string() + ": " + first_failure);
}

Result<client::CheckResult> Probe::run_command(const std::string& address, const RunLimit& limit) const {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail(system_failure(errno));
  const ProbeDescriptor output(ends[0]);
  ProbeDescriptor its_output(ends[1]);
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return fail(system_failure(errno));
  }
  const ProbeDescriptor status(ends[0]);
  ProbeDescriptor its_status(ends[1]);
  const auto leader = spawn_wrapper(
      options_.command,
      {"HOLDFAST_SERVICE=" + service_, "HOLDFAST_INSTANCE=" + id_, "HOLDFAST_HOST=" + target_.host,
       "HOLDFAST_ADDRESS=" + address, "HOLDFAST_PORT=" + std::to_string(target_.port)},
      its_output.get(), its_status.get());
  if (!leader) return fail(leader.error());
  its_output.reset();
  its_status.reset();

  std::string said;
  const auto ended = await_status(output, status, said, limit);
  kill_group(*leader);
  if (!ended) return fail(timed_out("the command did not exit"));
  if (ended->empty()) return fail(Errc::kUnavailable, "the command was killed");
  if (*ended == "0") return client::CheckResult{client::Health::kPassing, said};
  return client::CheckResult{*ended == "1" ? client::Health::kWarning : client::Health::kCritical,
                             note_of(said).empty() ? "exit status " + *ended : said};
}

Result<client::CheckResult> Probe::call_function(const RunLimit& limit) {
  const bool is_free = !function_call_.valid() || wait_for_future(function_call_, limit);
  if (is_free && !*limit.is_closed) {
    // The exception stays on the function's thread, because ThreadSanitizer cannot follow a shared one.
    function_call_ = run_detached([function = options_.function] { return critical_if_thrown(function); });
    if (wait_for_future(function_call_, limit)) return function_call_.get();
  }
  return fail(timed_out("the check's function did not return"));
}

Error Probe::timed_out(const std::string& what) const {
  return {Errc::kUnavailable, what + " within " + duration_text(check_.timeout), {}};
}

}  // namespace holdfast::sdk
