#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Records a member's report in the timeline: its start, the start or end of a condition, or settings that
/// one of its clients has rejected.
struct RecordMember {
  std::uint64_t report = 0;  ///< a random ID, so that a repeated report is recorded once
  timeline::Type type = timeline::Type::kMemberStarted;
  std::string member = {};
  std::string id = {};  ///< the member's version, or the condition's name
  std::string detail = {};
  std::string reason = {};
  bool has_failed = false;  ///< the run before this start did not end cleanly
  std::string prefix = {};  ///< of rejected settings

  /// All members build the same report, so that the rejection is recorded once.
  static RecordMember rejection(std::string_view prefix, Revision revision) {
    return {.report = revision.value(),
            .type = timeline::Type::kSettingsRejected,
            .id = std::to_string(revision.value()),
            .prefix = std::string(prefix.substr(0, timeline::Timeline::kMaxTextBytes))};
  }
  bool is_rejection() const { return type == timeline::Type::kSettingsRejected; }
  const std::string& subject() const { return is_rejection() ? prefix : member; }
};

template <>
struct OperationTraits<RecordMember> {
  static std::uint16_t level_of(const RecordMember& record) {
    return record.is_rejection() ? level::kRejectedSettings : level::kMemberReports;
  }

  static bool is_report(timeline::Type type) {
    return (type >= timeline::Type::kMemberStarted && type <= timeline::Type::kConditionEnded) ||
           type == timeline::Type::kSettingsRejected;
  }
  static Result<void> validate(const RecordMember& record) {
    if (!is_report(record.type)) return fail(Errc::kInvalidArgument, "a member cannot report this event");
    return first_error(
        record.is_rejection() ? Result<void>() : check_name("the member's name", record.member),
        check_size("the prefix", record.prefix.size(), timeline::Timeline::kMaxTextBytes),
        check_name("the ID", record.id),
        check_text("the detail", record.detail, timeline::Timeline::kMaxTextBytes),
        check_text("the reason", record.reason, timeline::Timeline::kMaxTextBytes));
  }
  static void add_uses(const RecordMember&, Uses& uses) { uses.cluster(How::kAdminister); }

  static void encode(const RecordMember& record, auto to) {
    auto out = to.initRecordMember();
    out.setReport(record.report);
    out.setType(static_cast<std::uint8_t>(record.type));
    out.setMember(as_text(record.member));
    out.setId(as_text(record.id));
    out.setDetail(as_text(record.detail));
    out.setReason(as_text(record.reason));
    out.setHasFailed(record.has_failed);
    if (!record.prefix.empty()) out.setPrefix(as_data(record.prefix));
  }
  static bool is_in(auto from) { return from.isRecordMember(); }
  static Result<RecordMember> decode(auto from, const Blob&) {
    const auto in = from.getRecordMember();
    const auto type = static_cast<timeline::Type>(in.getType());
    if (!is_report(type)) return fail(Errc::kCorrupt, "a member reports an unknown type of event");
    return RecordMember{in.getReport(),
                        type,
                        string_of(in.getMember()),
                        string_of(in.getId()),
                        string_of(in.getDetail()),
                        string_of(in.getReason()),
                        in.getHasFailed(),
                        string_of(in.getPrefix())};
  }

  static bool is_recorded(const RecordMember& record, const Tables& tables) {
    const auto events = tables.timeline.events_of(group_of(record.type), record.subject(), record.id);
    return std::ranges::find(events, record.report, &timeline::Event::report) != events.end();
  }
  static Reply apply(const RecordMember& record, Tables& tables) {
    if (is_recorded(record, tables)) return Done{tables.revision};
    tables.record({.type = record.type,
                   .cause = record.is_rejection() ? timeline::Cause::kRequest
                            : record.has_failed   ? timeline::Cause::kFailed
                                                  : timeline::Cause::kCluster,
                   .subject = record.subject(),
                   .id = record.id,
                   .detail = record.detail,
                   .reason = record.reason,
                   .report = record.report});
    return Done{tables.revision};
  }
};

}  // namespace holdfast::state
