#include "rpc/auth/password_queue.h"

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/fake_secrets.h"
#include "tests/rpc/manual_loop.h"

namespace holdfast::rpc {
namespace {

using Source = PasswordQueue::Source;
using std::chrono::minutes;
using std::chrono::seconds;

/// Every user's password is "pw". A hash takes one step of 10 ms.
struct Passwords {
  static constexpr milliseconds kStep{10};

  struct Login {
    Instant began;
    Instant hangs_up;
    std::string result = "waiting";
    Duration took{};
  };

  Passwords() { queue.open(secrets); }

  Login& submit(const Source& source, const std::string& password, Duration patience = seconds(5)) {
    Login& login = logins.emplace_back(Login{loop.now(), loop.now() + patience});
    auto is_wanted = [this, &login] { return loop.now() <= login.hangs_up; };
    auto done = [this, &login, is_wanted, user = source.user](const Result<bool>& is_correct) {
      if (!is_wanted()) return;
      login.result = !is_correct ? name_of(is_correct.error().code) : *is_correct ? "correct" : "wrong";
      login.took = loop.now() - login.began;
      answered.push_back(user);
    };
    queue.verify({{source, password, loop.now() + timeout, is_wanted}, stored_hash, always_hash, done});
    return login;
  }
  void pass(Duration time) {
    for (const Instant end = loop.now() + time; loop.now() < end;) {
      turns.pass(kStep);
      turns.turn();
      loop.run_due();
    }
  }
  const Login& wait_for(const Login& login) {
    while (login.result == "waiting" && loop.now() <= login.hangs_up) pass(kStep);
    return login;
  }
  const Login& log_in(const Source& source, const std::string& password) {
    return wait_for(submit(source, password));
  }
  std::string new_guess() { return "guess " + std::to_string(++guesses); }
  /// Pauses ana's attempts for the next two seconds.
  void reach_longest_delay() {
    for (int i = 0; i < 7; ++i) REQUIRE(log_in(ana, new_guess()).result == "wrong");
  }

  node::FakeLoop turns;
  test::ManualLoop loop{turns};
  test::FakeSecrets secrets{turns};
  std::deque<Login> logins;
  PasswordQueue queue{loop};
  std::vector<std::string> answered;
  std::string stored_hash = test::FakeSecrets::hash_of("pw");
  Duration timeout = seconds(5);
  bool always_hash = false;
  int guesses = 0;
  const Source ana{"h1", "ana"};
};

}  // namespace

TEST_CASE_METHOD(Passwords, "passwords are hashed one at a time, and hosts take turns") {
  for (const char* user : {"a1", "a2", "a3"}) submit({"a", user}, "pw");
  submit({"b", "gone"}, "pw", Duration(0));
  for (const char* user : {"b1", "b2"}) submit({"b", user}, "pw");
  submit({"c", "c1"}, "pw");
  for (int count = 1; count <= 6; ++count) {
    REQUIRE(secrets.verified == count);
    pass(kStep);
  }
  CHECK(answered == std::vector<std::string>{"a1", "b1", "c1", "a2", "b2", "a3"});
}

TEST_CASE_METHOD(Passwords, "users take turns, also if one user logs in from many hosts") {
  for (const char* host : {"h1", "h2", "h3", "h4"}) submit({host, "fleet"}, "pw");
  for (const char* host : {"h5", "h6"}) submit({host, "bob"}, "pw");
  submit({"h7", "eve"}, "pw");
  pass(7 * kStep);
  CHECK(answered == std::vector<std::string>{"fleet", "bob", "eve", "fleet", "bob", "fleet", "fleet"});
}

TEST_CASE_METHOD(Passwords, "each new wrong password delays the next attempt, by two seconds at most") {
  std::vector<std::int64_t> waits;
  waits.reserve(10);
  for (int i = 0; i < 10; ++i) waits.push_back((log_in(ana, new_guess()).took - kStep) / milliseconds(1));
  CHECK(waits == std::vector<std::int64_t>{0, 0, 0, 0, 250, 500, 1000, 2000, 2000, 2000});
  CHECK(log_in(ana, "pw").took == seconds(2) + kStep);
  CHECK(log_in(ana, "pw").took == Duration(0));
}

TEST_CASE_METHOD(Passwords, "a guesser delays neither other users of its host nor its user elsewhere") {
  reach_longest_delay();
  submit(ana, new_guess());
  CHECK(log_in({"h1", "bob"}, "pw").took == kStep);
  CHECK(log_in({"h2", "ana"}, "pw").took == kStep);
  CHECK(queue.failures(ana) == 7);
}

TEST_CASE_METHOD(Passwords, "clients that repeat old passwords 100 times a second do not delay a login") {
  const int passwords = GENERATE(1, 10);
  const Duration patience = GENERATE(as<Duration>(), Duration(0), seconds(1), seconds(60));
  int sent = 0;
  const auto repeat_for = [&](Duration time) {
    for (const Instant end = loop.now() + time; loop.now() < end; pass(kStep))
      submit(ana, "old " + std::to_string(++sent % passwords), patience);
  };
  repeat_for(seconds(30));
  for (int i = 0; i < 2; ++i) {
    const Login& login = submit(ana, "pw");
    repeat_for(minutes(4));
    CHECK(login.result == "correct");
    CHECK(login.took <= kStep);
  }
  CHECK(secrets.verified == passwords + 1);
}

TEST_CASE_METHOD(Passwords, "abandoned guesses do not queue ahead of a correct password") {
  reach_longest_delay();
  for (int i = 0; i < 5000; ++i) submit(ana, new_guess(), -kStep);
  const Login& login = submit(ana, "pw");
  while (login.result == "waiting" && loop.now() <= login.hangs_up) {
    submit(ana, new_guess(), seconds(1));
    pass(kStep);
  }
  CHECK(login.result == "correct");
  CHECK(login.took <= seconds(2) + kStep);
}

TEST_CASE_METHOD(Passwords, "abandoned attempts with many user names cost no hash") {
  for (int i = 0; i < 1000; ++i) submit({"h1", "user " + std::to_string(i)}, "guess", Duration(0));
  CHECK(log_in(ana, "pw").took == 2 * kStep);
  CHECK(secrets.verified == 2);
}

TEST_CASE_METHOD(Passwords, "simultaneous identical attempts share one hash") {
  const std::string password = GENERATE("pw", "old");
  for (int i = 0; i < 1000; ++i) submit(ana, password);
  pass(kStep);
  const std::string expected = password == "pw" ? "correct" : "wrong";
  CHECK(std::count_if(logins.begin(), logins.end(),
                      [&](const Login& login) { return login.result == expected; }) == 1000);
  CHECK(secrets.verified == 1);
}

// The guesser submits a guess in every step, and a probe before the guess. The probe is a password with a
// cached verdict, so an immediate response to the probe shows that a guess would have been recognized at that
// moment.
TEST_CASE_METHOD(Passwords, "cached verdicts let a guesser test at most 7 + t / 2 passwords in t seconds") {
  const std::string probe = GENERATE("pw", "old");
  const bool is_hasher_busy = GENERATE(false, true);
  log_in(ana, probe);
  int tested = 0;
  for (const Instant end = loop.now() + seconds(60); loop.now() < end; pass(kStep)) {
    if (is_hasher_busy) submit({"h2", new_guess()}, "pw");
    for (int i = 0; i < 3; ++i) {
      if (submit(ana, probe, Duration(0)).result != "waiting") ++tested;
      submit(ana, new_guess(), Duration(0));
    }
  }
  CHECK(tested >= 30);
  CHECK(tested <= 7 + 30);
}

TEST_CASE_METHOD(Passwords, "successful logins from the same host do not speed up a guesser") {
  int rejected = 0;
  for (const Instant end = loop.now() + seconds(60); loop.now() < end; ++rejected) {
    REQUIRE(log_in(ana, "pw").result == "correct");
    REQUIRE(log_in(ana, new_guess()).result == "wrong");
  }
  CHECK(rejected <= 7 + 30);
}

TEST_CASE_METHOD(Passwords, "a queued guess is not answered early when another client sends that password") {
  reach_longest_delay();
  const Login& client = submit(ana, "pw");
  submit(ana, new_guess());
  const Login& lucky_guess = submit(ana, "pw");
  CHECK(wait_for(lucky_guess).took >= client.took + seconds(2));
}

TEST_CASE_METHOD(Passwords, "a cached verdict applies to one stored hash and one source") {
  CHECK(log_in(ana, "pw").result == "correct");
  CHECK(log_in(ana, "new").result == "wrong");
  CHECK(log_in({"h2", "ana"}, "new").took == kStep);
  stored_hash = test::FakeSecrets::hash_of("new");
  CHECK(log_in(ana, "pw").result == "wrong");
  CHECK(log_in(ana, "new").result == "correct");
}

TEST_CASE_METHOD(Passwords, "always_hash bypasses the cache for correct passwords only") {
  always_hash = true;
  for (const char* password : {"pw", "pw", "old", "old"}) log_in(ana, password);
  CHECK(secrets.verified == 3);
}

TEST_CASE_METHOD(Passwords, "fingerprints of passwords differ between processes") {
  PasswordQueue other(loop);
  other.open(secrets);
  CHECK(other.fingerprint(stored_hash, "pw") != queue.fingerprint(stored_hash, "pw"));
}

TEST_CASE_METHOD(Passwords, "failures and verdicts are forgotten after five idle minutes") {
  reach_longest_delay();
  pass(minutes(6));
  CHECK(loop.next() == kNever);
  for (const char* password : {"guess 1", "guess 2", "guess 3"}) CHECK(log_in(ana, password).took == kStep);
  CHECK(log_in(ana, "guess 1").took == Duration(0));
  CHECK(queue.failures(ana) == 4);
}

TEST_CASE_METHOD(Passwords, "a full cache evicts the least recently used verdict") {
  const Source bob{"h1", "bob"};
  log_in(ana, "old");
  log_in(bob, "old");
  for (int i = 0; i < 4095; ++i) {
    log_in({"h2", std::to_string(i)}, "pw");
    if (i == 0) log_in(ana, "old");
  }
  CHECK(log_in(ana, "old").took == Duration(0));
  CHECK(log_in(bob, "old").took == kStep);
}

TEST_CASE_METHOD(Passwords, "an attempt that times out in the queue is rejected without a hash") {
  reach_longest_delay();
  timeout = seconds(1);
  CHECK(log_in(ana, "pw").result == "overloaded");
  CHECK(secrets.verified == 7);
}

TEST_CASE_METHOD(Passwords, "the queue is bounded for a source, for a host, for a user and in total") {
  reach_longest_delay();
  const auto fill = [this](const auto& source_of) {
    int count = 0;
    while (count < 10'000 && submit(source_of(std::to_string(count)), "pw").result == "waiting") ++count;
    CHECK(logins.back().result == "overloaded");
    return count;
  };
  CHECK(fill([this](const std::string&) { return ana; }) == 2048);
  CHECK(submit(ana, "guess 1").result == "overloaded");  // although the verdict is cached
  CHECK(fill([](const std::string& user) { return Source{"h1", user}; }) == 4096 - 2048);
  CHECK(fill([](const std::string& host) { return Source{host, "ana"}; }) == 4096 - 2048);
  CHECK(fill([](const std::string& name) { return Source{"host " + name, "user " + name}; }) == 8192 - 6144);
  pass(seconds(6));
  CHECK(log_in(ana, "pw").result == "correct");
}

}  // namespace holdfast::rpc
