#include "server/start/identity.h"
#include "server/start/join.h"
#include "tests/catch.h"

namespace holdfast::server {

namespace {

Options member_of_three(const std::string& name, const std::string& token, const std::string& cluster) {
  Options options;
  options.name = name;
  options.cluster_token = token;
  options.cluster = *parse_cluster(cluster);
  return options;
}

}  // namespace

TEST_CASE("members that read the same list work out the same ids, in whatever order they read it") {
  const auto first = found_identity(member_of_three("n1", "T", "n1=h:1,n2=h:2,n3=h:3"));
  const auto second = found_identity(member_of_three("n2", "T", "n3=h:3,n2=h:2,n1=h:1"));
  REQUIRE(first);
  REQUIRE(second);
  CHECK(first->cluster == second->cluster);
  CHECK(first->member != second->member);
  CHECK(first->membership.voters.size() == 3);
  for (const raft::Member& member : first->membership.voters) {
    if (member.name == "n2") CHECK(member.id == second->member);
  }
}

// Followers reject a membership with more voters as malformed, so the cluster could not commit a write.
TEST_CASE("a cluster cannot be bootstrapped with more than seven members") {
  const std::string seven = "n1=h:1,n2=h:2,n3=h:3,n4=h:4,n5=h:5,n6=h:6,n7=h:7";
  CHECK(found_identity(member_of_three("n1", "T", seven)));
  const auto eight = found_identity(member_of_three("n1", "T", seven + ",n8=h:8"));
  REQUIRE_FALSE(eight);
  CHECK_THAT(eight.error().message, Catch::Contains("at most 7 voters"));
}

TEST_CASE("another token, name or address is another cluster") {
  const auto cluster = [](const std::string& token, const std::string& members) {
    return found_identity(member_of_three("n1", token, members))->cluster;
  };
  const ClusterId base = cluster("T", "n1=h:1,n2=h:2");
  CHECK(cluster("U", "n1=h:1,n2=h:2") != base);
  CHECK(cluster("T", "n1=h:1,n3=h:2") != base);
  CHECK(cluster("T", "n1=h:1,n2=h:3") != base);
  CHECK(cluster("T", "n1=h:1") != base);
}

TEST_CASE("the ids of a known cluster never change, or its directories would be strangers to each other") {
  const auto identity = found_identity(member_of_three("n1", "T", "n1=127.0.0.1:1,n2=127.0.0.1:2"));
  REQUIRE(identity);
  CHECK(identity->cluster.value() == 0xf0810784320c2b78);
  CHECK(identity->member.value() == 0xdea84b42c54d78d9);
}

TEST_CASE(
    "a cluster that is founded with a backup has an id of its own, which every check of the token knows") {
  const Options options = member_of_three("n1", "T", "n1=h:1,n2=h:2");
  const auto plain = found_identity(options);
  const auto restored = found_identity(options, "digest of a file");
  const auto other = found_identity(options, "digest of another file");
  REQUIRE(restored);
  CHECK(restored->cluster != plain->cluster);
  CHECK(restored->cluster != other->cluster);
  CHECK(restored->membership.voters.size() == 2);
  CHECK(is_founder(*restored));
  CHECK(backup_of(*restored) == "digest of a file");
  CHECK(backup_of(*plain).empty());
  CHECK_FALSE(is_other_token("T", restored->cluster, founders_of(*restored)));
  CHECK(is_other_token("U", restored->cluster, founders_of(*restored)));
  CHECK(check_identity(*restored, options));

  ClusterView view{restored->cluster, {}, founders_of(*restored)};
  view.membership.voters = {{MemberId(1), "n1", "h:1", "its data"}, {MemberId(9), "n9", "h:9", ""}};
  Options joining;
  joining.name = "n9";
  joining.cluster_token = "T";
  joining.peer_advertise = Endpoint{"h", 9};
  const auto joined = joining_identity(joining, view);
  REQUIRE(joined);
  CHECK_FALSE(is_founder(*joined));
  CHECK(backup_of(*joined) == "digest of a file");
  CHECK(check_identity(*joined, joining));
  joining.cluster_token = "U";
  CHECK_FALSE(joining_identity(joining, view));
  CHECK_FALSE(check_identity(*joined, joining));
}

TEST_CASE("a cluster that does not name this member is refused") {
  const auto stranger = found_identity(member_of_three("n9", "T", "n1=h:1,n2=h:2"));
  REQUIRE_FALSE(stranger);
  CHECK_THAT(stranger.error().message, Catch::Contains("n9") && Catch::Contains("--cluster"));
  Options options = member_of_three("n1", "T", "n1=h:1,n2=h:2");
  options.peer_advertise = Endpoint{"h", 9};
  const auto moved = found_identity(options);
  REQUIRE_FALSE(moved);
  CHECK_THAT(moved.error().message, Catch::Contains("--peer-advertise"));
}

TEST_CASE("a node that others may join later is founded at an address that they can reach") {
  Options options;
  for (const char* every : {"0.0.0.0", "0", "::0"}) {
    options.peer_listen = Endpoint{every, 2380};
    const auto nowhere = found_identity(options);
    REQUIRE_FALSE(nowhere);
    CHECK_THAT(nowhere.error().message, Catch::Contains("--peer-advertise"));
  }
  options.peer_advertise = Endpoint{"h", 2380};
  CHECK(found_identity(options));
  const auto listed = found_identity(member_of_three("n1", "T", "n1=h:1,n2=0:2"));
  REQUIRE_FALSE(listed);
  CHECK_THAT(listed.error().message, Catch::Contains("n2") && Catch::Contains("0:2"));
}

TEST_CASE("a data directory keeps its name and its token") {
  Options options = member_of_three("n1", "T", "n1=h:1,n2=h:2");
  const auto identity = found_identity(options);
  REQUIRE(identity);
  CHECK(check_identity(*identity, options));
  // Another list is where members are looked for that have moved, and what is not given is not compared.
  CHECK(check_identity(*identity, member_of_three("n1", "T", "n1=other:7")));
  CHECK(check_identity(*identity, Options{}));
  options.name = "n2";
  CHECK_THAT(check_identity(*identity, options).error().message, Catch::Contains("--name"));
  options.name = "n1";
  options.cluster_token = "U";
  CHECK_THAT(check_identity(*identity, options).error().message, Catch::Contains("--cluster-token"));
}

namespace {

/// The cluster of n1 and n2, founded with token T, which awaits n3.
ClusterView awaiting_third() {
  const auto founder = found_identity(member_of_three("n1", "T", "n1=h:1,n2=h:2"));
  REQUIRE(founder);
  ClusterView view{founder->cluster, founder->membership, founders_of(*founder)};
  view.membership.voters[0].data_id = "seen";
  view.membership.learners.push_back({MemberId(33), "n3", "h:3"});
  return view;
}

Options third(std::optional<std::string> token) {
  Options options;
  options.name = "n3";
  options.peer_listen = Endpoint{"h", 3};
  options.cluster_token = std::move(token);
  return options;
}

}  // namespace

TEST_CASE("who joins with another token than the cluster's is refused, before anything else is compared") {
  ClusterView cluster = awaiting_third();
  CHECK(joining_identity(third("T"), cluster));
  CHECK(joining_identity(third(std::nullopt), cluster));
  for (const char* name : {"n3", "nobody"}) {
    Options other = third("U");
    other.name = name;
    const auto refused = joining_identity(other, cluster);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::kInvalidArgument);
    CHECK_THAT(refused.error().message, Catch::Contains("--cluster-token") && Catch::Contains("--join"));
  }
  // One that joined under a version that did not ask cannot tell.
  cluster.founders.clear();
  CHECK(joining_identity(third("U"), cluster));
}

TEST_CASE("a joining member with a wildcard address uses the address that the cluster has recorded") {
  Options options = third("T");
  options.peer_listen = Endpoint{"0", 3};
  CHECK(joining_identity(options, awaiting_third()));
  options.name = "n9";
  const auto unknown = joining_identity(options, awaiting_third());
  REQUIRE_FALSE(unknown);
  CHECK_THAT(unknown.error().message, Catch::Contains("holdfast member add n9 HOST:3"));
}

TEST_CASE("who joined keeps who founded the cluster, for its own next start and for whoever joins after it") {
  const ClusterView cluster = awaiting_third();
  const auto joined = joining_identity(third("T"), cluster);
  REQUIRE(joined);
  CHECK(founders_of(*joined) == cluster.founders);
  CHECK(check_identity(*joined, third("T")));
  CHECK_THAT(check_identity(*joined, third("U")).error().message, Catch::Contains("--cluster-token"));
}

namespace {

const Endpoint kBound{"10.0.0.1", 2380};
const Endpoint kEveryAddress{"0.0.0.0", 2380};

/// Of n1, founded as h:1.
std::string shown(const Options& options, const Endpoint& bound,
                  const std::optional<storage::MemberAddresses>& last = std::nullopt) {
  const auto founder = found_identity(member_of_three("n1", "T", "n1=h:1,n2=h:2"));
  REQUIRE(founder);
  return peer_address(options, *founder, last, bound);
}

}  // namespace

TEST_CASE("a member shows the address that its options say") {
  Options options = member_of_three("n1", "T", "n1=moved:1,n2=h:2");
  const storage::MemberAddresses last{kBound.to_string(), "last:1"};
  CHECK(shown(options, kBound, last) == "moved:1");
  options.peer_advertise = Endpoint{"said", 1};
  CHECK(shown(options, kBound, last) == "said:1");
  CHECK(shown(member_of_three("n1", "T", "n1=0.0.0.0:1,n2=h:2"), kBound, last) == "last:1");
}

TEST_CASE(
    "a member whose options do not say where it is shows what it showed last, unless it listens elsewhere") {
  const Options options;
  CHECK(shown(options, kBound) == "h:1");
  CHECK(shown(options, kBound, {{kBound.to_string(), "last:1"}}) == "last:1");
  CHECK(shown(options, kBound, {{"10.0.0.9:2380", "last:1"}}) == kBound.to_string());
  // A wildcard is no address that anybody could be sent to.
  CHECK(shown(options, kEveryAddress, {{kEveryAddress.to_string(), "last:1"}}) == "last:1");
  CHECK(shown(options, kEveryAddress, {{kBound.to_string(), "last:1"}}) == "last:1");
}

TEST_CASE("a member that took a founder's name is not looked for where that one was") {
  ClusterView cluster = awaiting_third();
  cluster.founders.push_back({{}, "n3", "h:9"});
  auto joined = joining_identity(third(std::nullopt), cluster);
  REQUIRE(joined);
  const auto shows = [&](const std::string& list) {
    return peer_address(member_of_three("n3", "T", list), *joined, std::nullopt, Endpoint{"h", 3});
  };
  CHECK(shows("n1=h:1,n2=h:2,n3=h:9") == "h:3");
  CHECK(shows("n1=h:1,n2=h:2,n3=moved:3") == "moved:3");
  joined->founders.clear();  // it joined under a version that did not ask
  CHECK(shows("n1=h:1,n2=h:2,n3=h:9") == "h:3");
}

}  // namespace holdfast::server
