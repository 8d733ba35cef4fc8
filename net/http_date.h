#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <string_view>

namespace holdfast::net {

/// The host's time as the value of a Date header, such as "Sun, 06 Nov 1994 08:49:37 GMT". Each thread
/// formats the value at most once per second. Valid until the thread's next call.
inline std::string_view http_date() {
  struct Formatted {
    std::time_t second = -1;
    std::array<char, 40> text{};
    std::size_t size = 0;
  };
  thread_local Formatted last;
  const std::time_t second = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
  if (second != last.second) {
    std::tm parts{};
    gmtime_r(&second, &parts);
    // The names are English, because the server never leaves the C locale.
    last.size = std::strftime(last.text.data(), last.text.size(), "%a, %d %b %Y %H:%M:%S GMT", &parts);
    last.second = second;
  }
  return {last.text.data(), last.size};
}

}  // namespace holdfast::net
