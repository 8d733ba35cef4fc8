#include "rpc/accounts/busy_prefixes.h"

#include <utility>

namespace holdfast::rpc {

namespace {

constexpr std::size_t kMaxPrefixes = 1024;
constexpr std::size_t kMaxPrefixBytes = 128;

/// The samples of a window get rarer, so that both low and high rates are estimated well.
std::uint64_t weight_of_sample(std::uint64_t earlier_samples) {
  constexpr std::uint64_t kSamplesPerStep = 128;
  return earlier_samples < kSamplesPerStep ? 1 : earlier_samples < 2 * kSamplesPerStep ? 8 : 64;
}

}  // namespace

std::string_view prefix_of_name(std::string_view name) {
  name = name.substr(0, kMaxPrefixBytes);
  const std::size_t first = name.find('/', 1);
  if (first == std::string_view::npos) return name;
  const std::size_t second = name.find('/', first + 1);
  return name.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

/// The gaps are random, so that the samples do not follow a client's periodic pattern.
bool BusyPrefixes::plan_sample() {
  until_sample_ = 1 + random_.next() % (2 * weight_of_sample(++samples_) - 1);
  return true;
}

void BusyPrefixes::add(Key key) {
  key.prefix.resize(prefix_of_name(key.prefix).size());
  if (counts_.size() == kMaxPrefixes && !counts_.contains(key)) {
    std::uint64_t sum = 0;
    for (const auto& [other, count] : counts_) sum += count.recent();
    std::erase_if(counts_,
                  [mean = sum / kMaxPrefixes](const auto& one) { return one.second.recent() <= mean; });
  }
  counts_[std::move(key)].current += weight();
}

std::uint64_t BusyPrefixes::weight() const { return weight_of_sample(samples_ - 1); }

void BusyPrefixes::start_window() {
  std::erase_if(counts_, [](const auto& one) { return one.second.current == 0; });
  for (auto& [key, count] : counts_) count = {count.current, 0};
  samples_ = 0;
  until_sample_ = 1;
}

}  // namespace holdfast::rpc
