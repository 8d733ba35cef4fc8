#pragma once

#include <string>
#include <string_view>

#include "rpc/catalog/query.h"

/// Appends the catalog's records as JSON objects.
namespace holdfast::rpc::consul {

void write_node(const catalog::Node& node, std::string_view datacenter, std::string& out);
/// `content_hash`: only for agent/service/ID, which lacks the empty fields of the service mesh.
void write_service(const catalog::Service& service, std::string_view datacenter, std::string& out,
                   std::string_view content_hash = {});
/// `service`: null for a check of the node itself.
void write_check(const catalog::Check& check, const catalog::Node& node, const catalog::Service* service,
                 std::string& out);
/// An item of health/service: the node, the service, and the checks of both.
void write_health_entry(const InstanceView& instance, std::string_view datacenter, std::string& out);
/// An item of catalog/service: the fields of the node and the service in one object.
void write_catalog_entry(const InstanceView& instance, std::string_view datacenter, std::string& out);

}  // namespace holdfast::rpc::consul
