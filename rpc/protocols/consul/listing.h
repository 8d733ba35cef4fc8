#pragma once

#include <functional>
#include <memory>
#include <string>

#include "rpc/catalog/query.h"
#include "rpc/protocols/http/large_response.h"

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

struct ListingBody {
  http::LargeBody body;
  bool is_gzip = false;
};

/// The response body for a listing, which is compressed if `allows_gzip` and the text is not short. `name`
/// must identify the listing among those of the view.
///
/// Responses with the same view and name share the text, so it is encoded and compressed once. The shared
/// texts of a member have a memory limit. Beyond the limit, each response encodes the rest itself and keeps
/// only the current slice.
ListingBody listing_body(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                         Listing listing, bool allows_gzip);

}  // namespace holdfast::rpc::consul
