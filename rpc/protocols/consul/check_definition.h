#pragma once

#include <string_view>

#include "base/ip_network.h"
#include "registry/catalog/records.h"
#include "rpc/protocols/consul/fields.h"

/// Reads checks from requests. Problems are recorded in the Fields.
namespace holdfast::rpc::consul {

/// Reads everything but the ID and the service. `origin`: the address that the request came from.
catalog::Check read_agent_check(const Fields& fields, const IpAddress& origin);
/// Reads the field Status. A missing status is critical.
catalog::Health read_status(const Fields& fields);
/// Truncates a check's output to its limit, and replaces bytes that are not UTF-8.
std::string clean_output(std::string_view output);

}  // namespace holdfast::rpc::consul
