#include "tls/shared_ca.h"

#include <openssl/err.h>

#include <string>

#include "tests/catch.h"
#include "tests/tls/issuer.h"

namespace holdfast::tls::test {
namespace {

/// root signs middle and peers, and middle signs clients.
struct CaTree {
  static std::string verdict(const PortCertificates& client_port, const PortCertificates& peer_port) {
    const auto shared = find_shared_ca(client_port, peer_port);
    CHECK(ERR_peek_error() == 0);
    if (!shared) return "separate";
    const char* const relation = shared->kind == SharedCa::Kind::kSameKey         ? " is "
                                 : shared->kind == SharedCa::Kind::kClientCaBelow ? " is below "
                                                                                  : " is issued by ";
    return shared->name + relation + shared->peer_ca;
  }
  static std::string of_cas(const std::string& client_cas, const std::string& peer_cas) {
    return verdict({"", client_cas}, {"", peer_cas});
  }
  static Issued reissue(const Issued& ca, const std::string& name, const Issued* issuer) {
    return issue({name, kAuthority, days(-1, 9), ca.key}, issuer);
  }

  const Issued root = issue({"root", kAuthority});
  const Issued middle = issue({"middle", kAuthority}, &root);
  const Issued clients = issue({"clients", kAuthority}, &middle);
  const Issued peers = issue({"peers", kAuthority}, &root);
  const Issued other = issue({"other", kAuthority});
};

TEST_CASE_METHOD(CaTree, "a CA is shared if both files contain its key, in any form") {
  std::string windows;
  for (const char letter : root.pem()) windows += letter == '\n' ? "\r\n" : std::string(1, letter);
  CHECK(of_cas("# a comment\n" + windows, root.pem()) == "root is root");
  CHECK(of_cas(other.pem() + peers.pem(), peers.pem() + middle.pem()) == "peers is peers");
  CHECK(of_cas(reissue(root, "root", nullptr).pem(), root.pem()) == "root is root");
  CHECK(of_cas(reissue(peers, "cross", &other).pem(), peers.pem()) == "cross is peers");
}

TEST_CASE_METHOD(CaTree, "a client CA below a peer CA is found through any file of the member") {
  CHECK(of_cas(middle.pem(), root.pem()) == "middle is below root");
  CHECK(of_cas(clients.pem() + middle.pem(), root.pem()) == "clients is below root");
  const std::string chain = issue({"n1", kMember}, &middle).pem() + middle.pem();
  CHECK(verdict({chain, clients.pem()}, {"", root.pem()}) == "clients is below root");
  CHECK(verdict({"", clients.pem()}, {chain, root.pem()}) == "clients is below root");
  const std::string cross_signed =
      issue({"n1", kMember}, &other).pem() + reissue(other, "other", &root).pem();
  CHECK(verdict({cross_signed, other.pem()}, {"", root.pem()}) == "other is below root");
}

TEST_CASE_METHOD(CaTree, "a CA is not shared through a common root, a common name, or from above") {
  const std::string chain = issue({"n1", kMember}, &peers).pem() + peers.pem() + root.pem();
  CHECK(verdict({"", middle.pem() + root.pem()}, {chain, peers.pem()}) == "separate");
  CHECK(of_cas(root.pem(), peers.pem()) == "separate");
  CHECK(of_cas(root.pem() + middle.pem(), issue({"root", kAuthority}).pem()) == "separate");
  CHECK(of_cas(reissue(root, "root", &other).pem() + reissue(other, "other", &root).pem(), peers.pem()) ==
        "separate");
}

TEST_CASE_METHOD(CaTree, "a second certificate from the peer CA on the client port is reported") {
  const PortCertificates peer_port{issue({"n1", kMember}, &root).pem(), root.pem()};
  CHECK(verdict({issue({"front", kMember}, &middle).pem() + middle.pem()}, peer_port) ==
        "front is issued by root");
  CHECK(verdict({issue({"front", kMember}, &other).pem()}, peer_port) == "separate");
  CHECK(verdict({peer_port.chain}, peer_port) == "separate");
  CHECK(verdict({}, peer_port) == "separate");
}

}  // namespace
}  // namespace holdfast::tls::test
