#pragma once

/// Where the simulator can put a bug, to see whether its checks find it: `if (HOLDFAST_SEEDED_BUG(name))` is
/// followed by what a mistake there would do. The programs holdfast-sim*-seeded compile the sources a second
/// time, with HOLDFAST_SEEDED_BUGS, and enable one bug by name. In all other programs, the condition is the
/// constant `false`. Ref: docs/internals/simulator.md, "Seeded bugs"
#ifdef HOLDFAST_SEEDED_BUGS

#include <cstdint>
#include <string_view>

namespace holdfast::seeded_bug {

constexpr std::uint64_t id(std::string_view name) {
  std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (char each : name) hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001b3;
  return hash;
}

/// Forces id() to run at compile time, because the hooks are on hot paths.
template <std::uint64_t kId>
constexpr std::uint64_t kConstant = kId;

/// The one that is switched on; zero: none. A process of the simulator has one thread.
inline std::uint64_t active = 0;

}  // namespace holdfast::seeded_bug

#define HOLDFAST_SEEDED_BUG(name) \
  (::holdfast::seeded_bug::active == ::holdfast::seeded_bug::kConstant<::holdfast::seeded_bug::id(#name)>)

#else

#define HOLDFAST_SEEDED_BUG(name) false

#endif
