#include "client/cpp/calls/backup_transfer.h"

#include <kj/timer.h>

#include <algorithm>
#include <deque>
#include <string_view>
#include <utility>

#include "base/file_digest.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

using session::Decision;
using session::Outcome;

constexpr Duration kAskInterval = std::chrono::seconds(1);
constexpr std::uint32_t kPieceBytes = 256 << 10;
/// Reads under way at a time: the next bytes are on their way while these are written.
constexpr std::size_t kReads = 4;

/// Done when the member has left a question unanswered for `patience`, or its connection has ended.
kj::Promise<void> when_silent(kj::Own<Link> link, kj::Timer& timer, Duration patience) {
  auto answered = link->cluster()
                      .selfRequest()
                      .send()
                      .then([](auto&&) { return true; }, [](kj::Exception&&) { return false; })
                      .exclusiveJoin(timer.afterDelay(delay(patience)).then([]() { return false; }));
  return answered.then([link = kj::mv(link), &timer, patience](bool there) mutable -> kj::Promise<void> {
    if (!there) {
      return kj::READY_NOW;
    }
    return timer.afterDelay(delay(kAskInterval)).then([link = kj::mv(link), &timer, patience]() mutable {
      return when_silent(kj::mv(link), timer, patience);
    });
  });
}

/// A backup changes nothing, so nothing about it is unknown.
Error lost(const kj::Exception& exception) {
  if (exception.getType() == kj::Exception::Type::UNIMPLEMENTED) {
    return unknown_call();
  }
  return {Errc::kUnavailable, exception.getDescription().cStr(), {}};
}

client::Error broken_off(const std::string& why) {
  return {client::Errc::kUnavailable, "the backup was interrupted: " + why};
}

/// Reads a backup's pieces in order, and checks them against its digest as they come.
class Pieces {
 public:
  Pieces(Runtime& runtime, std::uint64_t transfer, client::BackupInfo whole)
      : runtime_(runtime),
        transfer_(transfer),
        whole_(std::move(whole)),
        digested_(whole_.bytes - std::min<std::uint64_t>(whole_.bytes, FileDigest::kLineBytes)) {}

  client::Result<void> give_to(const client::Client::TakeBackup& take) {
    while (given_ < whole_.bytes) {
      ask();
      auto piece = runtime_.finish(*reads_.front(), Errc::kCancelled);
      reads_.pop_front();
      if (!piece) {
        return tl::unexpected(broken_off(piece.error().message));
      }
      if (piece->size() != piece_bytes(given_)) {
        return tl::unexpected(broken_off("the member sent fewer bytes than it announced"));
      }
      add(*piece);
      if (auto taken = take(*piece, whole_); !taken) {
        return taken;
      }
    }
    if (digest_.text() != whole_.digest || last_line_ != digest_.line()) {
      return tl::unexpected(client::Error{
          client::Errc::kInternal, "the received backup has the digest " + digest_.text() +
                                       ", but the member reported " + whole_.digest + "; retry the backup"});
    }
    return {};
  }

 private:
  std::uint32_t piece_bytes(std::uint64_t offset) const {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(kPieceBytes, whole_.bytes - offset));
  }

  void ask() {
    for (; reads_.size() < kReads && asked_ < whole_.bytes; asked_ += piece_bytes(asked_)) {
      reads_.push_back(runtime_.launch<std::string>(
          [number = transfer_, offset = asked_, bytes = piece_bytes(asked_)](Engine& engine) {
            return engine.find<BackupTransfer>(number)->read(offset, bytes);
          }));
    }
  }

  void add(std::string_view piece) {
    const auto in_digest = static_cast<std::size_t>(
        std::min<std::uint64_t>(piece.size(), digested_ - std::min(digested_, given_)));
    digest_.add(piece.substr(0, in_digest));
    last_line_ += piece.substr(in_digest);
    given_ += piece.size();
  }

  Runtime& runtime_;
  const std::uint64_t transfer_;
  const client::BackupInfo whole_;
  const std::uint64_t digested_;                             ///< bytes before the last line
  std::deque<std::shared_ptr<Awaited<std::string>>> reads_;  // owners: these and the I/O thread
  std::uint64_t asked_ = 0;
  std::uint64_t given_ = 0;
  FileDigest digest_;
  std::string last_line_;
};

}  // namespace

BackupTransfer::BackupTransfer(Engine& engine, std::uint64_t number, client::BackupOptions options)
    : engine_(engine),
      number_(number),
      options_(options),
      retry_(session::Repeat::kRead, engine.call_deadline(), Random(number)) {}

kj::Promise<Result<client::BackupInfo>> BackupTransfer::begin() {
  if (engine_.login().is_due()) {
    return engine_.login().ensure().then([this](Result<void> done) -> kj::Promise<Begun> {
      if (done) return begin();
      engine_.discard(number_);
      return Begun(fail(std::move(done.error())));
    });
  }
  return engine_.calls()
      .link(retry_.deadline())
      .then([this](Result<kj::Own<Link>> link) -> kj::Promise<Begun> {
        if (link) {
          return ask(kj::mv(*link));
        }
        engine_.discard(number_);
        return Begun(fail(Errc::kUnavailable, "create a backup: " + link.error().message));
      });
}

kj::Promise<Result<client::BackupInfo>> BackupTransfer::ask(kj::Own<Link> link) {
  const milliseconds patience = engine_.options().call_timeout;
  silent_ = when_silent(kj::addRef(*link), engine_.loop().timer(), patience).fork();
  auto request = link->cluster().backupRequest();
  const auto left = std::chrono::duration_cast<milliseconds>(retry_.deadline() - now());
  // The timeout limits only the member's catching up, and must leave time to try another member.
  const milliseconds timeout = std::max({left / 2, std::min(left, milliseconds(500)), milliseconds(1)});
  Attempt{*link, engine_.login().token(), timeout, {}}.fill(request.initCall());
  request.setSerializable(options_.serializable);
  Link& used = *link;
  return send(ask_for_outcome<client::BackupInfo>(kj::mv(request),
                                                  [this](schema::Cluster::Backup::Reader made) {
                                                    file_ = made.getFile();
                                                    return client::BackupInfo{
                                                        made.getSize(), made.getRevision(),
                                                        string_of(made.getDigest()), made.getMade()};
                                                  }))
      .catch_([](kj::Exception&& exception) -> Begun { return fail(lost(exception)); })
      .exclusiveJoin(silent_.addBranch().then(
          []() -> Begun { return fail(Errc::kUnavailable, "the member stopped responding"); }))
      .then([this, &used, sent_at = now()](Begun begun) { return settle(used, std::move(begun), sent_at); })
      .attach(kj::mv(link));
}

kj::Promise<Result<client::BackupInfo>> BackupTransfer::settle(Link& link, Begun begun, Instant sent_at) {
  if (begun) {
    return begun;
  }
  const Instant at = now();
  if (at < retry_.deadline() && engine_.login().retries_after(begun.error().code, sent_at)) return begin();
  const Decision decision = retry_.after(Outcome::error(begun.error().code), at);
  if (decision.elsewhere && begun.error().code != Errc::kOverloaded) {
    engine_.calls().leave(link, begun.error().message);
  }
  if (decision.action == Decision::Action::kAgain) {
    return engine_.loop().timer().afterDelay(delay(at, decision.at)).then([this]() { return begin(); });
  }
  engine_.discard(number_);
  begun.error().message = "create a backup: " + begun.error().message;
  return begun;
}

kj::Promise<Result<std::string>> BackupTransfer::read(std::uint64_t offset, std::uint32_t bytes) {
  using Piece = Result<std::string>;
  auto request = file_.readRequest();
  request.setOffset(offset);
  request.setSize(bytes);
  return request.send()
      .then([](auto&& response) -> Piece { return string_of(response.getBytes()); },
            [](kj::Exception&& exception) -> Piece { return fail(lost(exception)); })
      .exclusiveJoin(silent_.addBranch().then(
          []() -> Piece { return fail(Errc::kUnavailable, "the member stopped responding"); }));
}

client::Result<client::BackupInfo> back_up(Runtime& runtime, const client::Client::TakeBackup& take,
                                           client::BackupOptions options) {
  struct Begun {
    std::uint64_t number = 0;
    client::BackupInfo whole;
  };
  auto begun = runtime.run<Begun>([options](Engine& engine) {
    const std::uint64_t number = engine.next_number();
    return engine.make<BackupTransfer>(number, options)
        .begin()
        .then([number](Result<client::BackupInfo> whole) -> Result<Begun> {
          if (!whole) {
            return fail(std::move(whole.error()));
          }
          return Begun{number, std::move(*whole)};
        });
  });
  if (!begun) {
    return tl::unexpected(std::move(begun.error()));
  }
  const auto discarded = kj::defer([&runtime, number = begun->number]() {  // also if `take` throws
    runtime.post([number](Engine& engine) { engine.discard(number); });
  });
  auto given = Pieces(runtime, begun->number, begun->whole).give_to(take);
  if (!given) {
    return tl::unexpected(std::move(given.error()));
  }
  return std::move(begun->whole);
}

}  // namespace holdfast::sdk
