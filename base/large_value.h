#pragma once

#include <cstdint>
#include <functional>

#include "base/blob.h"
#include "base/result.h"

/// A checkpoint stores each large value of a key once, under an ID. Rows and history packs contain only the
/// ID. Ref: docs/internals/design.md#large-values
namespace holdfast {

/// Rises with each large value that a member stores. Zero: the value is stored with its key. IDs belong to a
/// checkpoint and can differ between members.
using ValueId = std::uint64_t;

struct LargeValue {
  ValueId id = 0;
  Blob bytes;
};

/// A large value that a change has replaced. The value is removed together with the change.
struct ReplacedValue {
  ValueId id = 0;
  std::uint64_t size = 0;
};

/// Reads a large value from a checkpoint. Errors: kCorrupt.
using ValueReader = std::function<Result<Blob>(ValueId)>;

}  // namespace holdfast
