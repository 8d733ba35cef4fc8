#pragma once

#include <kj/async.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/file_digest.h"
#include "net/capnp/compatibility.h"
#include "tests/client/fake_service.h"

namespace holdfast::fake {

/// A backup of whatever the world has for one. It counts in World::backups until it is dropped.
class FileServer final : public net::CancellableServer<schema::Cluster::File> {
 public:
  explicit FileServer(Service::Visit visit) : visit_(std::move(visit)) { ++visit_.world().backups; }
  ~FileServer() noexcept(false) { --visit_.world().backups; }
  KJ_DISALLOW_COPY(FileServer);

  static std::string whole(const World& world) {
    FileDigest digest;
    digest.add(world.backup);
    return world.backup + digest.line();
  }

  kj::Promise<void> read(ReadContext context) override {
    return visit_.run(
        "file.read",
        [this, context]() mutable -> kj::Promise<void> {
          const std::string file = whole(visit_.world());
          const std::size_t offset = std::min<std::size_t>(context.getParams().getOffset(), file.size());
          const std::string bytes = file.substr(offset, context.getParams().getSize());
          context.getResults().setBytes({reinterpret_cast<const capnp::byte*>(bytes.data()), bytes.size()});
          return kj::READY_NOW;
        },
        [](Errc) {});
  }

 private:
  const Service::Visit visit_;
};

}  // namespace holdfast::fake
