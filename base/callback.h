#pragma once

#include <functional>

namespace holdfast {

/// A function to call once something has happened. It is move-only, so it can own its captures.
///
/// Small captures are stored inline and move with the callback. If the call can replace or relocate the
/// callback, first move the callback into a local variable.
template <typename Signature>
class Callback : public std::move_only_function<Signature> {
 public:
  using std::move_only_function<Signature>::move_only_function;
  Callback(Callback&&) noexcept = default;

  /// Unlike the base class, destroys the old captures last. A capture may be the last owner of an object
  /// whose destructor resets this callback.
  Callback& operator=(Callback other) noexcept {
    this->swap(other);
    return *this;
  }
};

}  // namespace holdfast
