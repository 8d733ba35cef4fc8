#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "lock/change.h"
#include "lock/claim.h"

/// The errors of an acquire.
namespace holdfast::lock {

std::unexpected<Error> busy(const std::string& name, const Lock& lock);
/// `has`, `asked`: numbers of permits; zero stands for the other modes.
std::unexpected<Error> other_permits(const std::string& name, std::uint32_t has, std::uint32_t asked);
std::unexpected<Error> other_terms(const Acquire& acquire);
std::unexpected<Error> other_owner(const Acquire& acquire, const std::string& owner);
std::unexpected<Error> outdated(const Acquire& acquire);
/// For the repetition of a request that was rejected, or whose claim has ended. The cause is not stored, so a
/// waiter gets the error that makes every client start again if it has time left.
std::unexpected<Error> finished(const Acquire& acquire, bool is_paused);
/// For a request that cannot queue during the pause after a restore.
std::unexpected<Error> paused(const std::string& name, milliseconds left);
std::unexpected<Error> timed_out_in_pause(const std::string& name);
/// Explains the pause to people, with the remaining time in whole seconds.
std::string describe_pause(milliseconds left);

}  // namespace holdfast::lock
