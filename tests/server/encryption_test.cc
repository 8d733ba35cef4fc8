#include <signal.h>

#include <filesystem>
#include <memory>

#include "net/event_loop.h"
#include "net/listener.h"
#include "tests/catch.h"
#include "tests/server/certificates.h"
#include "tests/server/ports.h"
#include "tests/server/process.h"
#include "tests/server/scratch.h"
#include "tests/skip.h"

namespace holdfast::test {

namespace {

using Catch::Contains;

bool has_ipv6() {
  net::EventLoop loop;
  const Endpoint mapped{"::ffff:127.0.0.1", 0};
  return static_cast<bool>(net::Listener::open(loop, mapped, {}, [](net::Socket) {}));
}

/// One member on loopback, with its data in a directory "data" unless `more` says otherwise.
std::vector<std::string> member(const Scratch& scratch, const std::vector<std::string>& more) {
  std::vector<std::string> arguments = {"--data-dir",
                                        (scratch.path() / "data").string(),
                                        "--listen",
                                        "127.0.0.1:0",
                                        "--peer-listen",
                                        "127.0.0.1:0",
                                        "--election-timeout",
                                        "200ms",
                                        "--heartbeat-interval",
                                        "50ms"};
  arguments.insert(arguments.end(), more.begin(), more.end());
  return arguments;
}

std::size_t count(const std::string& text, const std::string& part) {
  std::size_t found = 0;
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++found;
  return found;
}

std::string client_endpoint(const Process& ready) {
  const std::string line = ready.output().substr(ready.output().find("event=ready"));
  const std::string rest = line.substr(line.find("endpoint=") + 9);
  return rest.substr(0, rest.find(' '));
}

}  // namespace

TEST_CASE("a file that cannot be used is one line and status 2, and leaves no data directory") {
  const Scratch scratch;
  const Certificates certificates(scratch);
  const std::string n1 = certificates.member("n1");
  const std::string n2 = certificates.member("n2");
  const std::string garbage = scratch.write("garbage.pem", "no certificate\n");
  const std::string missing = (scratch.path() / "missing.pem").string();
  struct Case {
    std::vector<std::string> arguments;
    std::string named;
  };
  const Case cases[] = {
      {{"--cert", garbage, "--key", n1 + "/key.pem"}, garbage},
      {{"--cert", n1 + "/cert.pem", "--key", missing}, missing},
      {{"--cert", n1 + "/cert.pem", "--key", n2 + "/key.pem"}, n2 + "/key.pem"},
      {{"--certs", n1, "--peer-ca", garbage}, garbage},
      {{"--certs", certificates.client("web")}, "holdfast cert member n1"},
  };
  for (const Case& one : cases) {
    Process process(member(scratch, one.arguments));
    CHECK(process.wait() == 2);
    CHECK_THAT(process.output(), Contains("holdfastd: ") && Contains(one.named));
    CHECK(count(process.output(), "\n") == 1);
  }
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "data"));
}

TEST_CASE("a member with certificates reads them again at SIGHUP, and goes on with those it has") {
  const Scratch scratch;
  const Certificates certificates(scratch);
  Process process(member(scratch, {"--certs", certificates.member("n1")}));
  REQUIRE(process.wait_for("event=ready"));
  CHECK_THAT(process.output(), !Contains("event=certificate_ends") && !Contains("event=open_port"));
  process.signal(SIGHUP);
  REQUIRE(process.wait_for("event=certificates_read"));

  scratch.write("n1/cert.pem", "no certificate\n");
  process.signal(SIGHUP);
  REQUIRE(process.wait_for("event=certificates_not_read"));

  // The next ones end soon.
  static_cast<void>(certificates.member("n1", 10));
  process.signal(SIGHUP);
  REQUIRE(process.wait_for("event=certificate_ends name=n1 days=10"));
  process.signal(SIGTERM);
  CHECK(process.wait() == 0);
}

TEST_CASE("a certificate that ends soon, or has ended, is one warning at the start") {
  const Scratch scratch;
  const Certificates certificates(scratch);
  Process process(member(scratch, {"--certs", certificates.member("n1", 20)}));
  REQUIRE(process.wait_for("event=ready"));
  CHECK_THAT(process.output(),
             Contains("warn event=certificate_ends name=n1 days=20") && Contains("holdfast cert member n1"));
  CHECK(count(process.output(), "event=certificate_ends") == 1);
}

TEST_CASE("a port that other machines may reach without TLS is warned of at the start") {
  SKIP_UNLESS(has_ipv6(), "this machine has no IPv6");
  // IPv4's loopback as IPv6 maps it: not taken for loopback, and yet no other machine is let in.
  const Endpoint mapped{"::ffff:127.0.0.1", 0};
  const Scratch scratch;
  const std::vector<std::string> elsewhere = {"--listen", mapped.to_string(), "--peer-listen",
                                              mapped.to_string()};
  {
    Process open(member(scratch, elsewhere));
    REQUIRE(open.wait_for("event=ready"));
    CHECK(count(open.output(), "warn event=open_port") == 1);
    open.signal(SIGTERM);
    REQUIRE(open.wait() == 0);
  }
  std::vector<std::string> encrypted = elsewhere;
  encrypted.insert(encrypted.end(), {"--auto-tls", "--auto-peer-tls"});
  Process closed(member(scratch, encrypted));
  REQUIRE(closed.wait_for("event=ready"));
  CHECK_THAT(closed.output(), !Contains("open_port"));
}

TEST_CASE("a cluster moves to TLS one member at a time, and back") {
  const Scratch scratch;
  const Certificates certificates(scratch);
  const Ports ports(2);
  const std::string cluster = "n1=" + local(ports[0]) + ",n2=" + local(ports[1]);
  std::unique_ptr<Process> running[2];
  const auto start = [&](std::size_t index, const std::string& mode) {
    if (running[index]) {
      running[index]->signal(SIGTERM);
      REQUIRE(running[index]->wait() == 0);
    }
    const std::string name = "n" + std::to_string(index + 1);
    running[index] = std::make_unique<Process>(
        member(scratch, {"--name", name, "--data-dir", (scratch.path() / (name + "-data")).string(),
                         "--peer-listen", local(ports[index]), "--cluster", cluster, "--certs",
                         certificates.member(name), "--tls", mode, "--peer-tls", mode}));
  };
  start(0, "off");
  start(1, "off");
  for (const auto& process : running) REQUIRE(process->wait_for("event=ready"));
  for (const char* mode : {"optional", "required", "optional", "off"}) {
    for (const std::size_t index : {0u, 1u}) {
      CAPTURE(mode, index);
      start(index, mode);
      // Neither of two members is ready without the other.
      const bool is_ready = running[index]->wait_for("event=ready");
      INFO(running[index]->output());
      REQUIRE(is_ready);
    }
  }
}

TEST_CASE("members found a cluster over TLS, and one that comes later asks its way in over it") {
  const Scratch scratch;
  const Certificates certificates(scratch);
  const Ports ports(2);
  const std::string cluster = "n1=" + local(ports[0]) + ",n2=" + local(ports[1]);
  const auto founder = [&](const std::string& name, std::size_t port) {
    return member(
        scratch, {"--name", name, "--data-dir", (scratch.path() / (name + "-data")).string(), "--peer-listen",
                  local(ports[port]), "--cluster", cluster, "--certs", certificates.member(name)});
  };
  Process first(founder("n1", 0));
  Process second(founder("n2", 1));
  const bool is_first_ready = first.wait_for("event=ready");
  INFO(first.output());
  REQUIRE(is_first_ready);
  REQUIRE(second.wait_for("event=ready"));

  const std::vector<std::string> joining = {"--name", "n3", "--join", client_endpoint(first)};
  std::vector<std::string> certified = joining;
  certified.insert(certified.end(), {"--certs", certificates.member("n3")});
  Process unknown(member(scratch, certified));
  CHECK(unknown.wait() == 1);
  CHECK_THAT(unknown.output(), Contains("member add n3"));
}

}  // namespace holdfast::test
