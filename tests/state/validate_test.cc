#include "state/command.h"

#include "base/limits.h"
#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::state;

namespace {

/// "" if valid, else the error's message; checks its kind.
std::string refusal(const Operation& operation, Errc code) {
  const auto valid = validate(operation);
  if (valid) return "";
  CHECK(valid.error().code == code);
  return valid.error().message;
}
std::string limit(const Operation& operation) { return refusal(operation, Errc::kLimitExceeded); }
std::string wrong(const Operation& operation) { return refusal(operation, Errc::kInvalidArgument); }
bool has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }
std::string long_text(std::size_t bytes) { return std::string(bytes, 'x'); }

config::Put put(const std::string& key, std::size_t value_bytes) {
  return {key, Blob(long_text(value_bytes)), {}, {}};
}
RegisterInstance instance() {
  RegisterInstance wish{"web", {}};
  wish.instance.id = "web-1";
  wish.instance.address = "127.0.0.1";
  wish.instance.lease = LeaseId(1);
  return wish;
}
lock::Acquire acquire() { return {"deploy", LeaseId(1), lock::Mode::kExclusive, "me", true, {}, 1}; }

}  // namespace

TEST_CASE("keys and values are bounded, and the refusal names the limit") {
  CHECK(limit(put(long_text(limits::kMaxKeyBytes), 1)).empty());
  CHECK(limit(put(long_text(limits::kMaxKeyBytes + 1), 1)).ends_with("but the limit is 131072"));
  CHECK(limit(put("a", limits::kMostRequestBytes - 1)).empty());
  CHECK(limit(put("a", limits::kMostRequestBytes)).ends_with("but the limit is 12582912"));
  CHECK(has(wrong(put("", 1)), "empty"));
  CHECK(wrong(put(std::string("\xff\0", 2), 0)).empty());
}

TEST_CASE("members of the first release are given no key that is too long for them") {
  CHECK(level_of(put(long_text(65'535), 0)) == level::kFirst);
  CHECK(level_of(put(long_text(65'536), 0)) == level::kSecondRelease);
}

TEST_CASE("a range to delete makes sense or is refused") {
  using config::Delete;
  using config::KeyRange;
  CHECK(wrong(Delete{KeyRange::prefix(""), {}}).empty());
  CHECK(wrong(Delete{KeyRange::prefix("\xff"), {}}).empty());
  CHECK(limit(Delete{KeyRange::one(long_text(limits::kMaxKeyBytes)), {}}).empty());
  CHECK(limit(Delete{KeyRange::one(long_text(limits::kMaxKeyBytes + 1)), {}})
            .ends_with("but the limit is 131072"));
  CHECK(limit(Delete{{"a", long_text(limits::kMaxKeyBytes + 2)}, {}}).ends_with("but the limit is 131073"));
  CHECK(has(wrong(Delete{KeyRange::one(""), {}}), "empty"));
  CHECK(has(wrong(Delete{{"b", "a"}, {}}), "ends before it begins"));
  CHECK(has(wrong(Delete{KeyRange::prefix("a"), Revision(1)}), "one key"));
  CHECK(wrong(Delete{KeyRange::one("a"), Revision(1)}).empty());
}

TEST_CASE("a lease's time to live is bounded on both sides") {
  CHECK(wrong(GrantLease{limits::kMinLeaseTtl}).empty());
  CHECK(wrong(GrantLease{limits::kMaxLeaseTtl}).empty());
  CHECK(has(wrong(GrantLease{limits::kMinLeaseTtl - milliseconds(1)}), "between 100ms and 2500000h"));
  CHECK(has(wrong(GrantLease{limits::kMaxLeaseTtl + milliseconds(1)}), "between 100ms and 2500000h"));
  CHECK(has(wrong(RevokeLease{}), "lease"));
}

TEST_CASE("an instance is bounded in every field and needs a lease") {
  CHECK(wrong(instance()).empty());
  auto wish = instance();
  wish.instance.lease = LeaseId();
  CHECK(has(wrong(wish), "lease"));
  wish = instance();
  wish.service = "";
  CHECK(has(wrong(wish), "service's name is empty"));
  wish = instance();
  wish.instance.id = long_text(limits::kMaxNameBytes + 1);
  CHECK(limit(wish).ends_with("bytes, but the limit is 1024"));
  wish = instance();
  // Once in the log it could not be read there, and no replica would start again.
  wish.instance.health = static_cast<registry::Health>(3);
  CHECK(has(wrong(wish), "health is unknown"));
  wish = instance();
  wish.instance.address = "";
  CHECK(has(wrong(wish), "address is empty"));
  wish = instance();
  for (std::size_t i = 0; i <= limits::kMaxTags; ++i) wish.instance.tags.push_back(std::to_string(i));
  CHECK(limit(wish).ends_with("tags, but the limit is 1024"));
  wish = instance();
  for (std::size_t i = 0; i <= limits::kMaxMetadataPairs; ++i)
    wish.instance.metadata[std::to_string(i)] = "x";
  CHECK(limit(wish).ends_with("pairs, but the limit is 1024"));
  wish = instance();
  wish.instance.metadata["k"] = long_text(limits::kMaxMetadataBytes + 1);
  CHECK(limit(wish).ends_with("but the limit is 4096"));
}

TEST_CASE("an instance has a lease, or says that it has none") {
  auto wish = instance();
  wish.is_without_lease = true;
  CHECK(has(wrong(wish), "without a lease must not name one"));
  wish.instance.lease = {};
  CHECK(wrong(wish).empty());
}

TEST_CASE("named ports, zones, versions and notes are bounded text") {
  auto wish = instance();
  wish.instance.ports = {{"metrics", 0}};
  CHECK(wrong(wish) == "the port \"metrics\" is 0; use 1 to 65535");
  wish.instance.ports = {{"", 1}};
  CHECK(wrong(wish) == "a port's name is empty");
  wish = instance();
  for (std::size_t i = 0; i < kMaxNamedPorts; ++i) wish.instance.ports[std::to_string(i)] = 1;
  CHECK(limit(wish).empty());
  wish.instance.ports["more"] = 1;
  CHECK(limit(wish).ends_with("65 named ports, but the limit is 64"));
  for (const auto field :
       {&registry::Instance::zone, &registry::Instance::version, &registry::Instance::note}) {
    wish = instance();
    wish.instance.*field = long_text(limits::kMaxNameBytes + 1);
    CHECK(limit(wish).ends_with("but the limit is 1024"));
    wish.instance.*field = "\xff";
    CHECK(has(wrong(wish), "not UTF-8"));
  }
  CHECK(has(limit(MarkInstance{"web", "1", {}, long_text(limits::kMaxNameBytes + 1)}), "the note has 1025 "));
  CHECK(
      has(wrong(MarkInstance{"web", "1", static_cast<registry::Health>(3)}), "passing, warning or critical"));
}

TEST_CASE("a check that no checker could run is refused, with the way out") {
  using Kind = registry::Check::Kind;
  const auto with = [](const registry::Check& check, std::uint16_t port = 80) {
    auto wish = instance();
    wish.instance.port = port;
    wish.instance.ports = {{"admin", 8081}};
    wish.instance.check = check;
    return wish;
  };
  CHECK(wrong(with({Kind::kHttp, "/health?full=1", "admin"}, 0)).empty());
  CHECK(wrong(with({.kind = Kind::kTtl, .interval = milliseconds(100)}, 0)).empty());
  CHECK(has(wrong(with({static_cast<Kind>(5)})), "must be tcp, http, exec or ttl"));
  CHECK(has(wrong(with({Kind::kTtl})), "needs an interval"));
  CHECK(has(wrong(with({Kind::kTcp}, 0)), "no port to connect to"));
  CHECK(has(wrong(with({Kind::kTcp, "", "metrics"})), "not among the instance's named ports"));
  CHECK(has(wrong(with({Kind::kTcp, "/health"})), "only an http check has a path"));
  for (const char* path : {"", "health", "/a b", "/a\r\nHost: b", "/\x7f", "/é"})
    CHECK(has(wrong(with({Kind::kHttp, path})), "must begin with /"));
  CHECK(wrong(with({.interval = milliseconds(99)})) == "the check's interval is 99ms; use 100ms to 365 days");
  CHECK(has(wrong(with({.timeout = milliseconds(-1)})), "timeout is -1ms"));
  CHECK(has(wrong(with({.remove_after = std::chrono::hours(366 * 24)})), "to 365 days"));
  CHECK(limit(with({.failures = 101})).ends_with("101 failures in a row, but the limit is 100"));
  CHECK(has(limit(with({.successes = 101})), "101 successes in a row"));
}

TEST_CASE("the largest instance that is valid fits an entry of the log") {
  auto wish = instance();
  for (std::size_t i = 0; i < limits::kMaxMetadataPairs; ++i) {
    const std::string number = std::to_string(i);
    wish.instance.metadata[number + long_text(limits::kMaxMetadataBytes - number.size())] =
        long_text(limits::kMaxMetadataBytes);
    wish.instance.tags.push_back(number + long_text(limits::kMaxNameBytes - number.size()));
  }
  for (std::size_t i = 0; i < kMaxNamedPorts; ++i) wish.instance.ports[wish.instance.tags[i]] = 1;
  wish.instance.zone = wish.instance.version = wish.instance.note = long_text(limits::kMaxNameBytes);
  CHECK(limit(wish).empty());
  CHECK(encode(Command{{}, {}, wish}));
}

TEST_CASE("names of locks and services are UTF-8 text of bounded length") {
  CHECK(wrong(acquire()).empty());
  const auto named = [](const std::string& name) {
    auto wish = acquire();
    wish.lock = name;
    return wish;
  };
  for (const char* good : {"déploiement", "配布", "🔒", "a b/c"}) CHECK(wrong(named(good)).empty());
  for (const char* bad :
       {"\xff", "\xc3", "\xc0\xaf", "\xe0\x80\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "a\x80"}) {
    CHECK(has(wrong(named(bad)), "not UTF-8"));
  }
  CHECK(has(wrong(named("")), "lock's name is empty"));
  CHECK(limit(named(long_text(limits::kMaxNameBytes))).empty());
  CHECK(limit(named(long_text(limits::kMaxNameBytes + 1))).ends_with("but the limit is 1024"));
}

TEST_CASE("a claim needs a lease, a known mode and a wait that is not negative") {
  auto wish = acquire();
  wish.lease = LeaseId();
  CHECK(has(wrong(wish), "lease"));
  wish = acquire();
  wish.mode = static_cast<lock::Mode>(9);
  CHECK(has(wrong(wish), "mode"));
  wish = acquire();
  wish.wait = milliseconds(-1);
  CHECK(has(wrong(wish), "negative"));
  wish.wait = milliseconds(0);
  CHECK(wrong(wish).empty());
  CHECK(has(wrong(CancelAcquire{"deploy", {}, 1}), "lease"));
  CHECK(has(wrong(ReleaseLock{"", Token(1)}), "empty"));
}

TEST_CASE("what a leader proposes is bounded as well") {
  CHECK(limit(EndLeases{std::vector<LeaseId>(limits::kExpiryBatch)}).empty());
  CHECK(limit(EndLeases{std::vector<LeaseId>(limits::kExpiryBatch + 1)}).ends_with("but the limit is 256"));
  CHECK(limit(TimeOutWaiters{std::vector<lock::OverdueWaiter>(limits::kExpiryBatch + 1)})
            .ends_with("but the limit is 256"));
  CHECK(has(wrong(AnnounceMember{MemberId(1), "", "a:1"}), "empty"));
}
