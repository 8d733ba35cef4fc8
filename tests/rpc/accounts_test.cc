#include "rpc/accounts/accounts.h"

#include <memory>
#include <string>

#include "rpc/forwarded_for.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// Which client a member charges for a request, on simulated time.
namespace holdfast::rpc {
namespace {

struct AccountedGates : Gates {
  /// An empty `user` selects the client without a user. Returns: null if the member has no such record.
  static const ClientRecord* find(GatedMember& at, const std::string& user, const std::string& address) {
    const Accounts::Clients& clients = at.context.accounts.clients();
    const auto found = clients.find({at.node.machine().auth().id_of(user), address});
    return found == clients.end() ? nullptr : found->second.get();
  }
  static const ClientRecord& client(GatedMember& at, const std::string& user, const std::string& address) {
    const ClientRecord* const record = find(at, user, address);
    REQUIRE(record != nullptr);
    return *record;
  }
  void succeed(GatedMember& at, const std::shared_ptr<const Caller>& caller, const Request& request) {
    REQUIRE(begin(at, caller, request)->verdict() == "ok");
  }
  void next_window(GatedMember& at) {
    pass(Accounts::kWindow);
    at.context.accounts.advance(at.loop.now());
  }
};

}  // namespace

TEST_CASE_METHOD(AccountedGates,
                 "a user has one account at all addresses, and an anonymous address has its own") {
  const std::string token = log_in();
  for (const char* address : {"h1:1", "h1:2", "h2:1"}) {
    succeed(leader(), connect(leader(), address, token), kGet);
    succeed(leader(), connect(leader(), address), ListMembers{});
  }
  const ClientRecord& ana = client(leader(), "ana", "h1");
  CHECK(ana.total.requests == 2);
  CHECK(ana.held.connections == 2);
  CHECK(ana.account == client(leader(), "ana", "h2").account);
  CHECK(ana.account->held.connections == 3);
  CHECK(leader().context.accounts.name_of_account(*ana.account) == "ana");
  const ClientRecord& anonymous = client(leader(), "", "h1");
  CHECK(anonymous.account->held.connections == 2);
  CHECK(anonymous.account != client(leader(), "", "h2").account);
  CHECK(leader().context.accounts.name_of_account(*anonymous.account) == "h1");
}

TEST_CASE_METHOD(AccountedGates,
                 "two users on one connection are each charged for their own requests and bytes") {
  const auto proxy = connect(leader(), "proxy:1");
  ConnectionRecord& link = *proxy->link;
  const auto exchange = [&](const std::string& token, std::uint64_t bytes) {
    link.received += bytes;
    succeed(leader(), leader().context.gate.with_token(proxy, token), kGet);
    link.sent += 10 * bytes;
  };
  exchange(log_in("ana"), 1);
  link.settle();
  exchange(log_in("root"), 2);
  const ClientRecord& ana = client(leader(), "ana", "proxy");
  const ClientRecord& root = client(leader(), "root", "proxy");
  CHECK(ana.account->held.connections == 0);
  CHECK(root.account->held.connections == 1);

  succeed(leader(), proxy, ListMembers{});  // a request without a user leaves the connection to root
  CHECK(link.client() == &root);
  link.close();
  CHECK(ana.total == Activity{.requests = 1, .received = 1, .sent = 10});
  CHECK(root.total == Activity{.requests = 1, .received = 2, .sent = 20});
  CHECK(root.account->held.connections == 0);
}

TEST_CASE_METHOD(AccountedGates, "a client behind a trusted proxy is charged under its own address") {
  const IpNetwork trusted = IpNetwork::parse("10.0.0.0/24").value();
  const auto proxied = caller_behind_proxy(connect(leader(), "10.0.0.1:1"), "192.0.2.7", {&trusted, 1});
  succeed(leader(), proxied, ListMembers{});
  CHECK(client(leader(), "", "192.0.2.7").total.requests == 1);
  CHECK(client(leader(), "", "10.0.0.1").total.requests == 0);
}

TEST_CASE_METHOD(AccountedGates, "a login counts for its user only if the password is correct") {
  const auto connection = connect(leader(), "h1:1");
  REQUIRE(begin(leader(), connection, LogIn{"ana", "guess"})->verdict() == "wrong_password");
  CHECK(client(leader(), "ana", "h1").total == Activity{.failed_logins = 1});
  CHECK(client(leader(), "", "h1").total == Activity{.requests = 1});
  CHECK(connection->link->client() == find(leader(), "", "h1"));
  succeed(leader(), connection, LogIn{"ana", "pw"});
  CHECK(client(leader(), "ana", "h1").total.requests == 1);
  CHECK(connection->link->client() == find(leader(), "ana", "h1"));
}

TEST_CASE_METHOD(AccountedGates,
                 "a follower counts a forwarded request, and the leader counts the lease until it ends") {
  const std::string token = log_in();
  const auto grant = begin(follower(), connect(follower(), "h1:1", token), state::GrantLease{seconds(3)});
  REQUIRE(grant->verdict() == "ok");
  const ClientRecord& at_leader = client(leader(), "ana", "h1");
  CHECK(at_leader.total.requests == 0);
  CHECK(at_leader.held.connections == 0);
  CHECK(at_leader.account->held.leases.total() == 1);
  const std::shared_ptr<const Account> account = at_leader.account;
  next_window(leader());
  CHECK(account->held.leases.total() == 0);
  std::uint64_t requests = 0;
  for (const auto& [key, record] : follower().context.accounts.clients()) requests += record->total.requests;
  CHECK(requests == 1);
}

TEST_CASE_METHOD(AccountedGates,
                 "a connection has dependents while it has a watch or a lease that it renewed") {
  const std::string token = log_in();
  const auto connection = connect(leader(), "h1:1", token);
  const auto has_dependents = [&] { return connection->link->dependents.exist(leader().loop.now()); };
  const LeaseId lease = answer_to<state::LeaseGranted>(leader(), token, state::GrantLease{seconds(10)}).lease;
  auto watch = begin(leader(), connection, WatchKeys{{kGet.range, {}}});
  CHECK(has_dependents());
  watch.reset();
  CHECK_FALSE(has_dependents());
  succeed(leader(), connection, KeepAlive{{lease}});
  pass(seconds(9));
  CHECK(has_dependents());
  pass(seconds(2));
  succeed(leader(), connection, KeepAlive{{LeaseId(99)}});
  CHECK_FALSE(has_dependents());
}

TEST_CASE_METHOD(AccountedGates,
                 "rates cover two windows, and an idle client is forgotten when it has disconnected") {
  const std::string token = log_in();
  auto connection = connect(leader(), "h1:1", token);
  succeed(leader(), connection, kGet);
  next_window(leader());
  succeed(leader(), connection, kGet);
  const ClientRecord& ana = client(leader(), "ana", "h1");
  leader().context.accounts.advance(leader().loop.now());  // the window has not ended yet
  CHECK(ana.recent().requests == 2);
  next_window(leader());
  CHECK(ana.recent().requests == 1);
  next_window(leader());
  CHECK(client(leader(), "ana", "h1").recent().requests == 0);

  connection->link->close();
  connection.reset();
  next_window(leader());
  CHECK(find(leader(), "ana", "h1") == nullptr);
  const auto& accounts = leader().context.accounts.accounts();
  REQUIRE(accounts.size() == 1);
  CHECK(accounts.begin()->second->retired.requests == 3);  // with the login
  change({{kRemoveUser, "ana"}});
  next_window(leader());
  CHECK(accounts.empty());
}

TEST_CASE_METHOD(AccountedGates,
                 "further addresses share one record when the number of clients is at its bound") {
  Accounts& accounts = leader().context.accounts;
  const auto client_at = [&accounts](UserId user, std::size_t host) {
    return accounts.client_of(user, {"h" + std::to_string(host) + ":1"});
  };
  for (std::size_t host = 0; host < Accounts::kMaxClients + 100; ++host) client_at({}, host);
  CHECK(accounts.clients().size() == Accounts::kMaxClients + 1);
  CHECK(client_at({}, Accounts::kMaxClients - 1)->address == "h19999");
  CHECK(client_at({}, Accounts::kMaxClients)->address == Accounts::kOtherAddresses);
  const UserId ana = leader().node.machine().auth().id_of("ana");
  CHECK(client_at(ana, 1)->address == Accounts::kOtherAddresses);
  CHECK(client_at(ana, 1)->account->user == ana);
  next_window(leader());
  CHECK(client_at(ana, 1)->address == "h1");
}

TEST_CASE_METHOD(AccountedGates, "the line of a slow request names its user and its address") {
  const auto connection = connect(leader(), "h1:1", log_in());
  GateLog log;
  leader().context.slow_calls.log_to(log, Duration(-1));
  succeed(leader(), connection, kGet);
  leader().context.slow_calls.log_to(leader().told, Duration(0));
  REQUIRE_FALSE(log.lines.empty());
  CHECK_THAT(log.lines.back(), Catch::StartsWith("slow get_range a/k") && Catch::EndsWith(" ana h1:1"));
}

}  // namespace holdfast::rpc
