#pragma once

#include <optional>
#include <string>

#include "base/logging.h"
#include "node/node.h"
#include "server/options/options.h"

namespace holdfast::server {

/// Warns once about each start option whose problem shows only while the member runs.
class OptionWarnings {
 public:
  /// `node` has just started. It and `logging` must outlive this object.
  OptionWarnings(const Options& options, const node::Node& node, LogSink& logging);

  /// Called periodically.
  void check();

 private:
  std::string root_hash() const;

  const node::Node& node_;
  LogSink& logging_;
  std::optional<std::string> lone_bootstrap_;
  std::optional<std::string> replaced_hash_;  // of root's password in the backup, until the restore completes
};

}  // namespace holdfast::server
