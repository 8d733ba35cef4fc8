#include "server/secrets.h"

#include <optional>
#include <string>

#include "server/options/options.h"
#include "tests/catch.h"
#include "tests/server/scratch.h"

namespace holdfast::server {
namespace {

struct Hashing {
  template <typename T, typename Begin>
  T outcome_of(const Begin& begin) {
    std::optional<Result<T>> outcome;
    auto done = kj::newPromiseAndFulfiller<void>();
    begin([&](Result<T> found) {
      outcome = std::move(found);
      done.fulfiller->fulfill();
    });
    CHECK_FALSE(outcome);
    loop.run_until(loop.timer().timeoutAfter(30 * kj::SECONDS, kj::mv(done.promise)));
    return outcome.value_or(fail(Errc::kUnknown, "")).value();
  }
  std::string hash(const std::string& password) {
    return outcome_of<std::string>([&](auto done) { secrets.hash_password(password, done); });
  }
  bool fits(const std::string& password, const std::string& hashed) {
    return outcome_of<bool>([&](auto done) { secrets.verify_password(password, hashed, done); });
  }

  net::EventLoop loop;
  Argon2Secrets secrets{loop};
};

Result<Parsed> with_secret(const std::string& content, std::vector<std::string> arguments = {}) {
  const test::Scratch scratch;
  arguments.insert(arguments.end(), {"--peer-secret-file", scratch.write("secret", content)});
  return parse_options(arguments, [](const std::string&) { return std::nullopt; });
}

}  // namespace

TEST_CASE_METHOD(Hashing, "a password is hashed by argon2id with 19 MiB, two passes and a salt of its own") {
  const std::string hashed = hash("open sesame");
  CHECK(hashed.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"));
  CHECK(hash("open sesame") != hashed);
  CHECK(fits("open sesame", hashed));
  CHECK_FALSE(fits(std::string("open sesame\0", 12), hashed));
  CHECK_FALSE(fits(hashed, hashed));
  CHECK_FALSE(fits("", ""));
  CHECK_FALSE(fits("x", "x"));
}

TEST_CASE_METHOD(Hashing, "a token is 32 new letters, and its digest is the same on every member") {
  const std::string token = secrets.new_token();
  CHECK_THAT(token, Catch::Matches("[a-p]{32}"));
  CHECK(secrets.new_token() != token);
  CHECK(secrets.digest(token) == Argon2Secrets(loop).digest(token));
  CHECK(secrets.digest(token) != secrets.digest(secrets.new_token()));
}

TEST_CASE("the members' secret is the bytes of its file, and of a text without its line end") {
  const std::string text(32, 's');
  for (const std::string& content : {text, text + "\n", "\xEF\xBB\xBF" + text + "\r\n"})
    CHECK(with_secret(content).value().options.peer_secret.secrets().primary == text);
  const std::string bytes = "\n" + std::string(30, '\xff') + " ";
  CHECK(with_secret(bytes).value().options.peer_secret.secrets().primary == bytes);
  CHECK_FALSE(with_secret(text).value().options.is_peer_secret_optional);
  CHECK(with_secret(text, {"--peer-secret", "optional"}).value().options.is_peer_secret_optional);
}

TEST_CASE("a secret of the wrong size, or a mode without a secret, is refused") {
  for (const std::string& content : {std::string(), std::string(31, 's') + "\n", std::string(1025, 's')}) {
    const auto parsed = with_secret(content);
    REQUIRE_FALSE(parsed);
    CHECK_THAT(parsed.error().message, Catch::Contains("32 to 1024") && !Catch::Contains("ssssssss"));
  }
  const auto misplaced = with_secret(std::string(32, 's'), {"--peer-secret", "ssssssss"});
  REQUIRE_FALSE(misplaced);
  CHECK_THAT(misplaced.error().message,
             Catch::Contains("--peer-secret-file") && !Catch::Contains("ssssssss"));
  CHECK_FALSE(parse_options({"--peer-secret", "required"}, [](const std::string&) { return std::nullopt; }));
}

}  // namespace holdfast::server
