#include "rpc/protocols/capnp/backup_methods.h"

#include <kj/async.h>

#include <memory>
#include <utility>

#include "base/callback.h"
#include "base/limits.h"
#include "net/capnp/compatibility.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/capnp/client_connection.h"
#include "schema/fields.h"

/// Backups for clients: this member writes its state to a file, which the client reads in pieces.
namespace holdfast::rpc {

namespace {

/// A promise and the callback that keeps it: from the node's way of answering to KJ's. The callback may run
/// after the promise was dropped, and then does nothing.
template <typename T>
struct Awaited {
  kj::Promise<T> promise;
  Callback<void(T)> done;
};

template <typename T>
Awaited<T> make_awaited() {
  auto pair = kj::newPromiseAndFulfiller<T>();
  return Awaited<T>{kj::mv(pair.promise), [fulfiller = kj::mv(pair.fulfiller)](T value) mutable {
                      fulfiller->fulfill(kj::mv(value));
                    }};
}

// Of one file; each may have its answer in memory until the client has read it.
constexpr int kMostReads = 16;

/// The file is there until this is dropped, or the connection has ended.
class BackupReader final : public net::CancellableServer<schema::Cluster::File> {
 public:
  explicit BackupReader(std::shared_ptr<const Backup> backup) : backup_(std::move(backup)) {}

 private:
  kj::Promise<void> read(ReadContext context) override {
    const auto params = context.getParams();
    static_assert(limits::kMaxReadPageBytes == limits::kMiB);
    if (params.getSize() > limits::kMaxReadPageBytes) KJ_FAIL_REQUIRE("a read can request at most 1 MiB");
    if (reads_ >= kMostReads)
      KJ_FAIL_REQUIRE("too many reads of this backup are in progress; wait for one to finish");
    ++reads_;
    auto bytes = make_awaited<Result<Blob>>();
    backup_->read(params.getOffset(), params.getSize(), std::move(bytes.done));
    return bytes.promise.attach(kj::defer([this] { --reads_; })).then([context](Result<Blob> read) mutable {
      KJ_REQUIRE(read.has_value(), "the backup cannot be read", read.error().message);
      const std::size_t words = read->size() / sizeof(capnp::word);
      context.getResults(capnp::MessageSize{words + kShortAnswer.wordCount, 0})
          .setBytes(as_data(read->view()));
    });
  }

  const std::shared_ptr<const Backup> backup_;  // owner: this
  int reads_ = 0;
};

}  // namespace

/// Never passed on: the caller gets the state of the member it is connected to.
kj::Promise<void> answer_backup(ClientConnection& connection, RawContext context) {
  using Results = schema::Cluster::BackupResults;
  const auto params = context.getParams().getAs<schema::Cluster::BackupParams>();
  const CallOptions options = options_of(connection, params.getCall());
  return ask(connection.context, MakeBackup{params.getSerializable()}, options)
      .then([context](Result<Answer> made) mutable {
        if (!made) return refuse<Results>(context, made.error());
        auto& backup = std::get<std::shared_ptr<const Backup>>(*made);
        const node::BackupFile& file = backup->file();
        auto ok = context.getResults(kShortAnswer).initAs<Results>().initOutcome().initOk();
        ok.setSize(file.size);
        ok.setRevision(file.revision.value());
        ok.setDigest(as_text(file.digest));
        ok.setMade(file.made);
        ok.setFile(kj::heap<BackupReader>(std::move(backup)));
      });
}

}  // namespace holdfast::rpc
