#include "rpc/protocols/consul/fields.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>

#include "base/text.h"

namespace holdfast::rpc::consul {

namespace {

using std::chrono::nanoseconds;

constexpr double kMaxNanoseconds = 9e18;

bool is_same_field(std::string_view given, std::string_view name) {
  std::size_t matched = 0;
  for (const unsigned char letter : given) {
    if (letter == '_') continue;
    if (matched == name.size() || std::tolower(letter) != std::tolower(name[matched++])) return false;
  }
  return matched == name.size();
}

bool is_set_value(const Json& value) {
  if (value.is_string()) return !value.get_ref<const std::string&>().empty();
  return value.is_boolean() ? value.get<bool>() : !value.empty();
}

const Json& missing_object() {
  static const Json null;
  return null;
}

}  // namespace

std::optional<nanoseconds> parse_go_duration(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, double>, 8> kUnits = {{{"ns", 1},
                                                                          {"us", 1e3},
                                                                          {"µs", 1e3},
                                                                          {"μs", 1e3},
                                                                          {"ms", 1e6},
                                                                          {"s", 1e9},
                                                                          {"m", 6e10},
                                                                          {"h", 3.6e12}}};
  constexpr std::string_view kDigits = "0123456789.";
  if (text == "0") return nanoseconds(0);
  if (text.empty()) return std::nullopt;
  double total = 0;
  while (!text.empty()) {
    const std::string_view digits = text.substr(0, text.find_first_not_of(kDigits));
    text.remove_prefix(digits.size());
    const std::string_view name = text.substr(0, text.find_first_of(kDigits));
    text.remove_prefix(name.size());
    const auto* const unit =
        std::find_if(kUnits.begin(), kUnits.end(), [name](const auto& one) { return one.first == name; });
    double number = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (unit == kUnits.end() || error != std::errc() || end != digits.data() + digits.size())
      return std::nullopt;
    total += number * unit->second;
  }
  if (total > kMaxNanoseconds) return std::nullopt;
  return nanoseconds(std::llround(total));
}

Fields::Fields(const Json& object, std::string& problem) : object_(&object), problem_(&problem) {
  if (!object.is_object() && !object.is_null()) reject("Request decode failed: expected a JSON object");
}

void Fields::reject(std::string problem) const {
  if (problem_->empty()) *problem_ = std::move(problem);
}

const Json* Fields::find(std::string_view name) const {
  if (!object_->is_object()) return nullptr;
  for (auto field = object_->begin(); field != object_->end(); ++field) {
    if (!field->is_null() && is_same_field(field.key(), name)) return &*field;
  }
  return nullptr;
}

const Json* Fields::find(std::string_view name, Json::value_t type, std::string_view expected) const {
  const Json* const value = find(name);
  if (value == nullptr || value->type() == type) return value;
  reject("Request decode failed: " + std::string(name) + " must be " + std::string(expected));
  return nullptr;
}

bool Fields::is_set(std::string_view name) const {
  const Json* const value = find(name);
  return value != nullptr && is_set_value(*value);
}

bool Fields::is_empty() const {
  return std::all_of(object_->begin(), object_->end(), [](const Json& value) {
    return !is_set_value(value) || value == 0 ||
           (value.is_string() && parse_go_duration(value.get_ref<const std::string&>()) == nanoseconds(0));
  });
}

std::string Fields::text(std::string_view name) const {
  const Json* const value = find(name, Json::value_t::string, "a string");
  return value != nullptr ? value->get<std::string>() : std::string();
}

bool Fields::boolean(std::string_view name) const {
  const Json* const value = find(name, Json::value_t::boolean, "true or false");
  return value != nullptr && value->get<bool>();
}

std::uint64_t Fields::number(std::string_view name, std::uint64_t most, std::uint64_t if_missing) const {
  const Json* const value = find(name);
  if (value == nullptr) return if_missing;
  if (value->is_number_unsigned() && value->get<std::uint64_t>() <= most) return value->get<std::uint64_t>();
  reject("Request decode failed: " + std::string(name) + " must be a whole number from 0 to " +
         std::to_string(most));
  return if_missing;
}

std::optional<nanoseconds> Fields::duration(std::string_view name) const {
  if (!is_set(name)) return std::nullopt;
  const Json& value = *find(name);
  if (value.is_number() && value.get<double>() >= 0 && value.get<double>() <= kMaxNanoseconds)
    return nanoseconds(std::llround(value.get<double>()));
  const auto parsed =
      value.is_string() ? parse_go_duration(value.get_ref<const std::string&>()) : std::nullopt;
  if (!parsed) {
    const std::string given =
        value.is_string() ? ", not \"" + abbreviated(value.get<std::string>()) + '"' : "";
    reject("Request decode failed: " + std::string(name) +
           " must be a duration such as \"10s\" or \"1m30s\"" + given);
  }
  return parsed;
}

std::vector<std::string> Fields::texts(std::string_view name) const {
  std::vector<std::string> texts;
  const Json* const list = find(name, Json::value_t::array, "a list of strings");
  for (const Json& item : list != nullptr ? *list : missing_object()) {
    if (item.is_string()) {
      texts.push_back(item.get<std::string>());
    } else if (!item.is_null()) {
      reject("Request decode failed: " + std::string(name) + " must be a list of strings");
    }
  }
  return texts;
}

std::vector<std::pair<std::string, const Json*>> Fields::entries(std::string_view name) const {
  std::vector<std::pair<std::string, const Json*>> entries;
  const Json* const object = find(name, Json::value_t::object, "an object");
  if (object == nullptr) return entries;
  for (auto field = object->begin(); field != object->end(); ++field)
    entries.emplace_back(field.key(), &*field);
  return entries;
}

std::map<std::string, std::string> Fields::pairs(std::string_view name) const {
  std::map<std::string, std::string> pairs;
  for (const auto& [key, value] : entries(name)) {
    if (!value->is_string() && !value->is_null())
      reject("Request decode failed: the value of \"" + abbreviated(key) + "\" in " + std::string(name) +
             " must be a string");
    pairs[key] = value->is_string() ? value->get<std::string>() : "";
  }
  return pairs;
}

Fields Fields::object(std::string_view name) const {
  const Json* const value = find(name, Json::value_t::object, "an object");
  return nested(value != nullptr ? *value : missing_object());
}

std::vector<Fields> Fields::objects(std::string_view name) const {
  std::vector<Fields> objects;
  const Json* const list = find(name, Json::value_t::array, "a list of objects");
  for (const Json& item : list != nullptr ? *list : missing_object()) objects.push_back(nested(item));
  return objects;
}

}  // namespace holdfast::rpc::consul
