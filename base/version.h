#pragma once

#include <string_view>

namespace holdfast {

/// The version of Holdfast, such as "0.4.0".
std::string_view release_version();

}  // namespace holdfast
