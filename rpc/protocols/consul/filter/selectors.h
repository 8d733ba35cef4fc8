#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "rpc/protocols/consul/filter/filter.h"

namespace holdfast::rpc::consul::filtering {

/// Determines the valid operators.
enum class Type : std::uint8_t {
  kText,
  kNumber,
  kBool,
  kSet,      ///< tags, or the keys of a map
  kObjects,  ///< a list that can only be tested for being empty
};

/// The items for which a field is read. A comparison is true if it is true for any of them.
enum class Scope : std::uint8_t {
  kSubject,
  kEachCheck,
  kFirstChecks,  ///< like kEachCheck, for a field that is the same in all checks of a node or a service
  kNone,         ///< the elements of a list that is always empty
};

/// The input of a field's reader.
struct Lookup {
  const FilterSubject& subject;
  const std::string& key;  ///< the selector's map key, or for a kSet the element to find
  std::size_t& work;
  std::string buffer = {};  ///< holds a derived text
};

struct Value {
  std::string_view text = {};
  std::int64_t number = 0;      ///< also a boolean, or the size of a collection
  bool has_key = false;         ///< for a kSet
  bool is_missing = false;      ///< the map does not contain the selector's key
  std::string_view alias = {};  ///< another spelling of `text`
};

struct Field {
  std::string name;  ///< with dots between its parts; the part "*" stands for a map key
  Type type = Type::kText;
  Value (*read)(Lookup&) = nullptr;  ///< null: always the zero value
  Scope scope = Scope::kSubject;
};

struct Selector {
  const Field* field = nullptr;  ///< static
  std::string key = {};
};

/// Errors: kInvalidArgument if items of this shape have no such field.
Result<Selector> find_selector(const std::vector<std::string>& path, FilterShape shape);

}  // namespace holdfast::rpc::consul::filtering
