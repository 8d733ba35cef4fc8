#include "server/start/set_aside.h"

#include <string>
#include <system_error>
#include <utility>

#include "node/membership/admission.h"
#include "server/start/identity.h"

namespace holdfast::server {

namespace {

namespace fs = std::filesystem;
using SetAside = std::optional<fs::path>;

// A cluster that is there answers at once, and one that elects within seconds.
constexpr milliseconds kAskFormerClusterFor{3000};

/// What a directory says of itself; nothing if it is damaged or was never a member's.
std::optional<storage::Identity> identity_in(storage::DataDirectory& directory) {
  storage::LogStoreOptions options;
  options.location = directory.log();
  auto log = storage::SqliteLogStore::open(std::move(options));
  return log ? (*log)->identity() : std::nullopt;
}

fs::path free_name(const fs::path& directory) {
  fs::path name = directory;
  name += ".set-aside";
  for (int number = 2; fs::exists(name); ++number) {
    name = directory;
    name += ".set-aside-" + std::to_string(number);
  }
  return name;
}

}  // namespace

Result<SetAside> set_old_data_aside(const Options& options, const AskCluster& ask, LogSink& logging) {
  const fs::path log = options.data_dir / storage::kLogFile;
  std::error_code error;
  if (!fs::exists(log, error)) return SetAside();
  auto directory = storage::DataDirectory::open(options.data_dir, &logging);
  if (!directory) return fail(directory.error());
  // An earlier start was interrupted while it set the data aside; opening the directory has finished that.
  if (!fs::exists(log, error)) return SetAside();
  const auto known = identity_in(**directory);
  Options named = options;
  if (!named.name && known) named.name = known->name;

  auto cluster = ask(kAskFormerClusterFor);
  // Nobody may be there because all wait for each other, after a power cut: then this member goes on with
  // what it has. If it was removed meanwhile a majority will refuse it, and at its next start there is
  // somebody to ask.
  if (!cluster && known && cluster.error().code == Errc::kUnavailable) return SetAside();
  if (!cluster) return fail(cluster.error());
  const raft::Member* self = node::find_named(cluster->membership, named.name.value_or(kDefaultName));
  if (self && known && !self->data_id.empty() && self->data_id == known->data_id) return SetAside();
  if (auto awaited = joining_identity(named, *cluster); !awaited) return fail(awaited.error());

  const fs::path from = (*directory)->path();
  // A link would be renamed without the disk that it leads to, and the new data would not be on that disk.
  if (!fs::is_symlink(from, error)) {
    const fs::path to = free_name(from);
    fs::rename(from, to, error);
    if (!error) return SetAside(to);
  }
  auto inside = (*directory)->set_databases_aside();
  if (!inside) return fail(inside.error());
  return SetAside(*std::move(inside));
}

}  // namespace holdfast::server
