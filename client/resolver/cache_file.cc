#include "client/resolver/cache_file.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <endian.h>
#include <fcntl.h>
#include <kj/io.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "base/crc32c.h"
#include "base/read_file.h"
#include "client/calls/registry_requests.h"
#include "schema/instance.h"

namespace holdfast::sdk {

namespace {

using CacheMessage = schema::Registry::Watcher::ChangesParams;

// DO NOT CHANGE: docs/internals/formats/resolver.md.
constexpr std::array<char, 8> kCacheMagic = {'H', 'F', 'R', 'E', 'S', 'O', 'L', '1'};
struct CacheHead {
  std::array<char, 8> magic = kCacheMagic;
  std::uint64_t cluster = 0;
  std::uint64_t current_at_ms = 0;
  std::uint64_t checksum = 0;
};
constexpr std::size_t kMostCacheBytes = std::size_t{256} << 20;

std::uint64_t cache_checksum(const CacheHead& head, std::string_view message) {
  const std::uint32_t of_head =
      crc32c_number(crc32c_number(0, le64toh(head.cluster)), le64toh(head.current_at_ms));
  return htole64(crc32c(of_head, message));
}

/// A pipe would block the reader, and /dev/null must not be replaced.
bool is_special_file(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_other(path, ignored);
}

kj::Array<capnp::word> encode_cache(const std::string& service, const ServiceRecord& record) {
  capnp::MallocMessageBuilder builder;
  auto message = builder.initRoot<CacheMessage>();
  auto changes = message.initChanges(static_cast<unsigned>(1 + record.listed.size() + record.gone.size()));
  unsigned next = 0;
  changes[next++].setService(as_text(service));
  for (const SharedInstance& instance : record.listed)
    write_instance(*instance, changes[next++].initInstance());
  for (const SharedInstance& instance : record.gone) {
    changes[next].setRemoved(true);
    write_instance(*instance, changes[next++].initInstance());
  }
  write_texts(record.lost, message.initLost(static_cast<unsigned>(record.lost.size())));
  return capnp::messageToFlatArray(builder);
}

/// Returns: the name of the service. Throws if the bytes are no message.
std::string decode_cache(std::string_view bytes, ServiceRecord& record) {
  kj::ArrayInputStream stream(kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
  capnp::ReaderOptions options;
  options.traversalLimitInWords = bytes.size();
  capnp::InputStreamMessageReader reader(stream, options);
  const auto message = reader.getRoot<CacheMessage>();
  const auto changes = message.getChanges();
  for (unsigned i = 1; i < changes.size(); ++i) {
    (changes[i].getRemoved() ? record.gone : record.listed)
        .push_back(std::make_shared<const client::Instance>(instance_of(changes[i].getInstance())));
  }
  record.lost = read_texts(message.getLost());
  return changes.size() == 0 ? "" : string_of(changes[0].getService());
}

}  // namespace

Result<CachedService> read_cache_file(const std::string& path, const std::string& service) {
  const auto unusable = [&path](const std::string& why) {
    return fail(Errc::kInvalidArgument, "the cache file " + path + " " + why);
  };
  if (is_special_file(path)) return unusable("is not a regular file");
  const auto bytes = read_file(path, kMostCacheBytes);
  if (!bytes && bytes.error() == EFBIG)
    return unusable("is larger than " + std::to_string(kMostCacheBytes >> 20U) + " MiB");
  if (!bytes) return unusable("cannot be read: " + std::generic_category().message(bytes.error()));
  CacheHead head;
  if (bytes->size() < sizeof head) return unusable("is corrupt");
  std::memcpy(&head, bytes->data(), sizeof head);
  if (head.magic != kCacheMagic) return unusable("was not written by a resolver of this version");
  const std::string_view message = std::string_view(*bytes).substr(sizeof head);
  CachedService cached;
  std::string named;
  if (head.checksum != cache_checksum(head, message) ||
      kj::runCatchingExceptions([&] { named = decode_cache(message, cached.record); }) != nullptr) {
    return unusable("is corrupt");
  }
  if (named != service) return unusable("belongs to another service");
  cached.record.cluster = ClusterId(le64toh(head.cluster));
  cached.current_at += time_of(le64toh(head.current_at_ms));
  return cached;
}

bool write_cache_file(const std::string& path, const std::string& service, const CachedService& cached) {
  if (is_special_file(path)) return false;
  std::string draft = path + ".XXXXXX";
  const int descriptor = ::mkostemp(draft.data(), O_CLOEXEC);  // mode 0600
  if (descriptor < 0) return false;
  const auto failure = kj::runCatchingExceptions([&] {
    const auto words = encode_cache(service, cached.record);
    const auto message = words.asChars();
    CacheHead head{.cluster = htole64(cached.record.cluster.value()),
                   .current_at_ms = htole64(count_of(cached.current_at))};
    head.checksum = cache_checksum(head, {message.begin(), message.size()});
    kj::FdOutputStream file(descriptor);
    file.write(&head, sizeof head);
    file.write(message.begin(), message.size());
  });
  const bool is_whole = failure == nullptr && ::fdatasync(descriptor) == 0;
  ::close(descriptor);
  if (is_whole && ::rename(draft.c_str(), path.c_str()) == 0) return true;
  ::unlink(draft.c_str());
  return false;
}

}  // namespace holdfast::sdk
