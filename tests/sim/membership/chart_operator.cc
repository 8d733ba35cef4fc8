#include "tests/sim/membership/chart_operator.h"

#include <algorithm>
#include <string>

#include "tests/sim/service.h"

namespace holdfast::sim::automatic {

namespace {

std::size_t draw_size(Random& random) {
  if (random.chance(50)) return 1 + 2 * random.below(3);
  return random.between(1, raft::kMaxVoters);
}

}  // namespace

void ChartOperator::install() {
  Random& random = site_.random;
  most_file_delay_ms_ = random.chance(50) ? 15'000 : 2000;
  resize_percent_ = random.chance(15) ? 0 : static_cast<double>(random.between(2, 15));
  retains_volumes_ = random.chance(75);
  site_.requested_size = random.chance(20) ? 1 : draw_size(random);
  publish();
  step();
}

void ChartOperator::step() {
  site_.schedule.after(site_.draw_time(100, 500), [this] { step(); });
  if (is_idle()) {
    const bool may_resize = !is_finishing_ && site_.checker.cluster() && has_lower_number_arrived();
    if (!may_resize || !site_.random.chance(resize_percent_)) return;
    site_.requested_size = draw_size(site_.random);
    site_.verdict.trace("resize", std::to_string(site_.requested_size));
  }
  const bool is_calling =
      called_ != nullptr && called_->up() && called_->incarnation() == called_incarnation_;
  if (!is_idle() && !is_calling) send_resize();
}

/// A file that still contains a number from before a shrink would confirm the next growth, and then fall back
/// to the lower number. The cluster cannot detect this, so it is a documented requirement.
bool ChartOperator::has_lower_number_arrived() const {
  return std::none_of(site_.pods.begin(), site_.pods.end(), [this](const Pod& pod) {
    const std::size_t count = std::max(pod.member_count, pod.reported_count());
    return (pod.exists() || pod.is_up()) && (count > published_ || pod.ordinal() >= published_);
  });
}

void ChartOperator::send_resize() {
  for (Pod* const pod : site_.existing_pods()) {
    Member* const member = pod->member();
    if (member == nullptr || member->paused() || !member->node()->is_leader()) continue;
    called_ = member;
    called_incarnation_ = member->incarnation();
    const rpc::ResizeCluster request{static_cast<std::uint32_t>(site_.requested_size)};
    return member->run([this, member, request] {
      member->service().call(request, milliseconds(3000), {}, [this](const Result<rpc::Answer>& answer) {
        const bool is_done = answer.has_value();
        if (is_done) site_.record("resizes", std::to_string(site_.requested_size));
        called_ = nullptr;
        if (is_done) site_.schedule.after(Duration(0), [this] { publish(); });
      });
    });
  }
}

void ChartOperator::publish() {
  published_ = site_.requested_size;
  for (Pod& pod : site_.pods) {
    if (!pod.exists()) {
      if (pod.ordinal() < published_) pod.create(published_);
    } else if (pod.ordinal() < published_) {
      site_.schedule.after(site_.draw_time(0, most_file_delay_ms_), [this, &pod] {
        pod.member_count = published_;
        site_.verdict.trace("file", pod.name(), published_);
      });
    } else {
      site_.schedule.after(site_.draw_time(0, 3000), [this, &pod] {
        site_.verdict.trace("delete", pod.name());
        pod.destroy();
        if (!retains_volumes_) pod.attach(nullptr, Duration(0));
      });
    }
  }
}

}  // namespace holdfast::sim::automatic
