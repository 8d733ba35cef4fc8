#include "peer/hello_codec.h"

#include <capnp/message.h>
#include <capnp/serialize.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "peer/frame_checksum.h"
#include "schema/fields.h"
#include "schema/membership.h"

namespace holdfast::peer {
namespace {

// A placeholder is three times as long as the ordinal that replaces it.
constexpr std::size_t kMaxPatternBytes = 3 * limits::kMaxAddressBytes;

/// A later version may know more than these.
raft::Founding read_founding(schema::Hello::Founding in) {
  if (in == schema::Hello::Founding::NEW) return raft::Founding::kNew;
  if (in == schema::Hello::Founding::FOUNDED) return raft::Founding::kFounded;
  return raft::Founding::kUnknown;
}

void fill_report(schema::MemberReport::Builder out, const node::MemberReport& report) {
  out.setName(report.name.c_str());
  out.setPeerAddress(report.peer_address.c_str());
  out.setData(static_cast<schema::MemberReport::DataState>(report.data));
  out.setClusterId(report.cluster.value());
  out.setMemberId(report.member.value());
  out.setDataId(report.data_id.c_str());
  out.setMemberCount(static_cast<std::uint8_t>(report.member_count));
  out.setIsRunning(report.is_running);
  out.setHasLeader(report.has_leader);
  out.setIsForcing(report.is_forcing);
  out.setSavedIndex(report.saved.value());
  schema::fill(out.initFounders(), {report.founders, {}, {}});
  if (report.committed) schema::fill(out.initCommitted(), *report.committed);
}

}  // namespace

std::string tame(capnp::Text::Reader text, std::size_t max_bytes) {
  std::string out(text.begin(), std::min<std::size_t>(text.size(), max_bytes));
  for (char& c : out) {
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      c = '?';
    }
  }
  return out;
}

node::MemberReport read_report(schema::MemberReport::Reader in) {
  // A state that this version does not know must never count as empty.
  const bool is_known = in.getData() <= schema::MemberReport::DataState::EMPTY;
  return {tame(in.getName(), limits::kMaxNameBytes),
          tame(in.getPeerAddress(), limits::kMaxAddressBytes),
          is_known ? static_cast<node::DataState>(in.getData()) : node::DataState::kWritten,
          ClusterId(in.getClusterId()),
          MemberId(in.getMemberId()),
          tame(in.getDataId(), limits::kMaxNameBytes),
          in.getMemberCount(),
          in.getIsRunning(),
          in.getHasLeader(),
          in.getIsForcing(),
          schema::read(in.getFounders()).voters,
          in.hasCommitted() ? std::optional(schema::read(in.getCommitted())) : std::nullopt,
          Index(in.getSavedIndex())};
}

Hello read_hello(schema::Hello::Reader in) {
  std::vector<raft::RunId> runs;
  for (const std::uint64_t run : in.getRuns()) runs.emplace_back(run);
  return Hello{in.getProtocolVersion(),
               ClusterId(in.getClusterId()),
               MemberId(in.getMemberId()),
               MemberId(in.getExpectedMemberId()),
               tame(in.getName(), limits::kMaxNameBytes),
               tame(in.getClientEndpoint(), limits::kMaxAddressBytes),
               tame(in.getDataId(), limits::kMaxNameBytes),
               Index(in.getMembershipIndex()),
               tame(in.getPeerAddress(), limits::kMaxAddressBytes),
               in.getFeatureLevel(),
               read_founding(in.getFounding()),
               tame(in.getRecordedDataId(), limits::kMaxNameBytes),
               raft::RunId(in.getRecordedRun()),
               std::move(runs),
               in.getAcceptsOlderCopy(),
               Index(in.getStateIndex()),
               Index(in.getSettledMembershipIndex()),
               in.getForCalls(),
               string_of(in.getNonce()),
               {in.getMemoryLimit(), in.getMemoryQuota()},
               in.hasInquiry() ? std::optional(read_report(in.getInquiry())) : std::nullopt,
               tame(in.getMemberPattern(), kMaxPatternBytes)};
}

Frame encode(const Hello& hello) {
  capnp::MallocMessageBuilder builder;
  auto out = builder.initRoot<schema::PeerFrame>().initHello();
  out.setProtocolVersion(hello.protocol_version);
  out.setClusterId(hello.cluster.value());
  out.setMemberId(hello.member.value());
  out.setExpectedMemberId(hello.expected.value());
  out.setName(hello.name.c_str());
  out.setClientEndpoint(hello.client_endpoint.c_str());
  out.setDataId(hello.data_id.c_str());
  out.setMembershipIndex(hello.membership_index.value());
  out.setPeerAddress(hello.peer_address.c_str());
  out.setFeatureLevel(hello.feature_level);
  out.setFounding(static_cast<schema::Hello::Founding>(hello.founding));
  if (!hello.recorded_data_id.empty()) out.setRecordedDataId(hello.recorded_data_id.c_str());
  out.setRecordedRun(hello.recorded_run.value());
  auto runs = out.initRuns(static_cast<unsigned>(hello.runs.size()));
  for (unsigned i = 0; i < runs.size(); ++i) runs.set(i, hello.runs[i].value());
  out.setAcceptsOlderCopy(hello.accepts_older_copy);
  out.setStateIndex(hello.state_index.value());
  out.setSettledMembershipIndex(hello.settled_membership.value());
  out.setForCalls(hello.for_calls);
  out.setMemoryLimit(hello.memory.process_bytes);
  out.setMemoryQuota(hello.memory.quota_bytes);
  if (!hello.nonce.empty()) out.setNonce(as_data(hello.nonce));
  if (hello.inquiry) fill_report(out.initInquiry(), *hello.inquiry);
  if (!hello.member_pattern.empty()) out.setMemberPattern(hello.member_pattern.c_str());
  out.setAnswersChallenges(true);  // 0.8.0 challenges only the senders that set this flag
  return frame_with_checksum(builder);
}

Frame encode(const node::MemberReport& report) {
  capnp::MallocMessageBuilder builder;
  fill_report(builder.initRoot<schema::PeerFrame>().initReport(), report);
  return frame_with_checksum(builder);
}

}  // namespace holdfast::peer
