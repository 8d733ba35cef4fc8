#include "rpc/protocols/http/v1/native_backup.h"

#include <kj/debug.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "rpc/protocols/capnp/api_call.h"

namespace holdfast::rpc::http {
namespace {

/// Copies the file from `offset` to its end, at the rate at which the client reads.
kj::Promise<void> copy_backup(const Backup& backup, std::uint64_t offset, kj::AsyncOutputStream& out) {
  const std::uint64_t remaining = backup.file().size - offset;
  if (remaining == 0) return kj::READY_NOW;
  auto read = kj::newPromiseAndFulfiller<Result<Blob>>();
  backup.read(
      offset, std::min<std::uint64_t>(remaining, limits::kMaxReadPageBytes),
      [done = kj::mv(read.fulfiller)](Result<Blob> bytes) mutable { done->fulfill(std::move(bytes)); });
  return read.promise.then([&backup, offset, &out](Result<Blob> bytes) {
    KJ_REQUIRE(bytes.has_value(), "the backup cannot be read", bytes.error().message);
    auto chunk = kj::heap<Blob>(*std::move(bytes));
    KJ_REQUIRE(chunk->size() > 0, "the file is shorter than its announced size");
    const std::uint64_t next = offset + chunk->size();
    auto written = out.write(chunk->view().data(), chunk->size());
    return written.attach(kj::mv(chunk)).then([&backup, next, &out] {
      return copy_backup(backup, next, out);
    });
  });
}

/// The response has a Content-Length, so that the client can detect a truncated file.
kj::Promise<void> send_backup(std::shared_ptr<const Backup> backup, Response& response) {
  kj::HttpHeaders headers = content_headers("application/octet-stream");
  headers.add("Content-Disposition",
              kj::str("attachment; filename=\"holdfast-", backup->file().revision.value(), ".backup\""));
  auto out = response.send(200, "OK", headers, backup->file().size);
  auto copied = copy_backup(*backup, 0, *out);
  return copied.attach(kj::mv(out), std::move(backup));
}

}  // namespace

kj::Promise<void> serve_backup(Client& client, schema::Cluster::BackupParams::Reader params,
                               Response& response) {
  const CallOptions options = client.options(params.getCall());
  return ask(client.context, MakeBackup{params.getSerializable()}, options)
      .then([&response](Result<Answer> answer) {
        if (!answer) return send_error(response, answer.error());
        return send_backup(std::get<std::shared_ptr<const Backup>>(*std::move(answer)), response);
      });
}

}  // namespace holdfast::rpc::http
