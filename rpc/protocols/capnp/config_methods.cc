#include <optional>

#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "rpc/protocols/capnp/transaction_codec.h"
#include "rpc/protocols/capnp/watch_methods.h"
#include "rpc/wire_size.h"
#include "schema/dry_run.h"
#include "schema/fields.h"

namespace holdfast::rpc {

namespace {

using Config = schema::Config;

std::optional<Revision> read_condition(bool conditional, std::uint64_t expected) {
  return conditional ? std::optional<Revision>(Revision(expected)) : std::nullopt;
}

struct PutMethod : Translation<&Config::Client::putRequest, config::Put> {
  static config::Put read(Params::Reader params) {
    const auto put = params.getPut();
    return {string_of(put.getKey()), Blob(view_of(put.getValue())), LeaseId(put.getLease()),
            read_condition(put.getConditional(), put.getExpected())};
  }
  static void write(const config::Put& put, Params::Builder params) {
    auto out = params.initPut();
    out.setKey(as_data(put.key));
    out.setValue(as_data(put.value.view()));
    out.setLease(put.lease.value());
    out.setConditional(put.expected.has_value());
    out.setExpected(put.expected.value_or(Revision()).value());
  }
};

struct DeleteMethod : Translation<&Config::Client::deleteRequest, DeleteRange> {
  static DeleteRange read(Params::Reader params) {
    const auto in = params.getDelete();
    return {{read_range(in.getRange()), read_condition(in.getConditional(), in.getExpected()), std::nullopt,
             in.getPartial()}};
  }
  static void write(const DeleteRange& request, Params::Builder params) {
    auto out = params.initDelete();
    write_range(request.remove.range, out.initRange());
    out.setConditional(request.remove.expected.has_value());
    out.setExpected(request.remove.expected.value_or(Revision()).value());
    out.setPartial(request.remove.partial);
  }
  static void fill(const state::Deleted& deleted, Config::Deleted::Builder ok) {
    ok.setRevision(deleted.revision.value());
    ok.setDeleted(deleted.count);
    ok.setMore(deleted.more);
  }
  static state::Deleted parse(Config::Deleted::Reader ok) {
    return {Revision(ok.getRevision()), ok.getDeleted(), ok.getMore()};
  }
};

struct GetMethod : Translation<&Config::Client::getRequest, GetRange> {
  static GetRange read(Params::Reader params) { return read_get(params.getGet()); }
  static void write(const GetRange& get, Params::Builder params) { write_get(get, params.initGet()); }
  static std::size_t words(const RangePage& page) { return words_of(page); }
  static void fill(const RangePage& page, Config::Range::Builder ok) { write_page(page, ok); }
  static RangePage parse(Config::Range::Reader ok) { return read_page(ok); }
};

struct CompactMethod : Translation<&Config::Client::compactRequest, Compact> {
  static Compact read(Params::Reader params) { return {Revision(params.getFirstRevision())}; }
  static void write(const Compact& request, Params::Builder params) {
    params.setFirstRevision(request.first.value());
  }
};

struct TransactMethod : Translation<&Config::Client::transactRequest, Transact> {
  static Result<Transact> read(Params::Reader params) { return read_transact(params.getTransaction()); }
  static void write(const Transact& request, Params::Builder params) {
    write_transact(request, params.initTransaction());
  }
  static std::size_t words(const TransactionAnswer& answer) { return words_of(answer); }
  static void fill(const TransactionAnswer& answer, Config::Transacted::Builder ok) {
    write_transacted(answer, ok);
  }
  static TransactionAnswer parse(Config::Transacted::Reader ok) { return read_transacted(ok); }
};

struct DryRunMethod : Translation<&Config::Client::dryRunRequest, DryRunTransaction> {
  static Result<DryRunTransaction> read(Params::Reader params) {
    const auto earlier = params.getEarlier();
    constexpr std::size_t kMaxEntries = state::kMaxQuotas + 3;  // with the totals of node/dry_run.h
    if (auto few = state::check_count("the earlier growth", earlier.size(), "entries", kMaxEntries); !few)
      return fail(std::move(few.error()));
    auto transact = read_transact(params.getTransaction());
    if (!transact) return fail(std::move(transact.error()));
    return DryRunTransaction{*std::move(transact), read_growth(earlier)};
  }
  static void write(const DryRunTransaction& request, Params::Builder params) {
    write_transact(request.write, params.initTransaction());
    write_growth(request.earlier, params.initEarlier(static_cast<unsigned>(request.earlier.size())));
  }
  static void fill(const node::DryRun& verdict, Config::Verdict::Builder ok) {
    auto violations = ok.initViolations(static_cast<unsigned>(verdict.violations.size()));
    for (unsigned i = 0; i < violations.size(); ++i) {
      violations[i].setStep(verdict.violations[i].step);
      violations[i].setMessage(as_text(verdict.violations[i].message));
    }
    write_growth(verdict.growth, ok.initGrowth(static_cast<unsigned>(verdict.growth.size())));
    auto warnings = ok.initWarnings(static_cast<unsigned>(verdict.warnings.size()));
    for (unsigned i = 0; i < warnings.size(); ++i) warnings.set(i, as_text(verdict.warnings[i]));
  }
  static node::DryRun parse(Config::Verdict::Reader ok) { return read_dry_run<node::DryRun>(ok); }
};

struct ChangesMethod : Translation<&Config::Client::changesRequest, ListChanges> {
  static ListChanges read(Params::Reader params) {
    return {read_range(params.getRange()), Revision(params.getBefore()), params.getLimit(),
            string_of(params.getAfter())};
  }
  static void write(const ListChanges& request, Params::Builder params) {
    write_range(request.range, params.initRange());
    params.setBefore(request.before.value());
    params.setLimit(request.limit);
    params.setAfter(as_data(request.after));
  }
  static std::size_t words(const node::ChangesPage& page) {
    std::size_t bytes = 0;
    for (const config::Change& change : page.changes) {
      bytes += wire_bytes(change);
    }
    return bytes / sizeof(capnp::word);
  }
  static void fill(const node::ChangesPage& page, Config::ChangeList::Builder ok) {
    ok.setMore(page.more);
    ok.setRevision(page.revision.value());
    auto changes = ok.initChanges(static_cast<unsigned>(page.changes.size()));
    for (unsigned i = 0; i < changes.size(); ++i) write_change(page.changes[i], changes[i]);
  }
  static node::ChangesPage parse(Config::ChangeList::Reader ok) {
    node::ChangesPage page{{}, ok.getMore(), Revision(ok.getRevision())};
    for (const auto change : ok.getChanges()) page.changes.push_back(read_change(change));
    return page;
  }
};

struct RevisionAtMethod : Translation<&Config::Client::revisionAtRequest, FindRevision> {
  static FindRevision read(Params::Reader params) { return {time_of(params.getTimeMs())}; }
  static void write(const FindRevision& request, Params::Builder params) {
    params.setTimeMs(count_of(request.time));
  }
};

struct AnsweredWithListing {
  static void fill(const KeyListing& listing, Config::Listing::Builder ok) {
    ok.setRevision(listing.revision.value());
    auto entries = ok.initEntries(static_cast<unsigned>(listing.entries.size()));
    for (unsigned i = 0; i < entries.size(); ++i) {
      const ListedKey& entry = listing.entries[i];
      entries[i].setKey(as_data(entry.key));
      entries[i].setFolder(entry.is_folder);
      entries[i].setValueSize(entry.value_bytes);
      entries[i].setModRevision(entry.mod_revision.value());
      entries[i].setLease(entry.lease.value());
    }
  }
  static KeyListing parse(Config::Listing::Reader ok) {
    KeyListing listing{{}, Revision(ok.getRevision())};
    for (const auto entry : ok.getEntries()) {
      listing.entries.push_back({string_of(entry.getKey()), entry.getFolder(), entry.getValueSize(),
                                 Revision(entry.getModRevision()), LeaseId(entry.getLease())});
    }
    return listing;
  }
};

struct BrowseMethod : Translation<&Config::Client::browseRequest, BrowseKeys, AnsweredWithListing> {
  static BrowseKeys read(Params::Reader params) {
    return {string_of(params.getPrefix()), string_of(params.getSeparator())};
  }
  static void write(const BrowseKeys& request, Params::Builder params) {
    params.setPrefix(as_data(request.prefix));
    params.setSeparator(as_data(request.separator));
  }
};

struct SearchMethod : Translation<&Config::Client::searchRequest, SearchKeys, AnsweredWithListing> {
  static SearchKeys read(Params::Reader params) {
    return {string_of(params.getPrefix()), string_of(params.getText()), params.getIgnoreCase()};
  }
  static void write(const SearchKeys& request, Params::Builder params) {
    params.setPrefix(as_data(request.prefix));
    params.setText(as_data(request.text));
    params.setIgnoreCase(request.ignore_case);
  }
};

}  // namespace

std::vector<ApiMethod> config_methods() {
  return {api_method<Config, PutMethod>("put"),           api_method<Config, GetMethod>("get"),
          api_method<Config, DeleteMethod>("delete"),     api_method<Config, CompactMethod>("compact"),
          api_method<Config, TransactMethod>("transact"), api_method<Config, DryRunMethod>("dryRun"),
          api_method<Config, ChangesMethod>("changes"),   api_method<Config, RevisionAtMethod>("revisionAt"),
          api_method<Config, BrowseMethod>("browse"),     api_method<Config, SearchMethod>("search"),
          local_method<Config>("watch", watch_config)};
}

}  // namespace holdfast::rpc
