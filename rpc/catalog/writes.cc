#include "rpc/catalog/writes.h"

#include <algorithm>
#include <variant>

namespace holdfast::rpc {

Route Write<state::ChangeCatalog>::route() const {
  // Consul's clients do not repeat a report that fails, and repeating it is harmless.
  if (std::holds_alternative<catalog::ReportTtl>(request.edit)) return Route::write(IfLost::kRepeat);
  return Route::write(IfLost::kUnknown, Route::kOrdered);
}

void Write<state::ChangeCatalog>::audit(AuditRecord& record) const {
  const catalog::Edit& edit = request.edit;
  AuditLine& line = record.details();
  const auto add = [&line](std::string_view action, const std::string& node, const std::string& id) {
    line.text("action", action);
    line.text("instance", catalog::instance_id({node, id}));
  };
  if (const auto* const added = std::get_if<catalog::Register>(&edit)) {
    const std::string check = added->checks.empty() ? "" : added->checks.front().id;
    add("register", added->node.name, added->service.empty() ? check : added->service.front().id);
  } else if (const auto* const removed = std::get_if<catalog::Deregister>(&edit)) {
    add("deregister", removed->node, removed->service_id.empty() ? removed->check_id : removed->service_id);
  } else if (const auto* const report = std::get_if<catalog::ReportTtl>(&edit)) {
    add("report", report->check.first, report->check.second);
  } else if (const auto* const maintenance = std::get_if<catalog::Maintain>(&edit)) {
    add("maintenance", maintenance->node.name, maintenance->service_id);
  }
}

AuditCategory Write<state::EditKeys>::audit_category() const {
  return std::ranges::any_of(request.edits, &state::KeyEdit::is_write) ? AuditCategory::kWrite
                                                                       : AuditCategory::kRead;
}

}  // namespace holdfast::rpc
