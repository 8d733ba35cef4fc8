#include <algorithm>
#include <string>
#include <unordered_map>

#include "base/text.h"
#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {
namespace {

// As etcd: a write whose caller does not say how long it waits has 5 s and two election timeouts.
constexpr milliseconds kDefaultTimeout{6600};

std::string path_of(const Method& method) {
  return "/" + std::string(method.service) + "/" + std::string(method.name);
}

std::vector<const Method*> list_methods() {
  std::vector<const Method*> all;
  for (const Methods service :
       {key_methods(), watch_methods(), lease_methods(), cluster_methods(), maintenance_methods(),
        auth_methods(), lock_methods(), election_methods(), health_methods()}) {
    for (const Method& method : service) all.push_back(&method);
  }
  return all;
}

struct PathHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
};

}  // namespace

CallOptions Invocation::options() const {
  CallOptions options;
  options.timeout = std::min<Duration>(timeout.value_or(kDefaultTimeout), limits::kMaxCallTimeout);
  options.caller = caller;
  options.protocol = Protocol::kEtcd;
  options.trace = trace;
  return options;
}

const std::vector<const Method*>& all_methods() {
  static const std::vector<const Method*> all = list_methods();
  return all;
}

const Method* find_method(std::string_view path) {
  using Table = std::unordered_map<std::string, const Method*, PathHash, std::equal_to<>>;
  static const Table by_path = [] {
    Table table;
    for (const Method* method : all_methods()) table.emplace(path_of(*method), method);
    return table;
  }();
  const auto found = by_path.find(path);
  return found == by_path.end() ? nullptr : found->second;
}

Status unknown_method(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  const bool is_path = path.starts_with('/') && slash > 0 && slash != std::string_view::npos;
  if (!is_path) return {Code::kUnimplemented, "malformed method name: \"" + abbreviated(path) + "\""};
  const std::string service(path.substr(1, slash - 1));
  const bool is_known = std::any_of(all_methods().begin(), all_methods().end(),
                                    [&](const Method* method) { return method->service == service; });
  if (!is_known) return {Code::kUnimplemented, "unknown service " + abbreviated(service)};
  return {Code::kUnimplemented,
          "unknown method " + abbreviated(path.substr(slash + 1)) + " for service " + service};
}

}  // namespace holdfast::rpc::etcd
