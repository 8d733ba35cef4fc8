#include "rpc/consul/listing.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "net/buffer_budget.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::size_t kMaxEncodingsPerView = 16;
constexpr std::size_t kItemsPerTurn = 2048;
constexpr std::size_t kFilterWorkPerTurn = 1 << 20;
constexpr std::size_t kBytesCopiedPerTurn = 64 << 10;
constexpr std::size_t kAlwaysSharedBytes = 1 << 20;
constexpr std::size_t kMaxSharedBytes = 64 << 20;
// What a view keeps alive for each of its items.
constexpr std::size_t kViewItemBytes = 128;

bool may_share_more(const ProtocolContext& context) {
  const std::size_t bytes = *context.views.encoded_bytes();
  return bytes < kAlwaysSharedBytes ||
         bytes < std::min(kMaxSharedBytes, context.response_budget().limit_bytes / 4);
}

/// A shared text, which counts toward the member's limit.
struct CountedEncoding : ViewEncoding {
  CountedEncoding(const ViewCache& views, const std::string& start)
      : ViewEncoding{start}, total_bytes(views.encoded_bytes()) {
    *total_bytes += text.size();
  }
  ~CountedEncoding() { *total_bytes -= text.size(); }
  CountedEncoding(const CountedEncoding&) = delete;
  CountedEncoding& operator=(const CountedEncoding&) = delete;

  const std::shared_ptr<std::size_t> total_bytes;
};

/// One response's position in the text of a listing. The cursor that is furthest ahead extends the text.
class ListingCursor {
 public:
  ListingCursor(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                Listing listing);

  /// Returns true if the slice is the last one.
  bool append_slice(std::string& out);
  /// The size of the complete text, if it is known after the first slice.
  kj::Maybe<std::uint64_t> length() const;

 private:
  void extend(ViewEncoding& encoding) const;

  const ProtocolContext& context_;
  const catalog::Shared<CatalogView> view_;
  const Listing listing_;
  std::shared_ptr<ViewEncoding> encoding_;
  bool is_shared_ = true;
  std::size_t sent_ = 0;      // of encoding_->text
  net::BufferCharge charge_;  // for the share of the view, and for a text that is not shared
};

ListingCursor::ListingCursor(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                             Listing listing)
    : context_(client.context),
      view_(std::move(view)),
      listing_(std::move(listing)),
      charge_(client.channel.accounts.responses) {
  if (listing_.is_stateful) {
    encoding_ = std::make_shared<ViewEncoding>(ViewEncoding{listing_.start});
    is_shared_ = false;
    return;
  }
  auto& encodings = view_->encodings;
  if (encodings.size() >= kMaxEncodingsPerView && !encodings.contains(name)) encodings.clear();
  std::shared_ptr<ViewEncoding>& shared = encodings[name];
  if (!shared) shared = std::make_shared<CountedEncoding>(context_.views, listing_.start);
  encoding_ = shared;
}

kj::Maybe<std::uint64_t> ListingCursor::length() const {
  if (!encoding_->is_complete) return nullptr;
  return std::uint64_t{encoding_->text.size()};
}

void ListingCursor::extend(ViewEncoding& encoding) const {
  const std::size_t last = std::min(listing_.count, encoding.next_item + kItemsPerTurn);
  const std::size_t most = encoding.text.size() + kOutputSliceBytes;
  std::size_t no_work = 0;
  std::size_t& work = listing_.work ? *listing_.work : no_work;
  for (work = 0; encoding.next_item < last && encoding.text.size() < most && work < kFilterWorkPerTurn;)
    listing_.write(encoding.next_item++, encoding.text);
  encoding.is_complete = encoding.next_item == listing_.count;
  if (encoding.is_complete) encoding.text += listing_.end;
}

bool ListingCursor::append_slice(std::string& out) {
  const bool needs_more =
      !encoding_->is_complete && (sent_ == encoding_->text.size() || encoding_->next_item == 0);
  if (needs_more && is_shared_ && may_share_more(context_)) {
    const std::size_t before = encoding_->text.size();
    extend(*encoding_);
    *context_.views.encoded_bytes() += encoding_->text.size() - before;
  } else if (needs_more) {
    // The last character stays, because it tells next_item() whether a comma is needed.
    const std::size_t dropped = std::max<std::size_t>(sent_, 1) - 1;
    encoding_ =
        std::make_shared<ViewEncoding>(ViewEncoding{encoding_->text.substr(dropped), encoding_->next_item});
    sent_ -= dropped;
    is_shared_ = false;
    extend(*encoding_);
  }
  out.append(encoding_->text, sent_, kBytesCopiedPerTurn);
  sent_ = std::min(sent_ + kBytesCopiedPerTurn, encoding_->text.size());
  const std::size_t view_share =
      kViewItemBytes * listing_.count / static_cast<std::size_t>(view_.use_count());
  charge_.set((is_shared_ ? 0 : encoding_->text.size()) + view_share);
  return encoding_->is_complete && sent_ == encoding_->text.size();
}

}  // namespace

http::LargeBody listing_body(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                             Listing listing) {
  auto cursor = std::make_unique<ListingCursor>(client, std::move(view), name, std::move(listing));
  http::LargeBody body;
  const bool is_complete = cursor->append_slice(body.start);
  body.length = cursor->length();
  if (!is_complete)
    body.rest = [cursor = std::move(cursor)](std::string& out) { return cursor->append_slice(out); };
  return body;
}

}  // namespace holdfast::rpc::consul
