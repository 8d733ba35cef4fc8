#include "client/cpp/open_fences.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "client/cpp/owner_process.h"

namespace holdfast::sdk {

OpenFences& OpenFences::of_this_process() {
  static OpenFences* const fences = [] {
    const int error =
        ::pthread_atfork([] { of_this_process().mutex_.lock(); }, [] { of_this_process().mutex_.unlock(); },
                         [] { of_this_process().close_inherited(); });
    INVARIANT(error == 0, "a forked child would keep its parent's fences locked");
    return new OpenFences;
  }();
  return *fences;
}

std::optional<OpenFences::Use> OpenFences::open(const std::string& path, std::uint64_t token) {
  const std::uint64_t thread = number_of_this_thread();
  const std::lock_guard guard(mutex_);
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  if (descriptor < 0) return std::nullopt;
  struct stat status {};
  if (::fstat(descriptor, &status) != 0) {
    ::close(descriptor);
    return std::nullopt;
  }
  for (auto& [id, file] : files_) {
    if (file.thread != thread || file.device != status.st_dev || file.inode != status.st_ino) continue;
    ::close(descriptor);
    ++file.uses;
    return Use{id, file.descriptor, file.token};
  }
  files_.emplace(++last_id_, File{descriptor, status.st_dev, status.st_ino, thread, token, 1});
  return Use{last_id_, descriptor, std::nullopt};
}

void OpenFences::close(std::uint64_t id) {
  const std::lock_guard guard(mutex_);
  const auto found = files_.find(id);
  if (found == files_.end() || --found->second.uses > 0) return;
  // A child can still share the description: it may not have run yet, and posix_spawn() runs no fork
  // handlers.
  ::flock(found->second.descriptor, LOCK_UN);
  ::close(found->second.descriptor);
  files_.erase(found);
}

/// Runs in the child, which must not unlock: that would also end the parent's lock.
void OpenFences::close_inherited() {
  for (const auto& [id, file] : files_) ::close(file.descriptor);
  files_.clear();
  mutex_.unlock();
}

}  // namespace holdfast::sdk
