#include "server/write_lines.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <climits>

namespace holdfast::server {
namespace {

/// The first lines that a pipe accepts atomically, or the first line if that line is longer.
std::string_view pipe_chunk(std::string_view lines) {
  const std::size_t last = lines.rfind('\n', PIPE_BUF - 1);
  return lines.substr(0, (last != std::string_view::npos ? last : lines.find('\n')) + 1);
}

}  // namespace

int write_lines(int file, bool is_regular, std::string_view& lines) {
  while (!lines.empty()) {
    const std::string_view chunk = is_regular ? lines : pipe_chunk(lines);
    if (const ssize_t written = ::write(file, chunk.data(), chunk.size()); written >= 0) {
      lines.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd writable{file, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

}  // namespace holdfast::server
