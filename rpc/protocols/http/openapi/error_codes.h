#pragma once

#include <nlohmann/json.hpp>

namespace holdfast::rpc::http {

/// The OpenAPI schema of an error's `code`: every code with its meaning and its HTTP status.
nlohmann::ordered_json error_code_schema();

}  // namespace holdfast::rpc::http
