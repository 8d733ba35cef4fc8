#include "rpc/methods/usage.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "config/key_memory.h"
#include "lock/claim_memory.h"
#include "registry/instance_memory.h"
#include "rpc/methods/page.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

namespace {

/// Scans the keys, instances, locks and runs, one slice in each turn of the connection. The call owns it.
class UsageScan : public std::enable_shared_from_this<UsageScan> {
 public:
  UsageScan(const node::Node& node, node::FairTaskQueue& answers, const ShowUsage& request, Pending pending)
      : node_(node),
        answers_(answers),
        connection_(pending.options().share()),
        prefix_(request.prefix),
        limit_(request.limit == 0 ? ShowUsage::kDefaultLimit : request.limit),
        pending_(std::move(pending)) {}

  void start() {
    pending_.reached(Pending::Point::kQueued);
    pending_.keep(shared_from_this());
    schedule();
  }

 private:
  void schedule() {
    answers_.add(connection_, kCostOfPage, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->run_slice();
    });
  }

  void run_slice() {
    budget_ = limits::kMaxListPageItems;
    const state::Machine& machine = node_.machine();
    const auto has_prefix = [this](const std::string& name) { return name.starts_with(prefix_); };
    scan_keys(machine.config());
    scan(
        machine.registry().all(), next_instance_,
        [&](const registry::InstanceKey& key) { return has_prefix(key.first); },
        [&](const auto& key, const auto& instance) {
          const bool is_consuls = machine.tables().catalog.service_of(key.first, key.second) != nullptr;
          const std::size_t records =
              is_consuls ? machine.tables().catalog.service_bytes(catalog::service_key(key.second)) : 0;
          services_.add(key.first, 1, registry::memory_bytes(key.first, instance) + records);
        });
    scan(machine.locks().all(), next_lock_, has_prefix,
         [this](const std::string& name, const lock::Lock& lock) { add_lock(name, lock); });
    scan(
        machine.locks().runs().all(), next_run_,
        [&](const lock::RunKey& key) { return has_prefix(key.first); },
        [this](const lock::RunKey& key, const lock::Run& run) {
          runs_.add(key.first, 1, lock::memory_bytes(key, run));
        });
    if (next_key_ || next_instance_ || next_lock_ || next_run_) return schedule();
    pending_.end(Answer(Usage{std::move(keys_).finish(), std::move(services_).finish(),
                              std::move(locks_).finish(), leases_by_user(), std::move(runs_).finish()}));
  }

  /// Includes deleted keys, which use memory until their history is compacted.
  void scan_keys(const config::ConfigTable& table) {
    if (!next_key_) return;
    const config::KeyRange rest{*next_key_, config::KeyRange::prefix(prefix_).end};
    next_key_ = table.visit_rows(rest, limits::kMaxListPageItems, [this](const config::Row& row) {
      --budget_;
      keys_.add(row.now.key(), row.now.is_put() ? 1 : 0,
                config::memory_bytes(row.now) + config::memory_bytes(row.history));
    });
  }

  /// Continues at `next` while the budget lasts, and resets `next` at the end of the table or the prefix.
  template <typename Table>
  void scan(const Table& table, std::optional<typename Table::key_type>& next, const auto& is_included,
            const auto& add) {
    if (!next) return;
    auto row = table.lower_bound(*next);
    for (; row != table.end() && is_included(row->first); ++row) {
      if (budget_ <= 0) {
        next = row->first;
        return;
      }
      --budget_;
      add(row->first, row->second);
    }
    next.reset();
  }

  void add_lock(const std::string& name, const lock::Lock& lock) {
    const std::size_t claims = lock.holders.size() + lock.queue.size();
    budget_ -= static_cast<std::ptrdiff_t>(claims);
    locks_.add(name, claims, lock::kLockMemoryBytes + lock::memory_bytes(name, lock));
  }

  UsageList leases_by_user() const {
    std::map<std::string, std::uint64_t> by_name;
    for (const auto& [owner, counts] : node_.machine().leases().by_owner()) {
      const auth::User* const user = node_.machine().auth().find(owner);
      const char* const other = owner == lease::kOfLogin ? "(logins)" : owner ? kRemovedUsers : "";
      by_name[user != nullptr ? user->name : other] += counts.total();
    }
    UsageList list;
    for (const auto& [name, count] : by_name) {
      list.count += count;
      keep_largest(list.largest, {name, false, count, count * lease::kLeaseMemoryBytes}, limit_);
    }
    list.bytes = list.count * lease::kLeaseMemoryBytes;
    return list;
  }

  const node::Node& node_;
  node::FairTaskQueue& answers_;
  const node::FairTaskQueue::Owner connection_;
  const std::string prefix_;
  const std::size_t limit_;
  Pending pending_;

  std::ptrdiff_t budget_ = 0;  // items left in this slice
  std::optional<std::string> next_key_{prefix_};
  std::optional<registry::InstanceKey> next_instance_{{prefix_, ""}};
  std::optional<std::string> next_lock_{prefix_};
  std::optional<lock::RunKey> next_run_{{prefix_, ""}};

  LargestPrefixes keys_{limit_, prefix_.size()};
  LargestPrefixes services_{limit_, prefix_.size()};
  LargestPrefixes locks_{limit_, prefix_.size()};
  LargestPrefixes runs_{limit_, prefix_.size()};
};

}  // namespace

Result<void> ShowUsage::validate() const {
  return state::first_error(state::check_size("the prefix", prefix.size(), limits::kMaxNameBytes),
                            state::check_count("the requested list", limit, "entries", kMaxLimit));
}

void ShowUsage::start(const node::Node& node, node::FairTaskQueue& answers, Pending pending) const {
  std::make_shared<UsageScan>(node, answers, *this, std::move(pending))->start();
}

}  // namespace holdfast::rpc
