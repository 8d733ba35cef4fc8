#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "state/machine.h"
#include "state/rolling_digest.h"
#include "state/tables.h"

namespace holdfast::state {

/// The tables, and what follows from their changes. apply() is in machine.cc, the way to the checkpoint and
/// back in machine_checkpoint.cc.
class Machine::Impl : public Tables {
 public:
  explicit Impl(std::uint16_t supported_in) : supported(supported_in) {}

  /// What one revision replaces at most with its old values kept: the past before a larger one cannot be
  /// read.
  static constexpr std::size_t kMostReplacedBytes = 256 << 20;
  /// So much of the history can be read back in a cluster that keeps all of it.
  static constexpr std::uint64_t kMostVersionBytes = 1 << 30;

  // Constant after construction.
  const std::uint16_t supported;

  Reply run(Command& command);
  void publish(Events& events);
  void leave_out_what_is_too_large();
  void limit_versions();
  void forget_all_but(const std::vector<MemberId>& everybody);

  bool walk_config(Walk walk);
  std::vector<RowChange> take_config_rows(std::size_t most);
  Index freeze(Revision first_read);
  void put_back(std::vector<RowChange> rows);
  std::vector<RowChange> take_rows(std::size_t most);
  RowSource copy_rows();
  Result<void> load(std::size_t table, const Row& row);
  Revision history_wanted() const;
  Result<void> load_history(const Blob& pack);
  Result<void> finish_loading(const ValueReader& read_value);

  // What comes of the commands, beside the tables.
  RollingDigest digest;
  History history;
  Revision history_needed{1};        // by the newest checkpoint
  std::size_t bytes_to_migrate = 0;  // that take_config_rows() still has to return

 private:
  // What the frozen checkpoint says of the machine as a whole.
  using Meta = std::map<std::string, std::uint64_t, std::less<>>;
  Meta meta() const;
  Result<void> check_meta();
  std::vector<RowChange> take_migrated_rows();
  std::vector<RowChange> frozen_rows_;                    // take_rows() returns these first
  std::optional<std::vector<RowChange>> unwritten_rows_;  // from put_back() until freeze()
  Meta loaded_meta_;
};

}  // namespace holdfast::state
