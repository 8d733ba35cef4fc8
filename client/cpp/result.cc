#include "holdfast/result.h"

#include <cstdio>
#include <cstdlib>
#include <string>

namespace holdfast::client::detail {

namespace {

std::string words_of(const Error& error) { return std::string(name_of(error.code)) + ": " + error.message; }

class WithoutValue final : public tl::bad_expected_access<Error> {
 public:
  explicit WithoutValue(const Error& error) : bad_expected_access(error), words_(words_of(error)) {}
  const char* what() const noexcept override { return words_.c_str(); }

 private:
  const std::string words_;
};

[[noreturn]] void end(const std::string& words) {
  std::fprintf(stderr, "holdfast: %s\n", words.c_str());
  std::abort();
}

}  // namespace

void end_without_value(const Error& error) { end("accessed the value of a failed call: " + words_of(error)); }

void end_without_error() { end("accessed the error of a successful call"); }

void throw_without_value(const Error& error) { throw WithoutValue(error); }

}  // namespace holdfast::client::detail
