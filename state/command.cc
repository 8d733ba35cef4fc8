#include "state/command.h"

#include <capnp/message.h>

#include <string>
#include <utility>
#include <variant>

#include "command.capnp.h"
#include "state/message.h"

namespace holdfast::state {

namespace {

/// Reads the operation that `from` has: asks each kind, from the variant's `kNext` on, whether it is that
/// one.
template <std::size_t kNext = 0>
Result<void> read_operation(schema::Command::Reader from, const Blob& bytes, Operation& to) {
  if constexpr (kNext == std::variant_size_v<Operation>) {
    return fail(Errc::kCorrupt, "a command contains an operation that this version does not support");
  } else {
    using Traits = OperationTraits<std::variant_alternative_t<kNext, Operation>>;
    if (!Traits::is_in(from)) return read_operation<kNext + 1>(from, bytes, to);
    auto operation = Traits::decode(from, bytes);
    if (!operation) return fail(std::move(operation).error());
    to.emplace<kNext>(*std::move(operation));
    return {};
  }
}

Result<void> check_reason(const EndReason& reason) {
  if (reason.kind > EndReason::Kind::kLostContact)
    return fail(Errc::kInvalidArgument, "the kind of a reason must be finished, failed or lostContact");
  return check_text("the reason", reason.text, EndReason::kMaxTextBytes);
}

Result<void> read_with_reason(schema::Command::Reader from, const Blob& bytes, Operation& to) {
  if (!from.isWithReason()) return read_operation(from, bytes, to);
  const auto in = from.getWithReason();
  if (auto read = read_operation(in.getOperation(), bytes, to); !read) return read;
  const EndReason reason{static_cast<EndReason::Kind>(in.getKind()), string_of(in.getText())};
  const auto set_reason = [&]<typename T>([[maybe_unused]] T& operation) {
    if constexpr (Explained<T>) operation.reason = reason;
    return Explained<T>;
  };
  if (check_reason(reason) && std::visit(set_reason, to)) return {};
  return fail(Errc::kCorrupt, "a command has an invalid reason, or an operation that accepts none");
}

/// Returns: the struct whose union takes the operation.
template <typename T>
schema::Command::Builder write_reason(const T& operation, schema::Command::Builder to) {
  if constexpr (Explained<T>) {
    if (operation.reason.empty()) return to;
    auto out = to.initWithReason();
    out.setKind(static_cast<std::uint8_t>(operation.reason.kind));
    out.setText(as_text(operation.reason.text));
    return out.initOperation();
  }
  return to;
}

Result<void> read_ordered(schema::Command::Ordered::Reader from, const Blob& bytes, Operation& to) {
  if (auto read = read_with_reason(from.getOperation(), bytes, to); !read) return read;
  const auto set_sequence = [&from]<typename T>(T& ordered) {
    if constexpr (Ordered<T>) ordered.sequence = from.getLeaseSequence();
    return sequence_of(ordered) != 0;
  };
  if (std::visit(set_sequence, to)) return {};
  return fail(Errc::kCorrupt, "an ordered command has no sequence number, or an operation that accepts none");
}

/// Returns: the struct whose union takes the operation.
schema::Command::Builder write_sequence(std::uint64_t sequence, schema::Command::Builder to) {
  if (sequence == 0) return to;
  auto ordered = to.initOrdered();
  ordered.setLeaseSequence(sequence);
  return ordered.initOperation();
}

/// Asked before anything else is read, so that what another version meant is not mistaken for garbage.
Result<void> check_readable(std::uint16_t format, std::uint16_t supported) {
  if (format == 0) return fail(Errc::kCorrupt, "a command has no format version");
  if (format <= supported) return {};
  return fail(Errc::kNotEnabled, "the log has a command of feature level " + std::to_string(format) +
                                     ", but this version supports levels up to " + std::to_string(supported) +
                                     "; run the version of Holdfast that the other members run");
}

void write_author(const Author& author, schema::Command::Builder to) {
  to.setByClient(true);
  if (!author.user) return;
  auto out = to.initAuthor();
  out.setUser(author.user.value());
  out.setName(as_text(author.name));
  if (!author.reads.empty()) write_rights(author.reads, out.initReads(author.reads.size()));
}

std::optional<Author> read_author(schema::Command::Reader from) {
  if (!from.getByClient()) return std::nullopt;
  if (!from.hasAuthor()) return Author();
  const auto in = from.getAuthor();
  return Author{UserId(in.getUser()), string_of(in.getName()),
                in.hasReads() ? read_rights(in.getReads()) : std::vector<Right>()};
}

/// Fills `to` in place, because an operation is expensive to move.
Result<void> read_command(schema::Command::Reader from, const Blob& bytes, std::uint16_t supported,
                          Decoded& to) {
  const std::uint16_t level = from.getFormatVersion();
  if (auto readable = check_readable(level, supported); !readable) return readable;
  Operation& operation = to.command.operation;
  auto read = from.isOrdered() ? read_ordered(from.getOrdered(), bytes, operation)
                               : read_with_reason(from, bytes, operation);
  if (!read) return read;
  if (const auto* raise = std::get_if<RaiseFeatureLevel>(&operation)) {
    // Whoever cannot follow is to stop here, not at the first command of that level.
    if (auto readable = check_readable(raise->level, supported); !readable) return readable;
  }
  if (level < level_of(operation)) {
    return fail(Errc::kCorrupt,
                "a command of feature level " + std::to_string(level) + " uses a feature of a higher level");
  }
  to.level = level;
  to.command.stamp = {LeaseId(from.getSession()), from.getSequence(), from.getAcknowledgedBelow()};
  to.command.time = time_of(from.getClusterTimeMs());
  to.command.wall_time = time_of(from.getWallTimeMs());
  to.command.author = read_author(from);
  return {};
}

}  // namespace

std::uint16_t level_of(const Operation& operation) {
  return std::visit([](const auto& of) { return level_with_order(of); }, operation);
}

Result<Blob> encode(const Command& command) {
  // Nearly every command fits; a large value goes to a segment of its own. The builder requires zeroed
  // space, and its destructor zeroes the part that it has used.
  thread_local capnp::word scratch[512] = {};
  capnp::MallocMessageBuilder message(kj::arrayPtr(scratch, 512));
  auto to = message.initRoot<schema::Command>();
  to.setFormatVersion(std::max(level_of(command.operation), command.author ? level::kUsers : level::kFirst));
  if (command.author) write_author(*command.author, to);
  to.setClusterTimeMs(count_of(command.time));
  to.setWallTimeMs(count_of(command.wall_time));
  to.setSession(command.stamp.session.value());
  to.setSequence(command.stamp.sequence);
  to.setAcknowledgedBelow(command.stamp.acknowledged_below);
  std::visit(
      [&]<typename T>(const T& of) {
        OperationTraits<T>::encode(of, write_reason(of, write_sequence(sequence_of(of), to)));
      },
      command.operation);
  const std::size_t size = capnp::computeSerializedSizeInWords(message) * sizeof(capnp::word);
  if (size > limits::kMaxEntryBytes) {
    return fail(Errc::kLimitExceeded, "the request needs " + std::to_string(size) +
                                          " bytes in the log, but the limit for one entry is " +
                                          std::to_string(limits::kMaxEntryBytes) + "; split the request");
  }
  return blob_of(message);
}

Result<Decoded> decode(const Blob& bytes, std::uint16_t supported) {
  Result<Decoded> decoded;
  Result<void> read = read_message<schema::Command>(
      bytes, [&](schema::Command::Reader from) { return read_command(from, bytes, supported, *decoded); });
  if (!read) decoded = fail(std::move(read).error());
  return decoded;
}

Result<Command> decode(const Blob& bytes) {
  auto decoded = decode(bytes, kSupportedLevel);
  if (!decoded) return fail(std::move(decoded).error());
  return std::move(decoded->command);
}

Result<void> validate(const Operation& operation) {
  const auto check = []<typename T>(const T& of) -> Result<void> {
    if constexpr (Explained<T>) {
      if (!of.reason.empty()) return first_error(OperationTraits<T>::validate(of), check_reason(of.reason));
    }
    return OperationTraits<T>::validate(of);
  };
  return std::visit(check, operation);
}

}  // namespace holdfast::state
