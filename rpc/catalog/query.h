#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/config_table.h"
#include "registry/catalog/records.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

class ViewCache;

struct NodeView {
  catalog::Shared<catalog::Node> node;
  std::vector<catalog::Shared<catalog::Check>> checks = {};  ///< the node's own
};

struct InstanceView {
  catalog::Shared<NodeView> node;
  catalog::Shared<catalog::Service> service;
  std::vector<catalog::Shared<catalog::Check>> checks = {};
  bool is_in_catalog = false;  ///< otherwise it is an instance of Holdfast's own API, or a member
};

/// A view's text in one format. All responses that need the text take turns to extend it.
struct ViewEncoding {
  std::string text;
  std::size_t next_item = 0;
  bool is_complete = false;
};

/// The result of a QueryCatalog. Each kind of query fills only the lists that it names.
struct CatalogView {
  std::vector<config::KeyValue> keys;
  std::vector<std::string> key_names;
  bool omits_keys = false;  ///< the range contains keys that the user may not read
  std::vector<std::pair<std::string, std::vector<std::string>>> service_tags;
  std::vector<catalog::Shared<NodeView>> nodes;
  std::vector<InstanceView> instances;
  std::vector<std::pair<LeaseId, catalog::Shared<catalog::Session>>> sessions;
  /// For the protocol, by a name that it chooses. Owners: the view, and responses that are being sent.
  mutable std::map<std::string, std::shared_ptr<ViewEncoding>, std::less<>> encodings;
};

struct CatalogAnswer {
  catalog::Shared<CatalogView> view;
  Revision revision;
  Revision changed;                    ///< the index of this result; never zero
  std::optional<Duration> leaderless;  ///< for how long this member has had no leader
};

/// A read of Consul's API. It can be a blocking read. The member that receives it always serves it, and
/// equal queries share one view. Instances of the registry that are not in the catalog are included, each on
/// a node that is named after its address. So are unlisted instances, except in kServiceNames.
/// Errors: kLimitExceeded for a prefix with too much data.
struct QueryCatalog {
  static constexpr std::size_t kMaxKeys = 250'000;
  static constexpr std::size_t kMaxKeyBytes = 128 << 20;

  enum class Kind : std::uint8_t {
    kKey,           ///< keys: the key `name`
    kKeys,          ///< keys: those with the prefix `name`
    kKeyNames,      ///< key_names: the same, each cut after the first `separator` that follows the prefix
    kServiceNames,  ///< service_tags
    kService,       ///< instances: those of the service `name`, in any letter case
    kChecks,        ///< nodes and instances: all
    kNodes,         ///< nodes: all
    kNode,          ///< nodes and instances: the node `name`
    kAgent,         ///< the same, but only what the catalog contains
    kNothing,       ///< an empty result that never changes
    kSessions,      ///< sessions: `session`, or else those of the node `name`, or else all
  };

  Kind kind = Kind::kKey;
  std::string name = {};
  std::string separator = {};
  std::optional<LeaseId> session = {};
  bool serializable = false;
  /// Accepts check outputs that are up to a second old. A heartbeat changes them without changing the index.
  bool is_blocking = false;

  bool reads_keys() const { return kind <= Kind::kKeyNames; }
  config::KeyRange key_range() const {
    return kind == Kind::kKey ? config::KeyRange::one(name) : config::KeyRange::prefix(name);
  }
  /// The index that the result depends on, as a catalog::topic_key(). Requires: !reads_keys().
  std::string topic() const;

  using Declaration = Declare<"query_catalog", CatalogAnswer, Limits::kMessageSize, Filter::kInRead,
                              Has::kWaitsFor, Has::kSetsChanged, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kThisMember, serializable); }
  void add_uses(Uses& uses) const;
  node::Subject waits_for(SubjectStorage& storage) const;
  static constexpr bool kSetsChanged = true;
  std::size_t cost() const { return kind == Kind::kKey ? 1 : kCostOfPage; }
  Result<CatalogAnswer> read(node::Node& node, const Gate& gate, ViewCache& views, UserId user) const;
};

/// The name of the node that stands for an address: "10-0-0-7".
std::string node_name_of(std::string_view address);

}  // namespace holdfast::rpc
