#include "rpc/reads/range_read.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

using config::KeyValue;

/// A key beside what decides most comparisons, so that few of them have to look it up in memory.
struct Entry {
  std::uint64_t first = 0;  // of a value: its first bytes, as a number
  KeyValue key;
};

std::uint64_t first_bytes(std::string_view text) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < sizeof number; ++i) {
    number = number << 8U | (i < text.size() ? static_cast<unsigned char>(text[i]) : 0U);
  }
  return number;
}

std::uint64_t first_of(const KeyValue& key, SortBy by) {
  switch (by) {
    case SortBy::kVersion:
      return key.version();
    case SortBy::kCreateRevision:
      return key.create_revision().value();
    case SortBy::kModRevision:
      return key.mod_revision().value();
    case SortBy::kValue:
      return first_bytes(key.value());
    case SortBy::kKey:
      break;
  }
  return 0;
}

}  // namespace

void sort_keys(std::vector<KeyValue>& keys, SortBy by, bool descending) {
  if (by == SortBy::kKey) {
    if (descending) std::reverse(keys.begin(), keys.end());
    return;
  }
  std::vector<Entry> entries;
  entries.reserve(keys.size());
  for (KeyValue& key : keys) {
    const std::uint64_t first = first_of(key, by);
    entries.push_back({first, std::move(key)});
  }
  const auto is_less = [by](const Entry& a, const Entry& b) {
    if (a.first != b.first || by != SortBy::kValue) return a.first < b.first;
    return a.key.value() < b.key.value();
  };
  std::stable_sort(entries.begin(), entries.end(), [&](const Entry& a, const Entry& b) {
    return descending ? is_less(b, a) : is_less(a, b);
  });
  std::transform(entries.begin(), entries.end(), keys.begin(),
                 [](Entry& entry) { return std::move(entry.key); });
}

namespace {

using config::KeyValue;
using node::PastPage;
using node::PastReads;

// To sort, all keys have to be there.
constexpr std::size_t kMostSortedBytes = 256 << 20;
// Of those at a time.
constexpr std::size_t kSortedAtATime = 8 << 20;

bool has_filter(const GetRange& wanted) {
  return wanted.mod_revision.is_set() || wanted.create_revision.is_set();
}
bool is_sorted(const GetRange& wanted) { return wanted.sort_by != SortBy::kKey || wanted.descending; }
bool matches(const GetRange& wanted, const KeyValue& key) {
  return wanted.mod_revision.contains(key.mod_revision()) &&
         wanted.create_revision.contains(key.create_revision());
}

/// Keys in a page, whatever their size.
std::size_t most_entries(const GetRange& wanted) {
  const std::uint64_t limit = wanted.limit == 0 ? limits::kMaxReadPageEntries : wanted.limit;
  return static_cast<std::size_t>(std::min<std::uint64_t>(limit, limits::kMaxReadPageEntries));
}

/// Goes through a range, part by part, until it has what is wanted of it.
class RangeRead : public std::enable_shared_from_this<RangeRead> {
 public:
  RangeRead(Loop& loop, node::Node& node, const GetRange& wanted, Revision at, std::size_t room,
            Callback<void(Result<RangePage>)> done)
      : loop_(loop),
        node_(node),
        wanted_(wanted),
        at_(at),
        room_(room),
        to_skip_(is_sorted(wanted) ? 0 : std::exchange(wanted_.skip, 0)),
        // With a filter, one more shows that there are more.
        enough_(most_entries(wanted) + has_filter(wanted)),
        done_(std::move(done)),
        rest_(wanted.range) {}

  void go_on() {
    const bool whole = is_sorted(wanted_);
    node::PastRange part{rest_, at_, limits::kMaxReadPageEntries, whole ? kSortedAtATime : room_,
                         is_first_ && !wanted_.uncounted};
    if (wanted_.count_only) part.most = 0;
    if (!whole && !has_filter(wanted_) && to_skip_ < part.most) {
      part.most = std::min(part.most, to_skip_ + enough_ - keys_.size());
    }
    reading_ =
        node_.past_reads().read(std::move(part), [this](Result<PastPage> page) { take(std::move(page)); });
  }

 private:
  void take(Result<PastPage> page) {
    if (!page) return finish(fail(std::move(page.error())));
    if (std::exchange(is_first_, false)) count_ = page->count;
    if (page->more) rest_.begin = std::string(page->keys.back().key()) + '\0';
    for (KeyValue& key : page->keys) {
      if (!matches(wanted_, key)) continue;
      if (to_skip_ > 0) {
        --to_skip_;
        continue;
      }
      bytes_ += wire_bytes(key, wanted_.keys_only);
      keys_.push_back(std::move(key));
    }
    const bool is_full = !is_sorted(wanted_) && (keys_.size() >= enough_ || bytes_ >= room_);
    if (!page->more || is_full) {
      RangePage answer = page_of(std::move(keys_), count_, wanted_, at_, room_);
      answer.more |= page->more;
      return finish(std::move(answer));
    }
    if (bytes_ > kMostSortedBytes) return finish(too_large_to_sort());
    loop_.post([weak = weak_from_this()] {
      if (const auto alive = weak.lock()) alive->go_on();
    });
  }

  static std::unexpected<Error> too_large_to_sort() {
    return fail(Errc::kLimitExceeded,
                "the range has more than the " + std::to_string(kMostSortedBytes) +
                    " bytes that can be sorted; request a smaller range, or sort by key");
  }

  void finish(Result<RangePage> page) { std::exchange(done_, {})(std::move(page)); }

  Loop& loop_;
  node::Node& node_;
  GetRange wanted_;
  const Revision at_;
  const std::size_t room_;
  std::uint64_t to_skip_;  // of the next keys; those of a sorted read are skipped once all are there
  const std::size_t enough_;
  Callback<void(Result<RangePage>)> done_;
  config::KeyRange rest_;
  PastReads::Reading reading_;
  bool is_first_ = true;
  std::uint64_t count_ = 0;
  std::vector<KeyValue> keys_;  // that match
  std::size_t bytes_ = 0;
};

}  // namespace

PastReads::Reading read_range(Loop& loop, node::Node& node, const GetRange& wanted, Revision at,
                              std::size_t room, Callback<void(Result<RangePage>)> done) {
  auto read =
      std::make_shared<RangeRead>(loop, node, wanted, at, room, std::move(done));  // owner: the caller
  read->go_on();
  return read;
}

RangePage page_of(std::vector<KeyValue> keys, std::uint64_t count, const GetRange& wanted, Revision at,
                  std::size_t room) {
  RangePage page;
  page.revision = at;
  page.count = count;
  page.keys_only = wanted.keys_only;
  if (wanted.count_only) return page;
  std::erase_if(keys, [&wanted](const KeyValue& key) { return !matches(wanted, key); });
  if (is_sorted(wanted)) sort_keys(keys, wanted.sort_by, wanted.descending);
  const std::size_t most = most_entries(wanted);
  for (std::size_t i = static_cast<std::size_t>(std::min<std::uint64_t>(wanted.skip, keys.size()));
       i < keys.size(); ++i) {
    page.more = page.entries.size() >= most || page.bytes >= room;
    if (page.more) break;
    page.bytes += wire_bytes(keys[i], wanted.keys_only);
    page.entries.push_back(std::move(keys[i]));
  }
  return page;
}

}  // namespace holdfast::rpc
