#include "cli/guard/executable.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <string_view>

namespace holdfast::cli {

namespace {

/// Linux's limits on the "#!" line, and on scripts whose interpreter is a script.
constexpr std::size_t kMaxFirstLineBytes = 256;
constexpr int kMaxInterpreters = 5;
/// What glibc searches if PATH is not set.
constexpr std::string_view kDefaultPath = "/bin:/usr/bin";

/// Returns: the program in the file's "#!" line; empty if there is none.
std::string interpreter_of(const std::string& path) {
  std::array<char, kMaxFirstLineBytes + 1> start{};
  std::ifstream(path, std::ios::binary).read(start.data(), kMaxFirstLineBytes);
  const std::string_view line = start.data();
  if (!line.starts_with("#!")) return "";
  const std::size_t begin = std::min(line.find_first_not_of(" \t", 2), line.size());
  const std::size_t end = std::min(line.find_first_of(" \t\n", begin), line.size());
  return end == kMaxFirstLineBytes ? "" : std::string(line.substr(begin, end - begin));
}

int file_error(std::string path) {
  for (int interpreters = 0; interpreters <= kMaxInterpreters; ++interpreters) {
    struct stat file {};
    if (stat(path.c_str(), &file) != 0) return errno;
    if (!S_ISREG(file.st_mode)) return EACCES;
    // Other errors can come from a sandbox that rejects the call itself.
    if (faccessat(AT_FDCWD, path.c_str(), X_OK, AT_EACCESS) != 0 && errno == EACCES) return EACCES;
    path = interpreter_of(path);
    if (path.empty()) return 0;
  }
  return ELOOP;
}

bool continues_search(int error) {
  return error == EACCES || error == ENOENT || error == ENOTDIR || error == ESTALE || error == ENODEV ||
         error == ETIMEDOUT;
}

}  // namespace

int exec_error(const std::string& program) {
  if (program.empty() || program.find('/') != std::string::npos) return file_error(program);
  const char* const variable = std::getenv("PATH");
  const std::string_view path = variable != nullptr ? variable : kDefaultPath;
  bool was_denied = false;
  int error = ENOENT;
  for (std::size_t begin = 0; begin <= path.size();) {
    const std::size_t end = std::min(path.find(':', begin), path.size());
    const std::string directory(begin == end ? "." : path.substr(begin, end - begin));
    error = file_error(directory + "/" + program);
    if (!continues_search(error)) return error;
    was_denied = was_denied || error == EACCES;
    begin = end + 1;
  }
  return was_denied ? EACCES : error;
}

}  // namespace holdfast::cli
