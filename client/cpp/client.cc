#include "holdfast/client.h"

#include <utility>

#include "client/cpp/calls/backup_transfer.h"
#include "client/cpp/calls/cluster_requests.h"
#include "client/cpp/calls/config_requests.h"
#include "client/cpp/calls/membership_requests.h"
#include "client/cpp/calls/registry_requests.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/calls/transaction_requests.h"
#include "client/cpp/client_impl.h"

namespace holdfast::client {

namespace {

holdfast::LeaseId inner(LeaseId lease) { return holdfast::LeaseId(lease.value); }

}  // namespace

Client::Client(Options options) : impl_(std::make_unique<Impl>(std::move(options))) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<std::uint64_t> Client::put(std::string_view key, std::string_view value, PutOptions options) {
  return impl_->runtime->run<std::uint64_t>(
      [key = std::string(key), value = std::string(value), options](sdk::Engine& engine) mutable {
        return sdk::put(engine, std::move(key), std::move(value), options);
      },
      holdfast::Errc::kUnknown);
}

Result<GetResult> Client::get(std::string_view key, GetOptions options) {
  return impl_->runtime->run<GetResult>([key = std::string(key), options](sdk::Engine& engine) mutable {
    return sdk::get(engine, std::move(key), options);
  });
}

Result<void> Client::scan(std::string_view prefix, const TakePage& take, GetOptions options,
                          std::string_view from) {
  // Owners: this call, and the I/O thread while it reads a page.
  const auto cursor = std::make_shared<sdk::RangeCursor>(prefix, options, from);
  while (true) {
    auto page = impl_->runtime->run<GetResult>([cursor](sdk::Engine& engine) {
      return cursor->next(engine, engine.call_deadline()).attach(kj::cp(cursor));
    });
    if (!page) {
      return tl::unexpected(std::move(page.error()));
    }
    if (!take(std::move(*page)) || cursor->is_at_end()) {
      return {};
    }
  }
}

Result<DeleteResult> Client::remove(std::string_view key, DeleteOptions options) {
  return impl_->runtime->run<DeleteResult>(
      [key = std::string(key), options](sdk::Engine& engine) mutable {
        return sdk::remove(engine, std::move(key), options);
      },
      holdfast::Errc::kUnknown);
}

Result<std::uint64_t> Client::compact(std::uint64_t revision) {
  return impl_->runtime->run<std::uint64_t>(
      [revision](sdk::Engine& engine) { return sdk::compact(engine, revision); }, holdfast::Errc::kUnknown);
}

Result<DryRunResult> Client::dry_run(const Transaction& transaction, const DryRunResult::Growth& earlier) {
  return impl_->runtime->run<DryRunResult>(
      [transaction, earlier](sdk::Engine& engine) { return sdk::dry_run(engine, transaction, earlier); });
}

Result<TransactionResult> Client::transact(const Transaction& transaction) {
  return impl_->runtime->run<TransactionResult>(
      [transaction](sdk::Engine& engine) mutable { return sdk::transact(engine, std::move(transaction)); },
      holdfast::Errc::kUnknown);
}

Result<std::vector<WatchEvent>> Client::history(std::string_view key, HistoryOptions options) {
  return impl_->runtime->run<std::vector<WatchEvent>>(
      [key = std::string(key), options = std::move(options)](sdk::Engine& engine) mutable {
        return sdk::history(engine, std::move(key), std::move(options));
      });
}

Result<std::uint64_t> Client::revision_at(std::chrono::system_clock::time_point time) {
  const auto since_epoch = std::chrono::floor<milliseconds>(time.time_since_epoch());
  return impl_->runtime->run<std::uint64_t>(
      [since_epoch](sdk::Engine& engine) { return sdk::revision_at(engine, since_epoch); });
}

Result<LeaseInfo> Client::grant_lease(milliseconds ttl, LeaseId wanted) {
  return impl_->runtime->run<LeaseInfo>(
      [ttl, wanted](sdk::Engine& engine) {
        return sdk::grant_lease(engine.caller(), "grant a lease", ttl, engine.call_deadline(),
                                session::Repeat::kNever, inner(wanted))
            .then([](holdfast::Result<sdk::Granted> granted) -> holdfast::Result<LeaseInfo> {
              if (!granted) {
                return fail(std::move(granted.error()));
              }
              return LeaseInfo{{granted->lease.value()}, granted->ttl, granted->ttl, {}};
            });
      },
      holdfast::Errc::kUnknown);
}

Result<std::vector<milliseconds>> Client::keep_alive(const std::vector<LeaseId>& leases) {
  return impl_->runtime->run<std::vector<milliseconds>>(
      [leases](sdk::Engine& engine) { return sdk::keep_alive(engine, leases); });
}

Result<void> Client::revoke_lease(LeaseId lease) {
  return impl_->runtime->run<void>(
      [lease](sdk::Engine& engine) {
        return sdk::revoke_lease(engine.caller(), inner(lease), engine.call_deadline());
      },
      holdfast::Errc::kUnknown);
}

Result<LeaseInfo> Client::show_lease(LeaseId lease) {
  return impl_->runtime->run<LeaseInfo>(
      [lease](sdk::Engine& engine) { return sdk::show_lease(engine, inner(lease)); });
}

Result<std::vector<LeaseInfo>> Client::list_leases() {
  return impl_->runtime->run<std::vector<LeaseInfo>>(
      [](sdk::Engine& engine) { return sdk::list_leases(engine); });
}

Result<void> Client::deregister(std::string_view service, std::string_view id) {
  return impl_->runtime->run<void>(
      [service = std::string(service), id = std::string(id)](sdk::Engine& engine) mutable {
        return sdk::deregister(engine, std::move(service), std::move(id), holdfast::LeaseId(),
                               engine.call_deadline());
      },
      holdfast::Errc::kUnknown);
}

Result<std::vector<ServiceInfo>> Client::services() {
  return impl_->runtime->run<std::vector<ServiceInfo>>(
      [](sdk::Engine& engine) { return sdk::services(engine); });
}

Result<std::vector<Instance>> Client::resolve(std::string_view service, ResolveOptions options) {
  return impl_->runtime->run<std::vector<Instance>>(
      [service = std::string(service), options = std::move(options)](sdk::Engine& engine) mutable {
        return sdk::resolve(engine, std::move(service), std::move(options));
      });
}

Result<ClusterStatus> Client::status() {
  return impl_->runtime->run<ClusterStatus>([](sdk::Engine& engine) { return sdk::status(engine); });
}

Result<std::vector<EndpointHealth>> Client::health(HealthOptions options) {
  return impl_->runtime->run<std::vector<EndpointHealth>>(
      [options](sdk::Engine& engine) { return sdk::health(engine, options); });
}

Result<Membership> Client::members() {
  return impl_->runtime->run<Membership>([](sdk::Engine& engine) { return sdk::members(engine); });
}

Result<MemberChange> Client::add_member(std::string_view name, std::string_view peer_address,
                                        AddMemberOptions options) {
  return impl_->runtime->run<MemberChange>(
      [name = std::string(name), peer = std::string(peer_address), options](sdk::Engine& engine) {
        return sdk::add_member(engine, name, peer, options);
      },
      holdfast::Errc::kUnknown);
}

Result<void> Client::resize(std::uint32_t size) {
  const auto changed = impl_->runtime->run<MemberChange>(
      [size](sdk::Engine& engine) { return sdk::resize(engine, size); }, holdfast::Errc::kUnknown);
  return changed.map([](const MemberChange&) {});
}

Result<MemberChange> Client::promote_member(std::string_view name) {
  return impl_->runtime->run<MemberChange>(
      [name = std::string(name)](sdk::Engine& engine) { return sdk::promote_member(engine, name); },
      holdfast::Errc::kUnknown);
}

Result<MemberChange> Client::remove_member(std::string_view name) {
  return impl_->runtime->run<MemberChange>(
      [name = std::string(name)](sdk::Engine& engine) { return sdk::remove_member(engine, name); },
      holdfast::Errc::kUnknown);
}

Result<MemberChange> Client::replace_member(std::string_view name, std::string_view new_name,
                                            std::string_view new_peer_address) {
  return impl_->runtime->run<MemberChange>(
      [name = std::string(name), replacement = std::string(new_name), peer = std::string(new_peer_address)](
          sdk::Engine& engine) { return sdk::replace_member(engine, name, replacement, peer); },
      holdfast::Errc::kUnknown);
}

Result<LeadershipTransfer> Client::transfer_leadership(std::string_view name) {
  return impl_->runtime->run<LeadershipTransfer>(
      [name = std::string(name)](sdk::Engine& engine) { return sdk::transfer_leadership(engine, name); },
      holdfast::Errc::kUnknown);
}

Result<BackupInfo> Client::backup(const TakeBackup& take, BackupOptions options) {
  return sdk::back_up(*impl_->runtime, take, options);
}

Result<std::string> Client::who_am_i() {
  return impl_->runtime->run<std::string>([](sdk::Engine& engine) { return sdk::who_am_i(engine); });
}

}  // namespace holdfast::client
