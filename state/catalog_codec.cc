#include "state/catalog_codec.h"

#include <algorithm>
#include <sstream>

#include "base/text.h"
#include "schema/command.capnp.h"
#include "schema/fields.h"
#include "state/message.h"
#include "state/operations/change_catalog.h"
#include "state/operations/edit_keys.h"
#include "state/row_codec.h"

namespace holdfast::state {

namespace {

namespace wire = schema::catalog;

unsigned list_size(const auto& items) { return static_cast<unsigned>(items.size()); }

void write_revisions(const catalog::Revisions& revisions, auto to) {
  to.setCreated(revisions.created.value());
  to.setModified(revisions.modified.value());
}

catalog::Revisions read_revisions(auto from) {
  return {Revision(from.getCreated()), Revision(from.getModified())};
}

std::optional<ClusterTime> time_if(bool is_set, std::uint64_t count) {
  return is_set ? std::optional(time_of(count)) : std::nullopt;
}

// The readers throw for what no version has written. read_message() turns that into kCorrupt.

catalog::Health read_status(std::uint8_t number) {
  KJ_REQUIRE(number <= 2, "a check has an unknown status");
  return static_cast<catalog::Health>(number);
}

std::string read_id(capnp::Text::Reader id) {
  KJ_REQUIRE(id.size() > 0, "a record of the catalog has no name");
  return string_of(id);
}

std::string read_node_name(capnp::Text::Reader name) {
  KJ_REQUIRE(view_of(name).find('/') == std::string_view::npos, "the name of a node contains a slash");
  return read_id(name);
}

void write_record(const catalog::Node& node, wire::Node::Builder to) {
  to.setName(as_text(node.name));
  to.setAddress(as_text(node.address));
  to.setId(as_text(node.id));
  write_pairs(node.meta, to.initMeta(list_size(node.meta)));
  write_pairs(node.tagged_addresses, to.initTaggedAddresses(list_size(node.tagged_addresses)));
  to.setHasAgent(node.has_agent);
  to.setIsPermanent(node.is_permanent);
  write_revisions(node.revisions, to);
}

catalog::Node read_record(wire::Node::Reader from) {
  return {read_node_name(from.getName()),
          string_of(from.getAddress()),
          string_of(from.getId()),
          read_pairs(from.getMeta()),
          read_pairs(from.getTaggedAddresses()),
          from.getHasAgent(),
          from.getIsPermanent(),
          read_revisions(from)};
}

void write_record(const catalog::Service& service, wire::Service::Builder to) {
  to.setId(as_text(service.id));
  to.setName(as_text(service.name));
  to.setAddress(as_text(service.address));
  to.setPort(service.port);
  write_texts(service.tags, to.initTags(list_size(service.tags)));
  write_pairs(service.meta, to.initMeta(list_size(service.meta)));
  to.setPassingWeight(service.passing_weight);
  to.setWarningWeight(service.warning_weight);
  auto addresses = to.initTaggedAddresses(list_size(service.tagged_addresses));
  unsigned next = 0;
  for (const auto& [tag, tagged] : service.tagged_addresses) {
    auto out = addresses[next++];
    out.setTag(as_text(tag));
    out.setAddress(as_text(tagged.address));
    out.setPort(tagged.port);
  }
  to.setEnablesTagOverride(service.enables_tag_override);
  to.setIsUnlisted(service.unlisted_since.has_value());
  to.setUnlistedSinceMs(count_of(service.unlisted_since.value_or(ClusterTime(0))));
  write_revisions(service.revisions, to);
}

catalog::Service read_record(wire::Service::Reader from) {
  catalog::Service service{.id = read_id(from.getId()),
                           .name = read_id(from.getName()),
                           .address = string_of(from.getAddress()),
                           .port = from.getPort(),
                           .tags = read_texts(from.getTags()),
                           .meta = read_pairs(from.getMeta()),
                           .passing_weight = from.getPassingWeight(),
                           .warning_weight = from.getWarningWeight(),
                           .enables_tag_override = from.getEnablesTagOverride(),
                           .unlisted_since = time_if(from.getIsUnlisted(), from.getUnlistedSinceMs()),
                           .revisions = read_revisions(from)};
  for (const auto tagged : from.getTaggedAddresses())
    service.tagged_addresses[string_of(tagged.getTag())] = {string_of(tagged.getAddress()), tagged.getPort()};
  return service;
}

void write_record(const catalog::Probe& probe, wire::Probe::Builder to) {
  to.setTarget(as_text(probe.target));
  to.setOrigin(as_text(probe.origin));
  to.setIsLocal(probe.is_local);
  to.setUsesHead(probe.uses_head);
  to.setUsesTls(probe.uses_tls);
  to.setSkipsVerify(probe.skips_verify);
  to.setServerName(as_text(probe.server_name));
  write_texts(probe.headers, to.initHeaders(list_size(probe.headers)));
  to.setTimeoutMs(count_of(probe.timeout));
  to.setSuccesses(probe.successes);
  to.setFailures(probe.failures);
  to.setWarnings(probe.warnings);
  to.setIgnoresRedirects(probe.ignores_redirects);
}

catalog::Probe read_record(wire::Probe::Reader from) {
  return {.target = string_of(from.getTarget()),
          .origin = string_of(from.getOrigin()),
          .is_local = from.getIsLocal(),
          .uses_head = from.getUsesHead(),
          .uses_tls = from.getUsesTls(),
          .skips_verify = from.getSkipsVerify(),
          .server_name = string_of(from.getServerName()),
          .headers = read_texts(from.getHeaders()),
          .timeout = time_of(from.getTimeoutMs()),
          .successes = from.getSuccesses(),
          .failures = from.getFailures(),
          .warnings = from.getWarnings(),
          .ignores_redirects = from.getIgnoresRedirects()};
}

void write_record(const catalog::Check& check, wire::Check::Builder to) {
  to.setId(as_text(check.id));
  to.setName(as_text(check.name));
  to.setServiceId(as_text(check.service_id));
  to.setKind(static_cast<std::uint8_t>(check.kind));
  to.setStatus(static_cast<std::uint8_t>(check.status));
  to.setNotes(as_text(check.notes));
  to.setOutput(as_text(check.output));
  to.setIntervalMs(count_of(check.interval));
  to.setDeregisterAfterMs(count_of(check.deregister_after));
  if (check.probe != catalog::Probe()) write_record(check.probe, to.initProbe());
  to.setReportedMs(count_of(check.reported));
  to.setCriticalSinceMs(count_of(check.critical_since));
  to.setIsUnreachable(check.unreachable_at.has_value());
  to.setUnreachableAtMs(count_of(check.unreachable_at.value_or(ClusterTime(0))));
  write_revisions(check.revisions, to);
}

catalog::Check read_record(wire::Check::Reader from) {
  const auto kind = static_cast<catalog::Check::Kind>(from.getKind());
  const bool is_known = kind <= catalog::Check::Kind::kMaintenance;
  KJ_REQUIRE(is_known, "a check is of an unknown kind");
  return {.id = read_id(from.getId()),
          .name = string_of(from.getName()),
          .service_id = string_of(from.getServiceId()),
          .kind = kind,
          .status = read_status(from.getStatus()),
          .notes = string_of(from.getNotes()),
          .output = string_of(from.getOutput()),
          .interval = time_of(from.getIntervalMs()),
          .deregister_after = time_of(from.getDeregisterAfterMs()),
          .probe = read_record(from.getProbe()),
          .reported = time_of(from.getReportedMs()),
          .critical_since = time_of(from.getCriticalSinceMs()),
          .unreachable_at = time_if(from.getIsUnreachable(), from.getUnreachableAtMs()),
          .revisions = read_revisions(from)};
}

void write_record(const catalog::Session& session, wire::Session::Builder to) {
  to.setName(as_text(session.name));
  to.setNode(as_text(session.node));
  to.setTtl(as_text(session.ttl));
  to.setDeletesKeys(session.deletes_keys);
  to.setLockDelayNs(session.lock_delay.count());
  write_texts(session.node_checks, to.initNodeChecks(list_size(session.node_checks)));
  write_texts(session.service_checks, to.initServiceChecks(list_size(session.service_checks)));
  to.setCreated(session.created.value());
}

catalog::Session read_record(wire::Session::Reader from) {
  return {.name = string_of(from.getName()),
          .node = read_node_name(from.getNode()),
          .ttl = string_of(from.getTtl()),
          .deletes_keys = from.getDeletesKeys(),
          .lock_delay = std::chrono::nanoseconds(from.getLockDelayNs()),
          .node_checks = read_texts(from.getNodeChecks()),
          .service_checks = read_texts(from.getServiceChecks()),
          .created = Revision(from.getCreated())};
}

template <typename Root>
void add_record_cell(Row& row, const auto& record) {
  capnp::MallocMessageBuilder message(128);
  write_record(record, message.initRoot<Root>());
  row.emplace_back(blob_of(message));
}

template <typename Root, typename Record>
Record read_record_cell(RowReader& row) {
  Result<Record> record = read_message<Root>(
      row.bytes(), [](typename Root::Reader from) -> Result<Record> { return read_record(from); });
  if (!record) row.fail_with(record.error().message);
  return record ? *std::move(record) : Record{};
}

// --- Edits

void write_report(const catalog::ProbeResult& result, wire::Edit::Report::Builder to) {
  to.setNode(as_text(result.check.first));
  to.setCheckId(as_text(result.check.second));
  to.setStatus(static_cast<std::uint8_t>(result.status));
  to.setOutput(as_text(result.output));
  to.setModified(result.modified.value());
  to.setUnlistAfterMs(count_of(result.unlist_after));
}

catalog::ProbeResult read_report(wire::Edit::Report::Reader from) {
  return {{string_of(from.getNode()), string_of(from.getCheckId())},
          Revision(from.getModified()),
          read_status(from.getStatus()),
          string_of(from.getOutput()),
          time_of(from.getUnlistAfterMs())};
}

void write_edit(const catalog::Register& edit, wire::Edit::Builder to) {
  auto out = to.initRegister();
  write_record(edit.node, out.initNode());
  if (!edit.service.empty()) write_record(edit.service.front(), out.initService());
  auto checks = out.initChecks(list_size(edit.checks));
  for (unsigned i = 0; i < checks.size(); ++i) write_record(edit.checks[i], checks[i]);
  out.setReplacesChecks(edit.replaces_checks);
}

void write_edit(const catalog::Deregister& edit, wire::Edit::Builder to) {
  auto out = to.initDeregister();
  out.setNode(as_text(edit.node));
  out.setServiceId(as_text(edit.service_id));
  out.setCheckId(as_text(edit.check_id));
  out.setIsFromAgent(edit.is_from_agent);
}

void write_edit(const catalog::ReportTtl& edit, wire::Edit::Builder to) {
  write_report({edit.check, {}, edit.status, edit.output}, to.initReportTtl());
}

void write_edit(const catalog::Maintain& edit, wire::Edit::Builder to) {
  auto out = to.initMaintain();
  write_record(edit.node, out.initNode());
  out.setServiceId(as_text(edit.service_id));
  out.setIsEnabled(edit.is_enabled);
  out.setReason(as_text(edit.reason));
}

void write_edit(const catalog::ReportProbes& edit, wire::Edit::Builder to) {
  auto results = to.initReportProbes(list_size(edit.results));
  for (unsigned i = 0; i < results.size(); ++i) write_report(edit.results[i], results[i]);
}

Result<catalog::Edit> read_edit(wire::Edit::Reader from) {
  switch (from.which()) {
    case wire::Edit::REGISTER: {
      const auto in = from.getRegister();
      catalog::Register edit{.node = read_record(in.getNode()), .replaces_checks = in.getReplacesChecks()};
      if (in.hasService()) edit.service.push_back(read_record(in.getService()));
      for (const auto check : in.getChecks()) edit.checks.push_back(read_record(check));
      return edit;
    }
    case wire::Edit::DEREGISTER: {
      const auto in = from.getDeregister();
      return catalog::Deregister{string_of(in.getNode()), string_of(in.getServiceId()),
                                 string_of(in.getCheckId()), in.getIsFromAgent()};
    }
    case wire::Edit::REPORT_TTL: {
      catalog::ProbeResult report = read_report(from.getReportTtl());
      return catalog::ReportTtl{std::move(report.check), report.status, std::move(report.output)};
    }
    case wire::Edit::MAINTAIN: {
      const auto in = from.getMaintain();
      return catalog::Maintain{read_record(in.getNode()), string_of(in.getServiceId()), in.getIsEnabled(),
                               string_of(in.getReason())};
    }
    case wire::Edit::REPORT_PROBES: {
      catalog::ReportProbes edit;
      for (const auto result : from.getReportProbes()) edit.results.push_back(read_report(result));
      return edit;
    }
  }
  return fail(Errc::kCorrupt, "a command has an unknown edit of the catalog");
}

}  // namespace

// --- Rows

void add_cells(Row& row, const catalog::Shared<catalog::Node>& node) {
  add_record_cell<wire::Node>(row, *node);
}
void add_cells(Row& row, const catalog::Shared<catalog::Service>& service) {
  add_record_cell<wire::Service>(row, *service);
  row.emplace_back(joined(service->other_nodes, "/"));  // no node name contains a slash
}
void add_cells(Row& row, const catalog::Shared<catalog::Check>& check) {
  add_record_cell<wire::Check>(row, *check);
  row.emplace_back(static_cast<std::int64_t>(check->owner.value()));
  row.emplace_back(std::int64_t{check->grace.count()});
}
void add_cells(Row& row, const catalog::Shared<catalog::Session>& session) {
  add_record_cell<wire::Session>(row, *session);
}

catalog::Shared<catalog::Node> read_catalog_node(RowReader& row) {
  return std::make_shared<const catalog::Node>(read_record_cell<wire::Node, catalog::Node>(row));
}
catalog::Shared<catalog::Service> read_catalog_service(RowReader& row) {
  auto service = read_record_cell<wire::Service, catalog::Service>(row);
  std::istringstream nodes(row.text());
  for (std::string node; std::getline(nodes, node, '/');) service.other_nodes.push_back(node);
  return std::make_shared<const catalog::Service>(std::move(service));
}
catalog::Shared<catalog::Check> read_catalog_check(RowReader& row) {
  auto check = read_record_cell<wire::Check, catalog::Check>(row);
  check.owner = UserId(row.number());
  check.grace = row.time();
  return std::make_shared<const catalog::Check>(std::move(check));
}
catalog::Shared<catalog::Session> read_catalog_session(RowReader& row) {
  return std::make_shared<const catalog::Session>(read_record_cell<wire::Session, catalog::Session>(row));
}

// --- Commands and replies

void OperationTraits<ChangeCatalog>::encode(const ChangeCatalog& change, auto to) {
  std::visit([out = to.initChangeCatalog()](const auto& edit) { write_edit(edit, out); }, change.edit);
}

Result<ChangeCatalog> OperationTraits<ChangeCatalog>::decode(auto from, const Blob&) {
  Result<catalog::Edit> edit = read_edit(from.getChangeCatalog());
  if (!edit) return fail(std::move(edit).error());
  return ChangeCatalog{*std::move(edit)};
}

void OperationTraits<CreateSession>::encode(const CreateSession& create, auto to) {
  auto out = to.initCreateSession();
  write_record(create.session, out.initSession());
  out.setLeaseTtlMs(count_of(create.lease_ttl));
  out.setAgentAddress(as_text(create.agent_address));
}

Result<CreateSession> OperationTraits<CreateSession>::decode(auto from, const Blob&) {
  const auto in = from.getCreateSession();
  return CreateSession{read_record(in.getSession()), time_of(in.getLeaseTtlMs()),
                       string_of(in.getAgentAddress())};
}

void OperationTraits<EditKeys>::encode(const EditKeys& edit, auto to) {
  auto list = to.initEditKeys(list_size(edit.edits));
  for (unsigned i = 0; i < list.size(); ++i) {
    const KeyEdit& one = edit.edits[i];
    auto out = list[i];
    out.setVerb(static_cast<std::uint8_t>(one.verb));
    out.setKey(as_data(one.key));
    out.setValue(as_data(one.value.view()));
    out.setFlags(one.flags);
    out.setIndex(one.index.value());
    out.setSession(one.session.value());
    out.setKeepsValue(one.keeps_value);
  }
}

Result<EditKeys> OperationTraits<EditKeys>::decode(auto from, const Blob& bytes) {
  EditKeys edit;
  for (const auto in : from.getEditKeys()) {
    const auto verb = static_cast<KeyEdit::Verb>(in.getVerb());
    if (verb > KeyEdit::Verb::kCheckNotExists || in.getKey().size() > limits::kMaxKeyBytes)
      return fail(Errc::kCorrupt, "a command has an invalid edit of a key");
    edit.edits.push_back({verb, string_of(in.getKey()), bytes.part(view_of(in.getValue())), in.getFlags(),
                          Revision(in.getIndex()), LeaseId(in.getSession()), in.getKeepsValue()});
  }
  return edit;
}

template void OperationTraits<ChangeCatalog>::encode(const ChangeCatalog&, schema::Command::Builder);
template Result<ChangeCatalog> OperationTraits<ChangeCatalog>::decode(schema::Command::Reader, const Blob&);
template void OperationTraits<CreateSession>::encode(const CreateSession&, schema::Command::Builder);
template Result<CreateSession> OperationTraits<CreateSession>::decode(schema::Command::Reader, const Blob&);
template void OperationTraits<EditKeys>::encode(const EditKeys&, schema::Command::Builder);
template Result<EditKeys> OperationTraits<EditKeys>::decode(schema::Command::Reader, const Blob&);

void write_keys_edited(const KeysEdited& edited, wire::KeysEdited::Builder to) {
  to.setRevision(edited.revision.value());
  auto results = to.initResults(list_size(edited.results));
  for (unsigned i = 0; i < results.size(); ++i) {
    const config::KeyValue& key = edited.results[i];
    auto out = results[i];
    out.setKey(as_data(key.key()));
    out.setValue(as_data(key.value()));
    write_revisions({key.create_revision(), key.mod_revision()}, out);
    out.setFlags(key.extras().flags);
    out.setLockIndex(key.extras().lock_index);
    out.setHolder(key.extras().holder.value());
  }
  auto failures = to.initFailures(list_size(edited.failures));
  for (unsigned i = 0; i < failures.size(); ++i) {
    failures[i].setEdit(edited.failures[i].edit);
    failures[i].setCause(static_cast<std::uint8_t>(edited.failures[i].cause));
  }
}

KeysEdited read_keys_edited(wire::KeysEdited::Reader from) {
  KeysEdited edited{Revision(from.getRevision())};
  for (const auto in : from.getResults()) {
    edited.results.push_back(
        config::KeyValue::put(view_of(in.getKey()).substr(0, limits::kMaxKeyBytes), view_of(in.getValue()),
                              {Revision(in.getCreated()), Revision(in.getModified())}, {},
                              {in.getFlags(), in.getLockIndex(), LeaseId(in.getHolder())}));
  }
  for (const auto in : from.getFailures())
    edited.failures.push_back({in.getEdit(), static_cast<KeysEdited::Cause>(in.getCause())});
  return edited;
}

}  // namespace holdfast::state
