#include "rpc/consul/listing_stream.h"

#include <algorithm>

#include "rpc/http/fair_encoding.h"
#include "rpc/response_budget.h"

namespace holdfast::rpc::consul {

namespace {

constexpr std::size_t kMaxEncodingsPerView = 16;
constexpr std::size_t kItemsPerTurn = 2048;
constexpr std::size_t kBytesPerPiece = 64 << 10;
constexpr std::size_t kAlwaysSharedBytes = 1 << 20;
constexpr std::size_t kMaxSharedBytes = 64 << 20;
// What a view keeps alive for each of its items.
constexpr std::size_t kViewItemBytes = 128;

/// The size of all shared texts. Each thread has its own event loop.
std::size_t& shared_bytes() {
  thread_local std::size_t bytes = 0;
  return bytes;
}

bool may_share_more(const ServiceContext& context) {
  return shared_bytes() < kAlwaysSharedBytes ||
         shared_bytes() < std::min(kMaxSharedBytes, response_budget(context).limit_bytes / 4);
}

struct CountedEncoding : ViewEncoding {
  explicit CountedEncoding(const std::string& start) : ViewEncoding{start} { shared_bytes() += text.size(); }
  ~CountedEncoding() { shared_bytes() -= text.size(); }
  CountedEncoding(const CountedEncoding&) = delete;
  CountedEncoding& operator=(const CountedEncoding&) = delete;
};

}  // namespace

ListingStream::ListingStream(http::Client& client, catalog::Shared<CatalogView> view, const std::string& name,
                             Listing listing)
    : client_(client),
      view_(std::move(view)),
      listing_(std::move(listing)),
      charge_(client.accounts.responses) {
  auto& encodings = view_->encodings;
  if (encodings.size() >= kMaxEncodingsPerView && !encodings.contains(name)) encodings.clear();
  std::shared_ptr<ViewEncoding>& shared = encodings[name];
  if (!shared) shared = std::make_shared<CountedEncoding>(listing_.start);
  encoding_ = shared;
  prepare_piece();
}

kj::Maybe<std::uint64_t> ListingStream::length() const {
  if (!encoding_->is_complete) return nullptr;
  return std::uint64_t{encoding_->text.size()};
}

void ListingStream::extend(ViewEncoding& encoding) const {
  const std::size_t last = std::min(listing_.count, encoding.next_item + kItemsPerTurn);
  const std::size_t most = encoding.text.size() + http::kBytesEncodedPerTurn;
  while (encoding.next_item < last && encoding.text.size() < most)
    listing_.write(encoding.next_item++, encoding.text);
  encoding.is_complete = encoding.next_item == listing_.count;
  if (encoding.is_complete) encoding.text += listing_.end;
}

void ListingStream::prepare_piece() {
  const bool needs_more =
      !encoding_->is_complete && (sent_ == encoding_->text.size() || encoding_->next_item == 0);
  if (needs_more && is_shared_ && may_share_more(client_.context)) {
    const std::size_t before = encoding_->text.size();
    extend(*encoding_);
    shared_bytes() += encoding_->text.size() - before;
  } else if (needs_more) {
    // The last character stays, because it tells next_item() whether a comma is needed.
    const std::size_t dropped = std::max<std::size_t>(sent_, 1) - 1;
    encoding_ =
        std::make_shared<ViewEncoding>(ViewEncoding{encoding_->text.substr(dropped), encoding_->next_item});
    sent_ -= dropped;
    is_shared_ = false;
    extend(*encoding_);
  }
  piece_.assign(encoding_->text, sent_, kBytesPerPiece);
  sent_ += piece_.size();
  const std::size_t view_share =
      kViewItemBytes * listing_.count / static_cast<std::size_t>(view_.use_count());
  charge_.set(piece_.size() + (is_shared_ ? 0 : encoding_->text.size()) + view_share);
}

kj::Promise<void> ListingStream::write_to(kj::AsyncOutputStream& out) {
  kj::Promise<void> written = piece_.empty() ? kj::READY_NOW : out.write(piece_.data(), piece_.size());
  if (is_last_piece()) return written;
  return written
      .then([this] {
        piece_.clear();
        return http::encode_in_turn(client_, piece_, [this] {
          prepare_piece();
          return true;
        });
      })
      .then([this, &out](bool) { return write_to(out); });
}

}  // namespace holdfast::rpc::consul
