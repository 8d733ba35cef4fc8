#pragma once

#include <cstdint>
#include <string>
#include <string_view>

/// The names that the catalog's workload uses. Other clients and checkers leave these names alone.
namespace holdfast::sim {

constexpr std::string_view kCatalogServicePrefix = "catalog-";
constexpr std::string_view kSessionKeyPrefix = "/sessions/";
constexpr std::uint64_t kCatalogNodes = 3;

inline bool is_catalog_service(std::string_view name) { return name.starts_with(kCatalogServicePrefix); }
inline bool is_session_key(std::string_view key) { return key.starts_with(kSessionKeyPrefix); }

inline std::string catalog_node_name(std::uint64_t number) { return "node" + std::to_string(number); }
inline std::string catalog_node_address(std::uint64_t number) {
  return "10.1.0." + std::to_string(number + 1);
}

}  // namespace holdfast::sim
