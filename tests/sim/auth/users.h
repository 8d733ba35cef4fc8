#pragma once

#include <memory>
#include <vector>

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// An administrator who never stops changing users, roles and rights, and `count` clients who use them
/// meanwhile: by password, token or certificate, or without saying who they are.
std::vector<std::unique_ptr<Actor>> make_users(Surroundings surroundings, Random random, int count);

}  // namespace holdfast::sim
