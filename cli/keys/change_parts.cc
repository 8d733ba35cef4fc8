#include "cli/keys/change_parts.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <numeric>
#include <utility>

namespace holdfast::cli {

namespace {

/// The size of the parts of a split change. Members accept it by default.
constexpr std::size_t kUsualSteps = 128;

/// A rough estimate, which only decides the order. It ignores the key's length, so that both changes of a
/// rename weigh the same.
double rough_growth(const KeyChange& change) {
  constexpr double kBytesPerKey = 500;
  const auto bytes = [](const auto& side) {
    return side ? kBytesPerKey + static_cast<double>(side->value.size()) : 0;
  };
  return bytes(change.after) - bytes(change.before);
}

bool frees_memory(const KeyChange& change) { return rough_growth(change) < 0; }
bool needs_memory(const KeyChange& change) { return rough_growth(change) > 0; }

/// Merges the lists so that every section of the result frees and needs memory in the same proportion.
ChangeOrder interleaved(Changes first, Changes second) {
  std::vector<std::pair<double, ChangeOrder::value_type>> placed;
  for (const Changes list : {first, second}) {
    const double total = std::transform_reduce(list.begin(), list.end(), 0.0, std::plus(), rough_growth);
    double before = 0;
    for (const KeyChange& change : list) {
      placed.emplace_back((before + rough_growth(change) / 2) / total, change);
      before += rough_growth(change);
    }
  }
  std::ranges::stable_sort(placed, {}, [](const auto& each) { return each.first; });
  ChangeOrder merged;
  for (const auto& [position, change] : placed) merged.push_back(change);
  return merged;
}

}  // namespace

ChangeOrder ordered(const std::vector<KeyChange>& changes, Ordering ordering) {
  ChangeOrder order(changes.begin(), changes.end());
  if (ordering == Ordering::kByKey) return order;
  const auto growing = std::stable_partition(order.begin(), order.end(), frees_memory);
  const auto neutral = std::stable_partition(growing, order.end(), needs_memory);
  if (ordering == Ordering::kBalanced)
    std::ranges::copy(interleaved({order.begin(), growing}, {growing, neutral}), order.begin());
  return order;
}

client::Transaction guarded(Changes changes) {
  client::Transaction transaction;
  for (const KeyChange& change : changes) {
    transaction.compares.push_back(client::at_revision(change.key, change.revision));
    if (change.after) {
      client::PutStep put{change.key, change.after->value, change.after->lease};
      // A put without flags keeps the key's flags.
      if (change.after->flags != (change.before ? change.before->flags : 0)) put.flags = change.after->flags;
      transaction.then.emplace_back(std::move(put));
    } else {
      transaction.then.emplace_back(client::DeleteStep{change.key});
    }
  }
  return transaction;
}

client::Result<void> for_each_part(Changes changes,
                                   const std::function<client::Result<void>(Changes)>& send) {
  for (std::size_t most = kUsualSteps; !changes.empty();) {
    const Changes part = changes.first(std::min(most, changes.size()));
    if (auto sent = send(part)) {
      changes = changes.subspan(part.size());
    } else if (sent.error().code == client::Errc::kLimitExceeded && part.size() > 1) {
      most = std::bit_floor(part.size() - 1);  // an even size keeps the two changes of a rename together
    } else {
      return sent;
    }
  }
  return {};
}

}  // namespace holdfast::cli
