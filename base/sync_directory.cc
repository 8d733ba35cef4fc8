#include "base/sync_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast {

std::error_code sync_directory_if_supported(const std::filesystem::path& directory) {
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int error = descriptor >= 0 && ::fsync(descriptor) == 0 ? 0 : errno;
  if (descriptor >= 0) ::close(descriptor);
  for (const int unsupported : {EINVAL, ENOTSUP, ENOSYS, EBADF, EACCES, EPERM}) {
    if (error == unsupported) return {};
  }
  return {error, std::generic_category()};
}

}  // namespace holdfast
