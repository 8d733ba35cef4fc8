#include "peer/codec.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <schema/peer.capnp.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "peer/frame_checksum.h"
#include "peer/hello_codec.h"
#include "schema/fields.h"
#include "schema/flat_message.h"
#include "schema/membership.h"

namespace holdfast::peer {
namespace {

constexpr std::size_t kMaxExplanationBytes = 512;
// It may name a key.
constexpr std::size_t kMaxFailureBytes = 4 * limits::kKiB;

// Entries in a frame. A few bytes can stand for a list of millions of structs without a word in them, and
// each would take memory here; ours have words.
constexpr std::size_t kMaxEntries =
    limits::kMaxPeerFrameBytes / sizeof(capnp::word) / schema::words_of<schema::LogEntry>();

using schema::words_of;
using schema::words_of_bytes;

template <typename... Ts>
struct Overloaded : Ts... {
  using Ts::operator()...;
};
template <typename... Ts>
Overloaded(Ts...) -> Overloaded<Ts...>;

std::size_t words_of_entries(const std::vector<raft::Entry>& entries) {
  if (entries.empty()) return 0;
  std::size_t words = 1;  // the list's tag
  for (const auto& entry : entries) {
    words += words_of<schema::LogEntry>() + words_of_bytes(entry.payload.view());
    if (entry.membership) words += schema::words_of_membership(*entry.membership);
  }
  return words;
}

/// Text with its terminating zero; not sent at all if empty.
std::size_t words_of_id(const std::string& id) {
  return id.empty() ? 0 : id.size() / sizeof(capnp::word) + 1;
}

std::size_t body_words(const raft::Body& body) {
  return std::visit(
      Overloaded{[](const raft::RequestVote& vote) {
                   const std::size_t id = vote.recorded_data_id.size();
                   return words_of<schema::RequestVote>() + (id > 0 ? id / sizeof(capnp::word) + 1 : 0);
                 },
                 [](const raft::VoteReply& reply) {
                   return words_of<schema::VoteReply>() + words_of_id(reply.data_id);
                 },
                 [](const raft::AppendReply&) { return words_of<schema::AppendReply>(); },
                 [](const raft::TimeoutNow&) { return std::size_t{0}; },
                 [](const raft::AppendEntries& append) {
                   return words_of<schema::AppendEntries>() + words_of_entries(append.entries);
                 },
                 [](const raft::InstallSnapshot& install) {
                   return words_of<schema::InstallSnapshot>() +
                          schema::words_of_membership(install.snapshot.membership) +
                          words_of_bytes(install.digest) + words_of_bytes(install.data.view());
                 },
                 [](const raft::InstallReply&) { return words_of<schema::InstallReply>(); },
                 [](const raft::ReadIndexRequest&) { return words_of<schema::ReadIndexRequest>(); },
                 [](const raft::ReadIndexReply&) { return words_of<schema::ReadIndexReply>(); },
                 [](const raft::SurveyRequest&) { return words_of<schema::RequestVote>(); },
                 [](const raft::SurveyReply& reply) {
                   return words_of<schema::SurveyReply>() + reply.voters.size();
                 },
                 [](const raft::ClockReading&) { return words_of<schema::ClockReading>(); },
                 [](const raft::OverloadReport&) { return words_of<schema::OverloadReport>(); },
                 [](const raft::Repair&) { return words_of<schema::Repair>(); },
                 [](const raft::StateDigest&) { return words_of<schema::StateDigest>(); }},
      body);
}

kj::ArrayPtr<const kj::byte> bytes_of(std::string_view bytes) {
  return kj::arrayPtr(reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size());
}

std::string_view view_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}

void fill(schema::RaftMessage::Builder out, const raft::RequestVote& vote) {
  auto body = out.initRequestVote();
  body.setPreVote(vote.pre_vote);
  body.setTransfer(vote.transfer);
  body.setLastIndex(vote.last_index.value());
  body.setLastTerm(vote.last_term.value());
  if (!vote.recorded_data_id.empty()) body.setRecordedDataId(vote.recorded_data_id.c_str());
  body.setRecordedRun(vote.recorded_run.value());
  body.setRecordedRolledBack(vote.recorded_rolled_back);
}

void fill(schema::RaftMessage::Builder out, const raft::VoteReply& reply) {
  auto body = out.initVoteReply();
  body.setPreVote(reply.pre_vote);
  body.setGranted(reply.granted);
  if (!reply.data_id.empty()) body.setDataId(reply.data_id.c_str());
}

void fill(schema::RaftMessage::Builder out, const raft::AppendEntries& append) {
  auto body = out.initAppendEntries();
  body.setPreviousIndex(append.previous_index.value());
  body.setPreviousTerm(append.previous_term.value());
  body.setCommit(append.commit.value());
  body.setRound(append.round);
  body.setHeldByAll(append.held_by_all.value());
  body.setSparesSpace(append.spares_space);
  if (append.entries.empty()) {
    return;
  }
  auto entries = body.initEntries(static_cast<unsigned>(append.entries.size()));
  unsigned at = 0;
  for (const auto& entry : append.entries) {
    INVARIANT(entry.index == append.previous_index + (at + 1), "the wire has no place for an entry's index");
    auto slot = entries[at++];
    slot.setTerm(entry.term.value());
    slot.setKind(static_cast<std::uint8_t>(entry.kind));
    if (!entry.payload.empty()) slot.setPayload(bytes_of(entry.payload.view()));
    if (entry.membership) schema::fill(slot.initMembership(), *entry.membership);
  }
}

void fill(schema::RaftMessage::Builder out, const raft::AppendReply& reply) {
  auto body = out.initAppendReply();
  body.setAccepted(reply.accepted);
  body.setIndex(reply.index.value());
  body.setHintIndex(reply.hint_index.value());
  body.setHintTerm(reply.hint_term.value());
  body.setRound(reply.round);
  body.setSpace(static_cast<std::uint8_t>(reply.space));
  body.setInDoubt(reply.in_doubt);
}

void fill(schema::RaftMessage::Builder out, const raft::SurveyRequest& request) {
  auto body = out.initRequestVote();
  body.setPreVote(true);
  body.setSurvey(true);
  body.setSurveyNonce(request.nonce);
}

void fill(schema::RaftMessage::Builder out, const raft::SurveyReply& reply) {
  auto body = out.initSurveyReply();
  body.setNonce(reply.nonce);
  body.setTerm(reply.term.value());
  body.setLastTerm(reply.last_term.value());
  body.setLastIndex(reply.last_index.value());
  auto voters = body.initVoters(static_cast<unsigned>(reply.voters.size()));
  for (unsigned i = 0; i < voters.size(); ++i) voters.set(i, reply.voters[i].value());
}

void fill(schema::RaftMessage::Builder out, const raft::ClockReading& reading) {
  auto body = out.initClockReading();
  body.setAskedAt(reading.asked_at);
  body.setWallMs(reading.wall_ms);
}

void fill(schema::RaftMessage::Builder out, const raft::OverloadReport& report) {
  out.initOverloadReport().setBusyMs(report.busy_ms);
}

void fill(schema::RaftMessage::Builder out, const raft::Repair& repair) {
  auto to = out.initRepair();
  to.setStep(static_cast<std::uint8_t>(repair.step));
  to.setApplied(repair.applied.value());
}

void fill(schema::RaftMessage::Builder out, const raft::TimeoutNow& body) {
  out.setTimeoutNow();
  out.setHandover(static_cast<std::uint8_t>(body.why));
}

void fill(schema::RaftMessage::Builder out, const raft::ReadIndexRequest& request) {
  out.initReadIndexRequest().setQuestion(request.question);
}

void fill(schema::RaftMessage::Builder out, const raft::ReadIndexReply& reply) {
  auto body = out.initReadIndexReply();
  body.setQuestion(reply.question);
  body.setReadIndex(reply.read_index.value());
}

void fill(schema::RaftMessage::Builder out, const raft::StateDigest& state) {
  auto body = out.initStateDigest();
  body.setIndex(state.index.value());
  body.setDigest(state.digest);
  body.setAnswer(state.answer);
}

void fill(schema::RaftMessage::Builder out, const raft::InstallSnapshot& install) {
  auto body = out.initInstallSnapshot();
  body.setIndex(install.snapshot.index.value());
  body.setIndexTerm(install.snapshot.term.value());
  schema::fill(body.initMembership(), install.snapshot.membership);
  if (!install.digest.empty()) body.setDigest(bytes_of(install.digest));
  body.setSize(install.size);
  body.setOffset(install.offset);
  if (!install.data.empty()) body.setData(bytes_of(install.data.view()));
}

void fill(schema::RaftMessage::Builder out, const raft::InstallReply& reply) {
  auto body = out.initInstallReply();
  body.setIndex(reply.index.value());
  body.setNextOffset(reply.next_offset);
  body.setRefused(reply.refused);
}

std::unexpected<Error> bad(std::string what) {
  return fail(Errc::kInvalidArgument, "cannot decode a peer's frame: " + std::move(what));
}

raft::DiskSpace space_of(std::uint8_t number) {
  return static_cast<raft::DiskSpace>(std::min(number, static_cast<std::uint8_t>(raft::DiskSpace::kEnough)));
}

Result<raft::AppendEntries> read_append(schema::AppendEntries::Reader in) {
  raft::AppendEntries append;
  append.previous_index = Index(in.getPreviousIndex());
  append.previous_term = Term(in.getPreviousTerm());
  append.commit = Index(in.getCommit());
  append.round = in.getRound();
  append.held_by_all = Index(in.getHeldByAll());
  append.spares_space = in.getSparesSpace();
  auto entries = in.getEntries();
  if (in.getPreviousIndex() > std::numeric_limits<std::uint64_t>::max() - entries.size()) {
    return bad("its entries' indexes do not fit in 64 bits");
  }
  if (entries.size() > kMaxEntries) {
    return bad("a list of " + std::to_string(entries.size()) + " entries");
  }
  append.entries.reserve(entries.size());
  Index index = append.previous_index;
  for (auto entry : entries) {
    index = index.next();
    if (entry.getKind() > static_cast<std::uint8_t>(raft::EntryKind::kMembership)) {
      return bad("an entry of kind " + std::to_string(entry.getKind()));
    }
    const auto kind = static_cast<raft::EntryKind>(entry.getKind());
    if ((kind == raft::EntryKind::kMembership) != entry.hasMembership()) {
      return bad("an entry whose kind and content disagree");
    }
    auto payload = entry.getPayload();
    if (payload.size() > limits::kMaxEntryBytes) {
      return bad("an entry of " + std::to_string(payload.size()) + " bytes");
    }
    append.entries.push_back(raft::Entry{
        Term(entry.getTerm()), index, static_cast<raft::EntryKind>(entry.getKind()), Blob(view_of(payload))});
    if (entry.hasMembership())
      append.entries.back().membership =
          std::make_shared<const raft::Membership>(schema::read(entry.getMembership()));
  }
  return append;
}

raft::InstallSnapshot read_install(schema::InstallSnapshot::Reader in) {
  raft::InstallSnapshot install;
  install.snapshot = {Index(in.getIndex()), Term(in.getIndexTerm()), schema::read(in.getMembership())};
  install.digest = view_of(in.getDigest());
  install.size = in.getSize();
  install.offset = in.getOffset();
  install.data = Blob(view_of(in.getData()));
  return install;
}

raft::Body read_vote_request(schema::RequestVote::Reader in) {
  if (in.getSurvey()) return raft::SurveyRequest{in.getSurveyNonce()};
  return raft::RequestVote{in.getPreVote(),
                           in.getTransfer(),
                           Index(in.getLastIndex()),
                           Term(in.getLastTerm()),
                           tame(in.getRecordedDataId(), limits::kMaxNameBytes),
                           raft::RunId(in.getRecordedRun()),
                           in.getRecordedRolledBack()};
}

raft::SurveyReply read_survey_reply(schema::SurveyReply::Reader in) {
  std::vector<MemberId> voters;
  for (const std::uint64_t id : in.getVoters()) voters.emplace_back(id);
  return {in.getNonce(), Term(in.getTerm()), Term(in.getLastTerm()), Index(in.getLastIndex()),
          std::move(voters)};
}

Result<Decoded> read_message(schema::RaftMessage::Reader in) {
  raft::Message message{MemberId(in.getFrom()), MemberId(in.getTo()), Term(in.getTerm()), {}};
  switch (in.which()) {
    case schema::RaftMessage::REQUEST_VOTE:
      message.body = read_vote_request(in.getRequestVote());
      break;
    case schema::RaftMessage::VOTE_REPLY: {
      auto body = in.getVoteReply();
      message.body = raft::VoteReply{body.getPreVote(), body.getGranted(),
                                     tame(body.getDataId(), limits::kMaxNameBytes)};
      break;
    }
    case schema::RaftMessage::APPEND_ENTRIES: {
      auto append = read_append(in.getAppendEntries());
      if (!append) {
        return fail(append.error());
      }
      message.body = std::move(*append);
      break;
    }
    case schema::RaftMessage::APPEND_REPLY: {
      auto body = in.getAppendReply();
      message.body = raft::AppendReply{
          body.getAccepted(), Index(body.getIndex()),    Index(body.getHintIndex()), Term(body.getHintTerm()),
          body.getRound(),    space_of(body.getSpace()), body.getInDoubt()};
      break;
    }
    case schema::RaftMessage::TIMEOUT_NOW:
      message.body = raft::TimeoutNow{static_cast<raft::Handover>(in.getHandover())};
      break;
    case schema::RaftMessage::INSTALL_SNAPSHOT:
      message.body = read_install(in.getInstallSnapshot());
      break;
    case schema::RaftMessage::INSTALL_REPLY: {
      auto body = in.getInstallReply();
      message.body = raft::InstallReply{Index(body.getIndex()), body.getNextOffset(), body.getRefused()};
      break;
    }
    case schema::RaftMessage::READ_INDEX_REQUEST:
      message.body = raft::ReadIndexRequest{in.getReadIndexRequest().getQuestion()};
      break;
    case schema::RaftMessage::READ_INDEX_REPLY: {
      auto body = in.getReadIndexReply();
      message.body = raft::ReadIndexReply{body.getQuestion(), Index(body.getReadIndex())};
      break;
    }
    case schema::RaftMessage::STATE_DIGEST: {
      auto body = in.getStateDigest();
      message.body = raft::StateDigest{Index(body.getIndex()), body.getDigest(), body.getAnswer()};
      break;
    }
    case schema::RaftMessage::SURVEY_REPLY:
      if (in.getSurveyReply().getVoters().size() > 2 * raft::kMaxVoters) return bad("too many voters");
      message.body = read_survey_reply(in.getSurveyReply());
      break;
    case schema::RaftMessage::CLOCK_READING:
      message.body = raft::ClockReading{in.getClockReading().getAskedAt(), in.getClockReading().getWallMs()};
      break;
    case schema::RaftMessage::OVERLOAD_REPORT:
      message.body = raft::OverloadReport{in.getOverloadReport().getBusyMs()};
      break;
    case schema::RaftMessage::REPAIR:
      message.body =
          raft::Repair{raft::Repair::Step{in.getRepair().getStep()}, Index(in.getRepair().getApplied())};
      break;
    default:
      return bad("unknown message type");
  }
  return Decoded(std::move(message));
}

Result<Decoded> read_refusal(schema::Refusal::Reader in) {
  const auto reason = static_cast<std::uint16_t>(in.getReason());
  if (reason > static_cast<std::uint16_t>(RefusalReason::kOtherPattern)) {
    return bad("unknown refusal reason");
  }
  return Decoded(Refusal{static_cast<RefusalReason>(reason), tame(in.getExplanation(), kMaxExplanationBytes),
                         tame(in.getName(), limits::kMaxNameBytes),
                         tame(in.getPeerAddress(), limits::kMaxAddressBytes), raft::RunId(in.getLiveRun()),
                         in.getIsSuperseded()});
}

/// A failure of a kind that this version does not know may have taken effect.
Errc read_code(std::uint16_t number) {
  const auto code = static_cast<Errc>(number);
  return name_of(code) == name_of(Errc{}) ? Errc::kUnknown : code;
}

Answer read_answer(schema::PeerFrame::Answer::Reader in) {
  if (in.isPayload()) return {in.getNumber(), Blob(view_of(in.getPayload()))};
  const auto failure = in.getFailure();
  return {in.getNumber(), fail(read_code(failure.getCode()), tame(failure.getMessage(), kMaxFailureBytes),
                               Revision(failure.getRevision()))};
}

Result<Decoded> read_frame(schema::PeerFrame::Reader in) {
  switch (in.which()) {
    case schema::PeerFrame::HELLO:
      return Decoded(read_hello(in.getHello()));
    case schema::PeerFrame::REFUSAL:
      return read_refusal(in.getRefusal());
    case schema::PeerFrame::MESSAGE:
      return read_message(in.getMessage());
    case schema::PeerFrame::ALIVE:
      return Decoded(Alive{});
    case schema::PeerFrame::SECOND_COPY:
      return Decoded(SecondCopy{tame(in.getSecondCopy(), limits::kMaxAddressBytes)});
    case schema::PeerFrame::CHALLENGE:
      return Decoded(Challenge{raft::RunId(in.getChallenge().getRun())});
    case schema::PeerFrame::CALL:
      return Decoded(Call{in.getCall().getNumber(), Blob(view_of(in.getCall().getPayload()))});
    case schema::PeerFrame::ANSWER:
      // A later version may have a third kind of it.
      if (!in.getAnswer().isPayload() && !in.getAnswer().isFailure()) break;
      return Decoded(read_answer(in.getAnswer()));
    case schema::PeerFrame::PROOF:
      return Decoded(Proof{string_of(in.getProof().getNonce()), string_of(in.getProof().getCode())});
    case schema::PeerFrame::REPORT:
      return Decoded(read_report(in.getReport()));
    case schema::PeerFrame::CANCEL:
      return Decoded(Cancel{in.getCancel().getNumber()});
    default:
      break;
  }
  return bad("unknown frame type");
}

/// A frame of one segment of the exact size behind its header: the builder writes where the socket reads.
/// `words`: of what `fill` adds to the root.
template <typename Fill>
Frame frame_of(std::size_t words, const Fill& fill) {
  auto frame = kj::heapArray<capnp::word>(schema::words_of_message<schema::PeerFrame>(words) + 1);
  schema::write_message<schema::PeerFrame>(frame.slice(0, frame.size() - 1), fill);
  return add_checksum(kj::mv(frame));
}

}  // namespace

std::string_view name_of(RefusalReason reason) {
  switch (reason) {
    case RefusalReason::kWrongCluster:
      return "wrong_cluster";
    case RefusalReason::kUnknownMember:
      return "unknown_member";
    case RefusalReason::kWrongMember:
      return "wrong_member";
    case RefusalReason::kOtherVersion:
      return "protocol_version";
    case RefusalReason::kOtherData:
      return "other_data";
    case RefusalReason::kSecondCopy:
      return "second_copy";
    case RefusalReason::kOtherState:
      return "other_state";
    case RefusalReason::kEncryption:
      return "encryption";
    case RefusalReason::kOtherPattern:
      return "other_pattern";
  }
  return "unknown";
}

Frame encode(const Proof& proof) {
  capnp::MallocMessageBuilder builder;
  auto out = builder.initRoot<schema::PeerFrame>().initProof();
  out.setNonce(as_data(proof.nonce));
  out.setCode(as_data(proof.code));
  return frame_with_checksum(builder);
}

Frame encode(const Refusal& refusal) {
  capnp::MallocMessageBuilder builder;
  auto out = builder.initRoot<schema::PeerFrame>().initRefusal();
  out.setReason(static_cast<schema::Refusal::Reason>(refusal.reason));
  out.setExplanation(refusal.explanation.c_str());
  out.setName(refusal.name.c_str());
  out.setPeerAddress(refusal.peer_address.c_str());
  out.setLiveRun(refusal.live_run.value());
  out.setIsSuperseded(refusal.is_superseded);
  return frame_with_checksum(builder);
}

Frame encode(const Alive&) {
  capnp::MallocMessageBuilder builder;
  builder.initRoot<schema::PeerFrame>().setAlive();
  return frame_with_checksum(builder);
}

Frame encode(const SecondCopy& copy) {
  capnp::MallocMessageBuilder builder;
  builder.initRoot<schema::PeerFrame>().setSecondCopy(copy.address.c_str());
  return frame_with_checksum(builder);
}

Frame encode(const Challenge& challenge) {
  capnp::MallocMessageBuilder builder;
  builder.initRoot<schema::PeerFrame>().initChallenge().setRun(challenge.run.value());
  return frame_with_checksum(builder);
}

Frame encode(const raft::Message& message) {
  return frame_of(words_of<schema::RaftMessage>() + body_words(message.body), [&](auto root) {
    auto out = root.initMessage();
    out.setFrom(message.from.value());
    out.setTo(message.to.value());
    out.setTerm(message.term.value());
    std::visit([&out](const auto& body) { fill(out, body); }, message.body);
  });
}

Frame encode(const Call& call) {
  const std::size_t words = words_of<schema::PeerFrame::Call>() + words_of_bytes(call.payload.view());
  return frame_of(words, [&](auto root) {
    auto out = root.initCall();
    out.setNumber(call.number);
    out.setPayload(bytes_of(call.payload.view()));
  });
}

Frame encode(const Answer& answer) {
  if (answer.result) {
    const std::size_t words = words_of<schema::PeerFrame::Answer>() + words_of_bytes(answer.result->view());
    return frame_of(words, [&](auto root) {
      auto out = root.initAnswer();
      out.setNumber(answer.number);
      out.setPayload(bytes_of(answer.result->view()));
    });
  }
  capnp::MallocMessageBuilder builder;
  auto out = builder.initRoot<schema::PeerFrame>().initAnswer();
  out.setNumber(answer.number);
  auto failure = out.initFailure();
  failure.setCode(static_cast<std::uint16_t>(answer.result.error().code));
  failure.setMessage(answer.result.error().message.substr(0, kMaxFailureBytes).c_str());
  failure.setRevision(answer.result.error().revision.value());
  return frame_with_checksum(builder);
}

Frame encode(const Cancel& cancel) {
  return frame_of(words_of<schema::PeerFrame::Cancel>(),
                  [&](auto root) { root.initCancel().setNumber(cancel.number); });
}

Result<Decoded> decode(kj::ArrayPtr<const capnp::word> frame) {
  Result<Decoded> result = Decoded(Alive{});  // replaced, unless there is an exception
  // The library reports what it dislikes by exceptions; this is the edge at which they end.
  auto exception = kj::runCatchingExceptions([&] {
    capnp::ReaderOptions options;
    options.nestingLimit = limits::kMaxNesting;
    options.traversalLimitInWords = 4 * limits::kMaxPeerFrameBytes / sizeof(capnp::word);
    capnp::FlatArrayMessageReader reader(frame, options);
    result = read_frame(reader.getRoot<schema::PeerFrame>());
  });
  KJ_IF_MAYBE (failure, exception) {
    return bad(failure->getDescription().cStr());
  }
  return result;
}

}  // namespace holdfast::peer
