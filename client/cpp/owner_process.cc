#include "client/cpp/owner_process.h"

#include <pthread.h>
#include <unistd.h>

#include <array>

#include "base/check.h"
#include "holdfast/lock_types.h"

namespace holdfast::sdk {
namespace {

constexpr std::uint64_t kNobody = 0;

// Another number in a parent and its children; unlike a process id it costs no system call, and does not
// repeat in a container.
std::atomic<std::uint64_t> this_process{1};

void count_forks() {
  static const int error = ::pthread_atfork(nullptr, nullptr, [] { ++this_process; });
  INVARIANT(error == 0, "a child would use what is its parent's");
}

}  // namespace

OwnerProcess::OwnerProcess() : owner_(kNobody) { count_forks(); }

void OwnerProcess::claim() {
  std::uint64_t nobody = kNobody;
  owner_.compare_exchange_strong(nobody, this_process);
}

bool OwnerProcess::is_forked() const {
  const std::uint64_t owner = owner_;
  return owner != kNobody && owner != this_process;
}

std::uint64_t number_of_this_thread() {
  static std::atomic<std::uint64_t> last{0};
  thread_local const std::uint64_t number = ++last;
  return number;
}

}  // namespace holdfast::sdk

std::string holdfast::client::default_owner() {
  std::array<char, 128> host{};
  const bool has_host = ::gethostname(host.data(), host.size() - 1) == 0;
  return (has_host ? std::string(host.data()) + ":" : "") + std::to_string(::getpid());
}
