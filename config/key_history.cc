#include "config/key_history.h"

#include <algorithm>

namespace holdfast::config {

namespace {

// So few are not worth a look at which of them are needed.
constexpr std::size_t kFewSteps = 8;

}  // namespace

void KeyHistory::add(Step newest, Revision first) {
  // A row that came from another member may say that it was changed in the future.
  if (!empty() && step(steps_->back()).at >= newest.at) return insert(newest);
  const std::size_t count = size();
  // So that each step is moved once at most, on the average.
  if (count >= kFewSteps && count == steps_->capacity() && (*this)[count / 2].at < first) forget_below(first);
  if (!steps_) steps_ = std::make_unique<Steps>();  // forget_below() frees an empty list
  steps_->push_back(number(newest));
}

void KeyHistory::insert(Step wanted) {
  if (!steps_) steps_ = std::make_unique<Steps>();
  const auto place = std::lower_bound(steps_->begin(), steps_->end(), wanted.at.value() << 1);
  if (place == steps_->end() || step(*place).at != wanted.at) steps_->insert(place, number(wanted));
}

std::optional<KeyHistory::Step> KeyHistory::first_after(Revision revision) const {
  if (!steps_) return std::nullopt;
  const auto found = std::lower_bound(steps_->begin(), steps_->end(), revision.next().value() << 1);
  return found == steps_->end() ? std::nullopt : std::optional(step(*found));
}

void KeyHistory::forget_below(Revision first) {
  if (!steps_) return;
  steps_->erase(steps_->begin(), std::lower_bound(steps_->begin(), steps_->end(), first.value() << 1));
  if (steps_->empty()) {
    steps_.reset();
  } else if (steps_->capacity() > 2 * steps_->size() + kFewSteps) {
    steps_->shrink_to_fit();
  }
}

}  // namespace holdfast::config
