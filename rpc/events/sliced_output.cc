#include "rpc/events/sliced_output.h"

#include "base/limits.h"
#include "rpc/methods/page.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kOutputPieceBytes = 32 * limits::kKiB;

}  // namespace

bool SharedText::append_piece(std::size_t index, std::string& out) {
  if (index == pieces_.size()) {
    std::string text;
    if (encode_(text, kOutputPieceBytes)) encode_ = {};
    // One large value makes many pieces.
    for (std::size_t at = 0; at == 0 || at < text.size(); at += kOutputPieceBytes) {
      pieces_.push_back(text.substr(at, kOutputPieceBytes));
    }
  }
  out += pieces_[index];
  return !encode_ && index + 1 == pieces_.size();
}

SlicedOutput::SlicedOutput(ServiceContext& context, node::FairTaskQueue::Owner connection,
                           Callback<void(std::string_view)> write)
    : context_(context), connection_(connection), write_(std::move(write)) {}

SlicedOutput::Part& SlicedOutput::open_part() {
  return parts_.empty() || parts_.back().shared ? parts_.emplace_back() : parts_.back();
}

void SlicedOutput::add(std::string_view text) { open_part().own += text; }

void SlicedOutput::add(std::shared_ptr<SharedText> text) { open_part().shared = std::move(text); }

void SlicedOutput::start() {
  if (state_ == State::kIdle) write_piece();
}

void SlicedOutput::resume() {
  if (state_ != State::kWaitingForStream) return;
  state_ = State::kWaitingForTurn;
  context_.answers.add(connection_, kCostOfPage, lifetime_.guard([this] { write_piece(); }));
}

void SlicedOutput::write_piece() {
  std::string piece;
  while (!parts_.empty() && piece.size() < kOutputPieceBytes) {
    Part& part = parts_.front();
    piece += std::exchange(part.own, {});
    if (!part.shared || part.shared->append_piece(part.next_piece++, piece)) parts_.pop_front();
  }
  state_ = parts_.empty() ? State::kIdle : State::kWaitingForStream;
  context_.charge_bytes(piece.size());
  write_(piece);
}

}  // namespace holdfast::rpc
