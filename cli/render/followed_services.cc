#include "cli/render/followed_services.h"

#include "cli/command.h"

namespace holdfast::cli {

namespace {

constexpr std::chrono::seconds kPollInterval{1};

std::string remark_on(const client::Resolution& resolution) {
  if (resolution.instances.empty()) return "no instance is available";
  switch (resolution.basis) {
    case client::Resolution::Basis::kHealthIgnored:
      return "no instance is healthy; failing open to the critical instances that have passed before";
    case client::Resolution::Basis::kLeasesLost:
      return "the leases of all instances expired; using the last known instances until one registers again";
    case client::Resolution::Basis::kHealth:
      break;
  }
  return "";
}

}  // namespace

bool FollowedServices::take_change() {
  bool changed = routable_changed_->exchange(false);
  for (const auto& [name, service] : routable_)
    changed = changed || (service.resolver && service.resolver->error());
  for (auto& [name, service] : listed_) {
    if (!service.watch) continue;
    const auto next = service.watch->next(milliseconds(0));
    if (next && !*next) continue;
    if (!next) service.watch.reset();  // read() starts another watch, or returns the error
    service.instances.reset();
    changed = true;
  }
  if (readable_ && BootClock::now() >= next_poll_) changed = poll_readable().value_or(true) || changed;
  if (!all_watch_) return changed;
  auto next = all_watch_->next(milliseconds(0));
  if (next && !*next) return changed;
  if (next) {
    apply(**std::move(next));
  } else {
    all_watch_.reset();
  }
  return true;
}

client::Result<void> FollowedServices::read(Answers& answers) {
  denied_.clear();
  for (const auto& [kind, name] : answers.queries) {
    if (kind != Query::Kind::kRoutableInstances && kind != Query::Kind::kListedInstances) continue;
    const bool is_listed = kind == Query::Kind::kListedInstances;
    auto instances = is_listed ? read_listed(name) : read_routable(name);
    ServiceAnswer& answer = answers.services[name];
    if (instances) {
      (is_listed ? answer.listed : answer.routable) = *std::move(instances);
    } else if (instances.error().code == client::Errc::kPermissionDenied) {
      denied_.emplace(name, instances.error());
    } else {
      return tl::unexpected(instances.error());
    }
  }
  if (answers.queries.contains({Query::Kind::kServiceNames})) {
    if (auto done = read_all_services(answers); !done) return done;
  }
  // After all leases have expired, the last known instances also stand in for the listed instances.
  for (auto& [name, answer] : answers.services) {
    if (answer.listed.empty()) answer.listed = answer.routable;
  }
  return {};
}

void FollowedServices::retain(const Queries& queries) {
  for (auto service = routable_.begin(); service != routable_.end();) {
    const std::string name = service->first;
    if (queries.contains({Query::Kind::kRoutableInstances, name})) {
      ++service;
      continue;
    }
    service = routable_.erase(service);  // first, because a resolver writes its file when it is destroyed
    cache_.remove(name);
    denied_.erase(name);
  }
  std::erase_if(listed_, [&](const auto& service) {
    return !queries.contains({Query::Kind::kListedInstances, service.first}) &&
           !(readable_ && readable_->contains(service.first));
  });
}

client::Result<void> FollowedServices::check_access() const {
  if (denied_.empty()) return {};
  return tl::unexpected(denied_.begin()->second);
}

client::Result<std::vector<client::Instance>> FollowedServices::read_routable(const std::string& name) {
  Routable& service = routable_[name];
  if (!service.resolver) {
    auto opened = client::Resolver::open(client_, name,
                                         {.cache_file = cache_.file_of(name),
                                          .on_change = [flag = routable_changed_] { *flag = true; },
                                          .open_from_cache = false});
    if (!opened) return tl::unexpected(opened.error());
    service.resolver = *std::move(opened);
  }
  if (const auto error = service.resolver->error()) {
    service.resolver.reset();
    return tl::unexpected(*error);
  }
  client::Resolution resolution = service.resolver->resolution();
  if (const std::string remark = remark_on(resolution); std::exchange(service.remark, remark) != remark)
    complain("service " + name + ": " + (remark.empty() ? "using its healthy instances" : remark));
  return std::move(resolution.instances);
}

/// The watch only signals changes, because its first result can be stale.
client::Result<std::vector<client::Instance>> FollowedServices::read_listed(const std::string& name) {
  Listed& service = listed_[name];
  if (!service.watch) {
    auto started = client_.watch_service(name);
    if (!started) return tl::unexpected(started.error());
    service.watch = *std::move(started);
  }
  if (service.instances) return *service.instances;
  auto instances = client_.resolve(name);
  if (!instances && instances.error().code == client::Errc::kServiceNotFound)
    instances = std::vector<client::Instance>();
  if (instances) service.instances = *instances;
  return instances;
}

client::Result<void> FollowedServices::read_all_services(Answers& answers) {
  if (!denied_.empty()) {
    // The user's permissions have changed since the services were listed.
    all_watch_.reset();
    readable_.reset();
  }
  if (!all_watch_ && !is_polling_) {
    auto started = watch_all_services();
    if (!started && started.error().code != client::Errc::kPermissionDenied) return started;
    is_polling_ = !started;
    if (is_polling_) complain("{{#services}} lists only the services that this user may read");
  }
  if (is_polling_) {
    if (auto done = read_readable_services(); !done) return done;
  }
  if (!names_) names_ = cache_.load_service_names();
  // A service that is not listed is dropped once its resolver confirms that no last known instances apply.
  for (const std::string& name : *names_) {
    const auto resolved = answers.services.find(name);
    if (resolved == answers.services.end() || !resolved->second.routable.empty())
      answers.service_names.insert(name);
  }
  for (const auto& [name, instances] : all_services_) {
    answers.service_names.insert(name);
    answers.services[name].listed = instances;
  }
  if (std::exchange(*names_, answers.service_names) != answers.service_names)
    cache_.save_service_names(answers.service_names);
  return {};
}

client::Result<void> FollowedServices::watch_all_services() {
  auto started = client_.watch_services();
  if (!started) return tl::unexpected(started.error());
  auto first = started->next(timeout_);
  if (!first) return tl::unexpected(first.error());
  if (!*first) {
    return tl::unexpected(
        client::Error{client::Errc::kUnavailable, "the list of services did not arrive in time"});
  }
  all_services_.clear();
  apply(**std::move(first));
  all_watch_ = *std::move(started);
  return {};
}

client::Result<void> FollowedServices::read_readable_services() {
  if (!readable_) {
    if (const auto polled = poll_readable(); !polled) return tl::unexpected(polled.error());
  }
  all_services_.clear();
  for (const std::string& name : *readable_) {
    auto instances = read_listed(name);
    if (!instances && instances.error().code != client::Errc::kPermissionDenied)
      return tl::unexpected(instances.error());
    if (instances && !instances->empty()) all_services_[name] = *std::move(instances);
  }
  return {};
}

client::Result<bool> FollowedServices::poll_readable() {
  const auto before = std::exchange(readable_, std::nullopt);
  const auto services = client_.services();
  if (!services) return tl::unexpected(services.error());
  readable_.emplace();
  for (const client::ServiceInfo& service : *services) readable_->insert(service.name);
  next_poll_ = BootClock::now() + kPollInterval;
  return readable_ != before;
}

void FollowedServices::apply(std::vector<client::ServiceInstances> changed) {
  for (client::ServiceInstances& service : changed) {
    if (service.instances.empty()) {
      all_services_.erase(service.service);
    } else {
      all_services_[service.service] = std::move(service.instances);
    }
  }
}

}  // namespace holdfast::cli
