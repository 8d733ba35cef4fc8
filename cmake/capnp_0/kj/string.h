#pragma once

#include_next <kj/string.h>

// Cap'n Proto 0.x compares a C string with a StringPtr by reversing the member operator==. Since GCC 13
// and clang 16, an operator with a matching operator!= is not reversed (P2468), so <capnp/blob.h> compiles
// only with these overloads.
namespace kj {

inline bool operator==(const char* left, const StringPtr& right) { return right == StringPtr(left); }
inline bool operator!=(const char* left, const StringPtr& right) { return right != StringPtr(left); }

}  // namespace kj
