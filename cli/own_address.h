#pragma once

#include <string>
#include <vector>

namespace holdfast::cli {

/// The address at which others reach this machine: the one from which it calls `endpoints`. If these are on
/// loopback or not known, that of its first network interface, IPv4 before IPv6; without any, 127.0.0.1.
/// No member is asked.
std::string own_address(const std::vector<std::string>& endpoints);

}  // namespace holdfast::cli
