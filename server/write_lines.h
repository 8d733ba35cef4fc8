#pragma once

#include <string_view>

namespace holdfast::server {

/// Writes whole lines and blocks for as long as that takes. Unless the file is regular, each write is one
/// that a pipe accepts atomically, because the server log and the audit log may share a pipe. Removes the
/// bytes that were written from the front of `lines`. Returns: zero, or the errno.
int write_lines(int file, bool is_regular, std::string_view& lines);

}  // namespace holdfast::server
