#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rpc/catalog/query.h"
#include "rpc/http/large_response.h"

namespace holdfast::rpc::consul {

/// A JSON list or object that is made from a view, item by item.
struct Listing {
  std::size_t count = 0;
  /// Appends any number of items, each after next_item().
  std::function<void(std::size_t position, std::string& out)> write;
  std::string start = "[";
  std::string end = "]";
  /// Optional. write() adds the cost of its filter, in the units of Filter::matches(). Owners: this and
  /// write.
  std::shared_ptr<std::size_t> work = {};
  bool is_stateful = false;  ///< write() must see every position, so no other response can continue the text
};

/// The response body for a listing. `name` must identify the listing among those of the view.
///
/// Responses with the same view and name share the text, so it is encoded once. The shared texts of a member
/// have a memory limit. Beyond the limit, each response encodes the rest itself and keeps only the current
/// slice.
http::LargeBody listing_body(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                             Listing listing);

}  // namespace holdfast::rpc::consul
