#include "client/cpp/resolver/cache_file.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/io.h>

#include <string_view>

#include "client/cpp/cache/envelope.h"
#include "client/cpp/calls/registry_requests.h"
#include "schema/instance.h"

namespace holdfast::sdk {

namespace {

using CacheMessage = schema::Registry::Watcher::ChangesParams;

// DO NOT CHANGE: docs/internals/formats/resolver.md.
constexpr CacheFormat kResolverCache{
    .magic = {'H', 'F', 'R', 'E', 'S', 'O', 'L', '1'}, .writer = "a resolver", .checks_owner = false};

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
  message.setRevision(record.revision.value());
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
  record.revision = Revision(message.getRevision());
  return changes.size() == 0 ? "" : string_of(changes[0].getService());
}

}  // namespace

Result<CachedService> read_cache_file(const std::string& path, const std::string& service) {
  const auto envelope = read_envelope(path, kResolverCache);
  if (!envelope) return fail(envelope.error());
  CachedService cached{{.cluster = ClusterId(envelope->origin)}, envelope->current_at};
  std::string named;
  if (kj::runCatchingExceptions([&] { named = decode_cache(envelope->body, cached.record); }) != nullptr)
    return unusable_cache(path, "is corrupt");
  if (named != service) return unusable_cache(path, "belongs to another service");
  return cached;
}

Result<void> write_cache_file(const std::string& path, const std::string& service,
                              const CachedService& cached) {
  const auto words = encode_cache(service, cached.record);
  const auto message = words.asChars();
  return write_envelope(
      path, kResolverCache,
      {cached.record.cluster.value(), cached.current_at, {message.begin(), message.size()}});
}

}  // namespace holdfast::sdk
