#include "client/cpp/calls/secret.h"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>

#include "holdfast/client.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

namespace holdfast::sdk {

TEST_CASE("a secret keeps its value while its file is empty, missing or a pipe") {
  const TemporaryDirectory directory;
  const std::string path = directory.file("token");
  std::ofstream(path) << "old\n";
  client::Credentials credentials{.token_file = path};
  REQUIRE(load_secret_files(credentials));
  Secret secret = Secret::token_of(credentials);
  CHECK_FALSE(secret.reload());
  CHECK_FALSE(secret.is_being_rewritten());

  std::filesystem::resize_file(path, 0);
  CHECK_FALSE(secret.reload());
  CHECK(secret.is_being_rewritten());
  std::filesystem::remove(path);
  CHECK_FALSE(secret.reload());
  REQUIRE(mkfifo(path.c_str(), 0600) == 0);
  CHECK_FALSE(secret.reload());
  CHECK(secret.value() == "old");

  std::filesystem::remove(path);
  std::ofstream(path) << "\xEF\xBB\xBFnew\r\n";
  CHECK(secret.reload());
  CHECK(secret.value() == "new");
  CHECK_FALSE(secret.is_being_rewritten());
}

TEST_CASE("a secret in a pipe is read once") {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  REQUIRE(write(ends[1], "sesame\n", 7) == 7);
  close(ends[1]);
  client::Credentials credentials{.user = "ana", .password_file = "/dev/fd/" + std::to_string(ends[0])};
  CHECK(load_secret_files(credentials));
  close(ends[0]);
  CHECK(credentials.password == "sesame");
  CHECK_FALSE(Secret::password_of(credentials).has_source());
}

TEST_CASE("the first call fails if a secret file cannot be used") {
  const TemporaryDirectory directory;
  const std::pair<client::Credentials, const char*> cases[] = {
      {{.token_file = directory.file("none")}, "Credentials.token_file: "},
      {{.user = "ana", .password_file = directory.file("none")}, "Credentials.password_file: "},
      {{.password_file = directory.file("none")}, "requires Credentials.user"}};
  for (const auto& [credentials, message] : cases) {
    const auto found = client::Client({.endpoints = {"127.0.0.1:1"}, .credentials = credentials}).get("key");
    REQUIRE_FALSE(found);
    CHECK(found.error().code == client::Errc::kInvalidArgument);
    CHECK_THAT(found.error().message, Catch::Contains(message));
  }
}

}  // namespace holdfast::sdk
