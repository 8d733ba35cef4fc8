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

struct Shebang {
  std::string interpreter;  ///< empty: the file has no "#!" line
  std::string argument;
};

std::string_view trim_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

Shebang shebang_of(const std::string& path) {
  std::array<char, kMaxFirstLineBytes + 1> start{};
  std::ifstream(path, std::ios::binary).read(start.data(), kMaxFirstLineBytes);
  std::string_view line = start.data();
  line = line.substr(0, line.find('\n'));
  if (!line.starts_with("#!") || line.size() == kMaxFirstLineBytes) return {};
  line = trim_blanks(line.substr(2));
  const std::string_view interpreter = line.substr(0, line.find_first_of(" \t"));
  return {std::string(interpreter), std::string(trim_blanks(line.substr(interpreter.size())))};
}

int file_error(std::string path) {
  for (int interpreters = 0; interpreters <= kMaxInterpreters; ++interpreters) {
    struct stat file {};
    if (stat(path.c_str(), &file) != 0) return errno;
    if (!S_ISREG(file.st_mode)) return EACCES;
    // Other errors can come from a sandbox that rejects the call itself.
    if (faccessat(AT_FDCWD, path.c_str(), X_OK, AT_EACCESS) != 0 && errno == EACCES) return EACCES;
    path = shebang_of(path).interpreter;
    if (path.empty()) return 0;
  }
  return ELOOP;
}

bool continues_search(int error) {
  return error == EACCES || error == ENOENT || error == ENOTDIR || error == ESTALE || error == ENODEV ||
         error == ETIMEDOUT;
}

}  // namespace

std::expected<std::string, int> find_executable(const std::string& program) {
  if (program.empty() || program.find('/') != std::string::npos) {
    if (const int error = file_error(program); error != 0) return std::unexpected(error);
    return program;
  }
  const char* const variable = std::getenv("PATH");
  const std::string_view path = variable != nullptr ? variable : kDefaultPath;
  bool was_denied = false;
  int error = ENOENT;
  for (std::size_t begin = 0; begin <= path.size();) {
    const std::size_t end = std::min(path.find(':', begin), path.size());
    const std::string directory(begin == end ? "." : path.substr(begin, end - begin));
    std::string file = directory + "/" + program;
    error = file_error(file);
    if (error == 0) return file;
    if (!continues_search(error)) return std::unexpected(error);
    was_denied = was_denied || error == EACCES;
    begin = end + 1;
  }
  return std::unexpected(was_denied ? EACCES : error);
}

std::string env_interpreter_of(const std::string& script) {
  const Shebang shebang = shebang_of(script);
  const bool names_program =
      !shebang.argument.starts_with('-') && shebang.argument.find_first_of("= \t") == std::string::npos;
  return shebang.interpreter.ends_with("/env") && names_program ? shebang.argument : "";
}

}  // namespace holdfast::cli
