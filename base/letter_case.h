#pragma once

#include <string>
#include <string_view>

namespace holdfast {

/// Of ASCII letters only, whatever the locale, as DNS compares names.
inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return lower;
}

}  // namespace holdfast
