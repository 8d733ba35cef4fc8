#pragma once

#include <chrono>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>

#include "net/encryption.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"
#include "tls/certificates.h"
#include "tls/credentials.h"

/// Certificates for the two ends of a connection on loopback.
namespace holdfast::test {

constexpr std::int64_t kDay = 86'400;

inline std::int64_t unix_now() {
  return std::chrono::duration_cast<std::chrono::seconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}
inline tls::Validity valid() { return {unix_now() - kDay, unix_now() + kDay}; }

/// An authority, and files with what it issues.
class Authority {
 public:
  Authority(const TemporaryDirectory& directory, const std::string& name)
      : directory_(directory), name_(name), identity_(*tls::make_authority(name, valid())) {
    write("ca.pem", identity_.certificate);
  }

  tls::Files files(const std::string& name, const tls::Subject& subject, tls::Validity validity = valid()) {
    const auto made = tls::make_certificate(identity_, subject, validity);
    REQUIRE(made);
    return {write(name + ".pem", made->certificate), write(name + "-key.pem", made->key), path("ca.pem"), ""};
  }
  /// The list with the certificate in that file.
  std::string revoke(const tls::Files& files) {
    std::ifstream in(files.certificate);
    const std::string certificate((std::istreambuf_iterator<char>(in)), {});
    const auto list = tls::revoke(identity_, "", {certificate}, valid());
    REQUIRE(list);
    return write("crl.pem", *list);
  }
  std::string path(const std::string& name) const { return directory_.file(name_ + "-" + name); }

 private:
  std::string write(const std::string& name, const std::string& text) {
    std::ofstream(path(name), std::ios::trunc) << text;
    return path(name);
  }

  const TemporaryDirectory& directory_;
  const std::string name_;
  const tls::Identity identity_;
};

inline const tls::Subject kServer{"n1", {"localhost", "127.0.0.1"}, true};
inline const tls::Subject kClient{"me", {}, false};

inline net::Encryption encryption(tls::Settings settings,
                                  net::Encryption::Use use = net::Encryption::Use::kRequired) {
  auto loaded = tls::Credentials::load(std::move(settings));
  REQUIRE(loaded);
  return {use, *loaded};
}

}  // namespace holdfast::test
