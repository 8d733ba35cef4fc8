#include "rpc/events/paced_output.h"

#include "rpc/methods/page.h"
#include "rpc/protocol_context.h"

namespace holdfast::rpc {

bool SharedText::append_slice(std::size_t index, std::string& out) {
  if (index == slices_.size()) {
    std::string text;
    if (encode_(text, kOutputSliceBytes)) encode_ = {};
    // One large value makes many slices.
    for (std::size_t at = 0; at == 0 || at < text.size(); at += kOutputSliceBytes) {
      slices_.push_back(text.substr(at, kOutputSliceBytes));
    }
  }
  out += slices_[index];
  return !encode_ && index + 1 == slices_.size();
}

PacedOutput::PacedOutput(ProtocolContext& context, node::FairTaskQueue::Owner connection,
                         Callback<void(std::string_view)> write)
    : context_(context), connection_(connection), write_(std::move(write)) {}

PacedOutput::Part& PacedOutput::open_part() {
  return parts_.empty() || parts_.back().generate ? parts_.emplace_back() : parts_.back();
}

void PacedOutput::add(std::string_view text) { open_part().text += text; }

void PacedOutput::add(std::shared_ptr<SharedText> text) {
  add_generator([text = std::move(text), next = std::size_t{0}](std::string& out) mutable {
    while (!text->append_slice(next++, out)) {
      if (out.size() >= kOutputSliceBytes) return false;
    }
    return true;
  });
}

void PacedOutput::add_generator(SliceGenerator generate) { open_part().generate = std::move(generate); }

void PacedOutput::start() {
  if (state_ == State::kIdle) write_slice();
}

void PacedOutput::resume() {
  if (empty() || state_ == State::kWaitingForTurn) return;
  state_ = State::kWaitingForTurn;
  context_.answers.add(connection_, kCostOfPage, lifetime_.guard([this] { write_slice(); }));
}

void PacedOutput::write_slice() {
  std::string slice;
  while (!parts_.empty() && slice.size() < kOutputSliceBytes) {
    Part& part = parts_.front();
    slice += std::exchange(part.text, {});
    if (part.generate && !part.generate(slice)) break;
    parts_.pop_front();
  }
  state_ = parts_.empty() ? State::kIdle : State::kWaitingForStream;
  context_.charge_bytes(slice.size());
  write_(slice);
}

}  // namespace holdfast::rpc
