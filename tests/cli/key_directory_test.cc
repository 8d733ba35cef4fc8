#include "cli/keys/key_directory.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>

#include "tests/catch.h"
#include "tests/cli/results.h"
#include "tests/temporary_directory.h"

/// Keys as the files of a directory.
namespace holdfast::cli {
namespace {

using Catch::Contains;
namespace fs = std::filesystem;

const std::string kBytes("\x00\xff\n", 3);

void write(const fs::path& path, const std::string& text) {
  fs::create_directories(path.parent_path());
  std::ofstream(path, std::ios::binary) << text;
}

std::string content(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST_CASE("a directory keeps every value, whatever its line ends") {
  const TemporaryDirectory scratch;
  const std::string path = (scratch.path() / "out/").string();
  const KeySet keys{"app/",
                    {{"color", "blue"},
                     {"db/host", "a\n"},
                     {"db/hosts.d/x", ""},
                     {".hidden", "\n"},
                     {"bytes", kBytes},
                     {"windows", "a\r\nb\r\n"},
                     {"mark", "\xEF\xBB\xBFx"},
                     {"return", "a\r"}}};
  REQUIRE(write_directory(path, keys));
  const KeySet read = value(read_directory(path));
  REQUIRE(read.values.size() == keys.values.size());
  CHECK(read.values.at("color") == "blue\n");
  for (const auto& [key, content] : read.values) {
    INFO(key);
    CHECK(value_of_file(content, std::nullopt) == keys.values.at(key));
    CHECK(value_of_file(content, keys.values.at(key)) == keys.values.at(key));
  }
}

TEST_CASE("a file that an editor saved in its own way has the same value") {
  for (const char* content : {"blue", "blue\n", "blue\r\n",
                              "\xEF\xBB\xBF"
                              "blue\r\n"}) {
    CHECK(value_of_file(content, "blue") == "blue");
    CHECK(value_of_file(content, "red") == "blue");
  }
  CHECK(value_of_file("a\r\nb\r\n", "a\nc") == "a\nb");
  CHECK(value_of_file("a\r\nb\r\n", "a\r\nc") == "a\r\nb");
  CHECK(file_of_value("a\r\nb") == "a\r\nb\r\n");
}

TEST_CASE("no key leads out of the directory, or is lost in it") {
  const TemporaryDirectory scratch;
  const fs::path out = scratch.path() / "out";
  for (const std::string key :
       {"../x", "/etc/x", "a//b", "a/", "", ".", "a/../../x", "a/.", "..", ".git/config", "a/.hg", ".svn"}) {
    const KeySet keys{"app/", {{"fine", "1"}, {key, "2"}}};
    INFO(key);
    CHECK_THAT(message(write_directory(out.string(), keys)),
               Contains("key app/" + key) && Contains("--format json"));
  }
  CHECK_THAT(message(write_directory(out.string(), {"app/", {{std::string("a\0b", 3), "1"}}})),
             Contains("NUL"));
  CHECK_THAT(message(write_directory(out.string(), {"app/", {{std::string(256, 'a'), "1"}}})),
             Contains("too long"));
  CHECK_THAT(message(write_directory(out.string(), {"app", {{"/a", "1"}}})), Contains("use app/"));
  const KeySet both{"app/", {{"a", "1"}, {"a-b", "2"}, {"a/b/c", "3"}}};
  CHECK_THAT(message(write_directory(out.string(), both)),
             Contains("app/a/b/c") && Contains("app/a is a file"));
  CHECK(fs::is_empty(scratch.path()));
}

TEST_CASE("a directory with files is not written to") {
  const TemporaryDirectory scratch;
  const fs::path out = scratch.path() / "out";
  fs::create_directory(out);
  REQUIRE(write_directory(out.string(), {"", {{"a", "1"}}}));
  CHECK_THAT(message(write_directory(out.string(), {"", {{"b", "1"}}})), Contains("not empty"));
  CHECK(value(read_directory(out.string())).values.size() == 1);
  CHECK_THAT(message(read_directory((out / "a").string())), Contains("is not a directory"));
}

TEST_CASE("version control and what is behind a mounted ConfigMap's links are no keys") {
  const TemporaryDirectory scratch;
  const fs::path& root = scratch.path();
  write(root / ".git" / "config", "url = https://token@example.com");
  write(root / "db" / ".svn" / "entries", "12");
  write(root / "..2026_05_01" / "color", "blue\n");
  write(root / "..2026_05_01" / "db" / "host", "x\n");
  fs::create_directory_symlink("..2026_05_01", root / "..data");
  fs::create_symlink("..data/color", root / "color");
  fs::create_directory_symlink("..data/db", root / "database");
  CHECK(value(read_directory(root.string())).values ==
        std::map<std::string, std::string>{{"color", "blue\n"}, {"database/host", "x\n"}});
}

TEST_CASE("a link that leads out, nowhere or around is refused by name") {
  const TemporaryDirectory scratch;
  const fs::path root = scratch.path() / "root";
  write(scratch.path() / "secret", "x");
  write(root / "a", "1");
  const auto refused = [&](const fs::path& target) {
    fs::create_symlink(target, root / "link");
    std::string said = message(read_directory(root.string()));
    fs::remove(root / "link");
    CHECK_THAT(said, Contains("contains link"));
    return said;
  };
  CHECK_THAT(refused("../secret"), Contains("points outside"));
  CHECK_THAT(refused("/etc"), Contains("points outside"));
  CHECK_THAT(refused("missing"), Contains("broken symbolic link"));
  CHECK_THAT(refused("."), Contains("forms a loop"));
}

TEST_CASE("an update touches the files of keys, and no others") {
  const TemporaryDirectory scratch;
  const fs::path& root = scratch.path();
  write(root / "same", "1\r\n");  // as an editor saved it
  write(root / "changed", "1\n");
  write(root / "old" / "deep" / "x", "1\n");
  write(root / "README", "mine\n");
  write(root / ".git" / "HEAD", "ref\n");
  std::set<std::string> asked;
  const WasKey was_key = [&](const std::string& name) -> client::Result<bool> {
    asked.insert(name);
    return name.starts_with("old/");
  };
  const KeySet keys{"app/", {{"same", "1"}, {"changed", "2"}, {"new/a", "3"}}};
  REQUIRE(update_directory(root.string(), keys, was_key));
  CHECK(asked == std::set<std::string>{"README", "old/deep/x"});
  CHECK(content(root / "same") == "1\r\n");
  CHECK(content(root / "changed") == "2\n");
  CHECK(content(root / "new" / "a") == "3\n");
  CHECK(content(root / "README") == "mine\n");
  CHECK(content(root / ".git" / "HEAD") == "ref\n");
  CHECK_FALSE(fs::exists(root / "old"));
}

TEST_CASE("an update that cannot be made changes nothing") {
  const TemporaryDirectory scratch;
  const fs::path& root = scratch.path();
  write(root / "former", "1\n");
  write(root / "docs" / "page", "mine\n");
  write(root / "notes", "mine\n");
  const WasKey was_key = [](const std::string& name) -> client::Result<bool> { return name == "former"; };
  CHECK_THAT(message(update_directory(root.string(), {"app/", {{"a", "1"}, {"docs", "2"}}}, was_key)),
             Contains("docs/page") && Contains("app/docs"));
  CHECK_THAT(message(update_directory(root.string(), {"app/", {{"a", "1"}, {"notes/b", "2"}}}, was_key)),
             Contains("notes") && Contains("app/notes/b"));
  CHECK(fs::exists(root / "former"));
  CHECK_FALSE(fs::exists(root / "a"));
}

TEST_CASE("a former key's file gives way to a directory, and the other way round") {
  const TemporaryDirectory scratch;
  const fs::path& root = scratch.path();
  write(root / "a", "1\n");
  write(root / "b" / "c", "1\n");
  const WasKey was_key = [](const std::string&) -> client::Result<bool> { return true; };
  REQUIRE(update_directory(root.string(), {"app/", {{"a/x", "1"}, {"b", "2"}}}, was_key));
  CHECK(content(root / "a" / "x") == "1\n");
  CHECK(content(root / "b") == "2\n");
}

}  // namespace
}  // namespace holdfast::cli
