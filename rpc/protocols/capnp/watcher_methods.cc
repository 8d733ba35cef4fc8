// The list of watchers, and the reports of their validations.

#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/sharing.h"

namespace holdfast::rpc {

namespace {

void write_watcher_row(const WatcherRow& row, schema::Cluster::Watcher::Builder out) {
  out.setMember(as_text(row.member));
  out.setUser(as_text(row.user));
  out.setAddress(as_text(row.address));
  out.setName(as_text(row.name));
  out.setProtocol(as_text(row.protocol));
  write_each(row.ranges, out.initRanges(size_of_list(row.ranges)), write_range);
  out.setDeliveredRevision(row.delivered.value());
  out.setRejectedRevision(row.rejected.value());
  out.setNumber(row.number);
}

struct WatchersMethod : Translation<&schema::Cluster::Client::watchersRequest, ListWatchers> {
  static Result<ListWatchers> read(Params::Reader in) {
    // A list of empty structs can claim any length without taking space.
    if (auto few = state::check_count("the request", in.getKeys().size(), "ranges of keys",
                                      ListWatchers::kMaxRanges);
        !few)
      return fail(few.error());
    ListWatchers request{{}, string_of(in.getService()), Revision(in.getRevision()), in.getProblemsOnly()};
    for (const auto range : in.getKeys()) request.keys.push_back(read_range(range));
    return request;
  }
  static void write(const ListWatchers& request, Params::Builder out) {
    write_each(request.keys, out.initKeys(size_of_list(request.keys)), write_range);
    out.setService(as_text(request.service));
    out.setRevision(request.revision.value());
    out.setProblemsOnly(request.problems_only);
  }
  static void fill(const WatcherReport& report, schema::Cluster::Watchers::Builder ok) {
    write_each(report.watchers, ok.initWatchers(size_of_list(report.watchers)), write_watcher_row);
    ok.setTotal(report.total);
    ok.setNamed(report.named);
    ok.setBehind(report.behind);
    ok.setRejecting(report.rejecting);
    ok.setHidden(report.hidden);
    write_texts(report.missing, ok.initMissing(size_of_list(report.missing)));
  }
  static WatcherReport parse(schema::Cluster::Watchers::Reader ok) {
    return read_watchers<WatcherReport>(ok);
  }
};

struct ReportValidationMethod
    : Translation<&schema::Config::Client::reportValidationRequest, ReportValidation> {
  static ReportValidation read(Params::Reader in) {
    return {string_of(in.getWatchId()), Revision(in.getRevision()), in.getRejected()};
  }
  static void write(const ReportValidation& report, Params::Builder out) {
    out.setWatchId(as_text(report.watch));
    out.setRevision(report.revision.value());
    out.setRejected(report.is_rejected);
  }
};

}  // namespace

std::vector<ApiMethod> watcher_methods() {
  return {api_method<schema::Cluster, WatchersMethod>("watchers"),
          api_method<schema::Config, ReportValidationMethod>("reportValidation")};
}

}  // namespace holdfast::rpc
