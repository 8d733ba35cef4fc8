#pragma once

#include <kj/async-io.h>

#include <functional>
#include <memory>
#include <string>

#include "net/buffer_budget.h"
#include "rpc/catalog/query.h"
#include "rpc/http/client.h"

namespace holdfast::rpc::consul {

/// A JSON list or object that is made from a view, item by item.
struct Listing {
  std::size_t count = 0;
  /// Appends any number of items, each after next_item().
  std::function<void(std::size_t position, std::string& out)> write;
  std::string start = "[";
  std::string end = "]";
};

/// Sends a listing in pieces, in the connection's turns and at the rate at which the client reads.
///
/// Streams with the same view and name share the text, so it is encoded once. The shared texts of a member
/// have a memory limit. Beyond the limit, each stream encodes the rest itself and keeps only the current
/// piece.
class ListingStream {
 public:
  /// Prepares the first piece. `name` must identify the listing among those of the view.
  ListingStream(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                Listing listing);

  /// The size of the whole text, if it is known.
  kj::Maybe<std::uint64_t> length() const;
  /// This object and `out` must outlive the promise.
  kj::Promise<void> write_to(kj::AsyncOutputStream& out);

 private:
  void prepare_piece();
  void extend(ViewEncoding& encoding) const;
  bool is_last_piece() const { return encoding_->is_complete && sent_ == encoding_->text.size(); }

  http::Client& client_;
  const catalog::Shared<CatalogView> view_;
  const Listing listing_;
  std::shared_ptr<ViewEncoding> encoding_;
  bool is_shared_ = true;
  std::size_t sent_ = 0;  // of encoding_->text, including piece_
  std::string piece_;
  net::BufferCharge charge_;
};

}  // namespace holdfast::rpc::consul
