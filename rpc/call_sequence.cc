#include "rpc/call_sequence.h"

namespace holdfast::rpc {

class CallSequence::Step final : public Call {
 public:
  Step(CallSequence& all, Request request, const CallOptions& options, Callback<void(Result<Answer>)> done)
      : Call(all.layer_, std::move(request), options, nullptr), done_(std::move(done)) {}

  bool is_over() const { return !done_ && !is_telling_; }

 private:
  void answered(Result<Answer> answer) override {
    is_telling_ = true;
    std::exchange(done_, {})(std::move(answer));
    is_telling_ = false;
  }

  Callback<void(Result<Answer>)> done_;
  bool is_telling_ = false;  // its answer
};

CallSequence::CallSequence(const CallLayer& layer) : layer_(layer) {}
CallSequence::~CallSequence() = default;

void CallSequence::ask(Request request, const CallOptions& options, Callback<void(Result<Answer>)> done) {
  std::erase_if(steps_, [](const auto& step) { return step->is_over(); });
  Step& step =
      *steps_.emplace_back(std::make_unique<Step>(*this, std::move(request), options, std::move(done)));
  step.start();
}

}  // namespace holdfast::rpc
