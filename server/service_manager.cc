#include "server/service_manager.h"

#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstring>
#include <optional>
#include <system_error>
#include <utility>

namespace holdfast::server {

namespace {

/// CLOCK_MONOTONIC, by which the manager tells this reload from an earlier one.
std::string monotonic_microseconds() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::to_string(std::chrono::duration_cast<std::chrono::microseconds>(now).count());
}

}  // namespace

ServiceManager::ServiceManager(const std::string& socket, LogSink& logging) : logging_(logging) {
  if (socket.empty()) return;
  const bool is_known = socket.front() == '/' || socket.front() == '@';
  if (!is_known || socket.size() >= sizeof(address_.sun_path)) {
    logging_.write(LogLevel::kWarn, "service_manager_unreachable",
                   {{"socket", socket}, {"error", "NOTIFY_SOCKET is neither a path nor @NAME"}});
    return;
  }
  address_.sun_family = AF_UNIX;
  std::memcpy(address_.sun_path, socket.data(), socket.size());
  if (socket.front() == '@') address_.sun_path[0] = '\0';
  address_size_ = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket.size());
  descriptor_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

ServiceManager::~ServiceManager() {
  if (is_there()) ::close(descriptor_);
}

void ServiceManager::ready() {
  if (!std::exchange(is_ready_, true)) tell("READY=1");
}

void ServiceManager::begin_reload() {
  if (is_ready_) tell("RELOADING=1\nMONOTONIC_USEC=" + monotonic_microseconds());
}

void ServiceManager::end_reload() {
  if (is_ready_) tell("READY=1");
}

void ServiceManager::stopping() { tell("STOPPING=1"); }

void ServiceManager::show(const std::string& status) {
  if (std::exchange(status_, status) == status) return send();
  tell("STATUS=" + status);
}

void ServiceManager::tell(std::string words) {
  if (!is_there()) return;
  unsent_.push_back(std::move(words));
  send();
}

void ServiceManager::send() {
  while (!unsent_.empty()) {
    const std::string& words = unsent_.front();
    const ssize_t sent = ::sendto(descriptor_, words.data(), words.size(), MSG_NOSIGNAL,
                                  reinterpret_cast<const sockaddr*>(&address_), address_size_);
    if (sent < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (sent < 0) {
      logging_.write(LogLevel::kWarn, "service_manager_unreachable",
                     {{"error", std::system_category().message(errno)}});
    }
    unsent_.pop_front();
  }
}

namespace {

constexpr milliseconds kBetweenLooksAtStart{50};  // "systemctl start" waits for what is found
constexpr milliseconds kBetweenLooks{1000};

}  // namespace

StatusReport::StatusReport(net::EventLoop& loop, const node::Node& node, ServiceManager& manager)
    : loop_(loop), node_(node), manager_(manager), patient_until_(loop.now() + kWaitForLeader), next_(loop) {
  if (manager_.is_there()) look();
}

void StatusReport::look() {
  manager_.show(status());
  if (!is_ready_ && (node_.freshness().has_caught_up || loop_.now() >= patient_until_)) {
    is_ready_ = true;
    manager_.ready();
  }
  next_.set_after(is_ready_ ? kBetweenLooks : kBetweenLooksAtStart, [this] { look(); });
}

std::string StatusReport::status() const {
  if (node_.is_stopping()) return node_.stopping_error().message;
  std::string awaited;
  for (const std::string& name : node_.awaited_founders()) awaited += (awaited.empty() ? "" : ", ") + name;
  if (!awaited.empty()) return "bootstrapping, waiting for " + awaited;
  const std::string term = ", term " + std::to_string(node_.term().value());
  if (node_.is_leader()) return "leader" + term;
  const std::optional<node::LeaderInfo> leader = node_.leader();
  return leader ? "follower of " + leader->name + term : "no leader" + term;
}

}  // namespace holdfast::server
