#include "state/operations/register_instance.h"

#include "base/seeded_bug.h"

namespace holdfast::state {

namespace {

using namespace limits;

Result<void> check_tags(const registry::Instance& instance) {
  auto valid = check_count("the instance", instance.tags.size(), "tags", kMaxTags);
  for (const std::string& tag : instance.tags) {
    if (valid) valid = check_name("a tag", tag);
  }
  return valid;
}

Result<void> check_metadata(const registry::Instance& instance) {
  auto valid = check_count("the instance", instance.metadata.size(), "metadata pairs", kMaxMetadataPairs);
  for (const auto& [key, value] : instance.metadata) {
    if (!valid) return valid;
    if (key.empty()) return fail(Errc::kInvalidArgument, "a metadata key is empty");
    valid = all_of(check_text("a metadata key", key, kMaxMetadataBytes),
                   check_text("a metadata value", value, kMaxMetadataBytes));
  }
  return valid;
}

}  // namespace

Result<void> OperationTraits<RegisterInstance>::validate(const RegisterInstance& wish) {
  const registry::Instance& instance = wish.instance;
  if (instance.health > registry::Health::kCritical) {
    return fail(Errc::kInvalidArgument, "the instance's health is unknown");
  }
  return all_of(check_name("the service's name", wish.service), check_name("the instance's id", instance.id),
                check_address(instance.address), check_tags(instance), check_metadata(instance),
                check_lease("an instance", instance.lease));
}

Result<void> OperationTraits<RegisterInstance>::check_return(const RegisterInstance& wish,
                                                             const Tables& tables) {
  if (!wish.registered_at) return {};
  const registry::InstanceKey key(wish.service, wish.instance.id);
  const std::string name = "instance \"" + key.second + "\" of service \"" + key.first + "\" ";
  if (tables.registry.marks().is_deregistered_after(key, wish.registered_at, tables.time) &&
      !HOLDFAST_SEEDED_BUG(deregistered_instance_comes_back)) {
    return fail(Errc::kInstanceNotFound, name + "was deregistered");
  }
  const registry::Instance* const present = tables.registry.find(key.first, key.second);
  if (present && present->lease != wish.instance.lease && tables.leases.is_live(present->lease)) {
    return fail(Errc::kNotHolder, name + "is registered by another process");
  }
  return {};
}

}  // namespace holdfast::state
