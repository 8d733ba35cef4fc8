#pragma once

#include <kj/async.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "holdfast/result.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/fields.h"

/// Between the service's messages and the SDK's own types.
namespace holdfast::sdk {

/// The member's version is too old to have the method that was called.
Error unknown_call();

/// The range of one key, or of all keys that begin with it.
struct KeyRange {
  std::string begin;
  std::string end;  ///< exclusive; empty: to the last key

  static KeyRange of_key(std::string_view key);
  static KeyRange of_prefix(std::string_view prefix);
  static KeyRange of(std::string_view key, bool prefix) { return prefix ? of_prefix(key) : of_key(key); }
  void fill(schema::Config::Range0::Builder range) const;
};

}  // namespace holdfast::sdk
