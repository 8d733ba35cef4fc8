#pragma once

#include <cstdint>
#include <functional>

#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "server/import/etcd_contents.h"

namespace holdfast::server {

/// The log index of an imported state.
constexpr Index kImportedIndex{1};

/// Produces the rows of a backup with these contents. `digest` starts the state's rolling digest.
/// Errors: those of `add` and of `contents.read`; kCorrupt.
Result<void> produce_etcd_rows(const EtcdContents& contents, std::uint64_t digest,
                               const std::function<Result<void>(RowChange)>& add);

}  // namespace holdfast::server
