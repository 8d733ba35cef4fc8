#include "rpc/protocols/consul/listing.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "net/buffer_budget.h"
#include "rpc/protocols/consul/gzip.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::size_t kMaxEncodingsPerView = 32;
constexpr std::size_t kItemsPerTurn = 2048;
constexpr std::size_t kFilterWorkPerTurn = 1 << 20;
constexpr std::size_t kBytesCopiedPerTurn = 64 << 10;
constexpr std::size_t kBytesCompressedPerTurn = 64 << 10;
// A shorter text fits in one packet anyway.
constexpr std::size_t kMinCompressedBytes = 1400;
constexpr std::size_t kAlwaysSharedBytes = 1 << 20;
constexpr std::size_t kMaxSharedBytes = 64 << 20;
// What a view keeps alive for each of its items.
constexpr std::size_t kViewItemBytes = 128;

bool may_share_more(const ProtocolContext& context) {
  const std::size_t bytes = *context.views.encoded_bytes();
  return bytes < kAlwaysSharedBytes ||
         bytes < std::min(kMaxSharedBytes, context.response_budget().limit_bytes / 4);
}

/// The text of a listing as it is sent. The JSON of a compressed text passes through `json`.
struct ListingEncoding : ViewEncoding {
  std::size_t bytes() const { return text.size() + json.size(); }

  std::optional<GzipEncoder> gzip = {};
  std::string json = {};
  std::size_t compressed_bytes = 0;  // of json
};

/// A shared text, which counts toward the member's limit.
struct CountedEncoding : ListingEncoding {
  CountedEncoding(const ViewCache& views, const std::string& start)
      : ListingEncoding{{start}}, total_bytes(views.encoded_bytes()) {
    *total_bytes += bytes();
  }
  ~CountedEncoding() { *total_bytes -= bytes(); }
  CountedEncoding(const CountedEncoding&) = delete;
  CountedEncoding& operator=(const CountedEncoding&) = delete;

  const std::shared_ptr<std::size_t> total_bytes;
};

/// One response's position in the text of a listing. The cursor that is furthest ahead extends the text.
class ListingCursor {
 public:
  ListingCursor(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                Listing listing, bool allows_gzip);

  /// Returns true if the slice is the last one.
  bool append_slice(std::string& out);
  /// The size of the complete text, if it is known after the first slice.
  kj::Maybe<std::uint64_t> length() const;
  /// Known after the first slice.
  bool is_gzip() const { return encoding_->gzip.has_value(); }

 private:
  void write_items(std::size_t& next_item, std::string& out) const;
  void extend(ListingEncoding& encoding) const;
  void drop_sent_text();

  ProtocolContext& context_;
  const catalog::Shared<CatalogView> view_;
  const Listing listing_;
  const bool allows_gzip_;
  std::shared_ptr<ListingEncoding> encoding_;
  bool is_shared_ = true;
  std::size_t sent_ = 0;      // of encoding_->text
  net::BufferCharge charge_;  // for the share of the view, and for a text that is not shared
};

ListingCursor::ListingCursor(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                             Listing listing, bool allows_gzip)
    : context_(client.context),
      view_(std::move(view)),
      listing_(std::move(listing)),
      allows_gzip_(allows_gzip),
      charge_(client.channel.accounts.responses) {
  if (listing_.is_stateful) {
    encoding_ = std::make_shared<ListingEncoding>(ListingEncoding{{listing_.start}});
    is_shared_ = false;
    return;
  }
  auto& encodings = view_->encodings;
  if (encodings.size() >= kMaxEncodingsPerView && !encodings.contains(name)) encodings.clear();
  std::shared_ptr<ViewEncoding>& shared = encodings[name];
  if (!shared) shared = std::make_shared<CountedEncoding>(context_.views, listing_.start);
  encoding_ = std::static_pointer_cast<ListingEncoding>(shared);
}

kj::Maybe<std::uint64_t> ListingCursor::length() const {
  if (!encoding_->is_complete) return nullptr;
  return std::uint64_t{encoding_->text.size()};
}

void ListingCursor::write_items(std::size_t& next_item, std::string& out) const {
  const std::size_t last = std::min(listing_.count, next_item + kItemsPerTurn);
  const std::size_t most = out.size() + kOutputSliceBytes;
  std::size_t no_work = 0;
  std::size_t& work = listing_.work ? *listing_.work : no_work;
  for (work = 0; next_item < last && out.size() < most && work < kFilterWorkPerTurn;)
    listing_.write(next_item++, out);
  if (next_item == listing_.count) out += listing_.end;
}

void ListingCursor::extend(ListingEncoding& encoding) const {
  if (!encoding.gzip) {
    write_items(encoding.next_item, encoding.text);
    encoding.is_complete = encoding.next_item == listing_.count;
    if (!allows_gzip_ || (encoding.is_complete && encoding.text.size() < kMinCompressedBytes)) return;
    // This is the first slice, so no response has sent any of the text.
    encoding.gzip.emplace();
    encoding.json.swap(encoding.text);
  } else if (encoding.compressed_bytes == encoding.json.size()) {
    // The last character stays, because it tells next_item() whether a comma is needed.
    std::string(1, encoding.json.back()).swap(encoding.json);
    encoding.compressed_bytes = 1;
    write_items(encoding.next_item, encoding.json);
  }
  // One item can have megabytes, which take several turns.
  const std::string_view piece =
      std::string_view(encoding.json).substr(encoding.compressed_bytes, kBytesCompressedPerTurn);
  encoding.compressed_bytes += piece.size();
  encoding.is_complete =
      encoding.next_item == listing_.count && encoding.compressed_bytes == encoding.json.size();
  encoding.gzip->append(piece, encoding.is_complete, encoding.text);
  context_.charge_bytes(piece.size());
  if (!encoding.is_complete) return;
  std::string().swap(encoding.json);
  encoding.text.shrink_to_fit();
}

/// Afterwards, the text is not shared.
void ListingCursor::drop_sent_text() {
  // The last character stays, as in extend().
  const std::size_t dropped = std::max<std::size_t>(sent_, 1) - 1;
  sent_ -= dropped;
  std::string rest = encoding_->text.substr(dropped);
  if (std::exchange(is_shared_, false)) {
    encoding_ = std::make_shared<ListingEncoding>(ListingEncoding{
        {"", encoding_->next_item}, encoding_->gzip, encoding_->json, encoding_->compressed_bytes});
  }
  encoding_->text.swap(rest);
}

bool ListingCursor::append_slice(std::string& out) {
  const bool needs_more =
      !encoding_->is_complete && (sent_ == encoding_->text.size() || encoding_->next_item == 0);
  if (needs_more && is_shared_ && may_share_more(context_)) {
    std::size_t& total_bytes = *context_.views.encoded_bytes();
    const std::size_t before = encoding_->bytes();
    extend(*encoding_);
    total_bytes = total_bytes - before + encoding_->bytes();
  } else if (needs_more) {
    drop_sent_text();
    extend(*encoding_);
  }
  out.append(encoding_->text, sent_, kBytesCopiedPerTurn);
  sent_ = std::min(sent_ + kBytesCopiedPerTurn, encoding_->text.size());
  const std::size_t view_share =
      kViewItemBytes * listing_.count / static_cast<std::size_t>(view_.use_count());
  charge_.set((is_shared_ ? 0 : encoding_->bytes()) + view_share);
  return encoding_->is_complete && sent_ == encoding_->text.size();
}

}  // namespace

ListingBody listing_body(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                         Listing listing, bool allows_gzip) {
  auto cursor = std::make_unique<ListingCursor>(client, std::move(view), allows_gzip ? "gzip " + name : name,
                                                std::move(listing), allows_gzip);
  http::LargeBody body;
  const bool is_complete = cursor->append_slice(body.start);
  body.length = cursor->length();
  const bool is_gzip = cursor->is_gzip();
  if (!is_complete)
    body.rest = [cursor = std::move(cursor)](std::string& out) { return cursor->append_slice(out); };
  return {std::move(body), is_gzip};
}

}  // namespace holdfast::rpc::consul
