#include "cli/certs/cert_authority.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/read_file.h"
#include "cli/input_file.h"
#include "cli/new_file.h"
#include "cli/quoted_text.h"
#include "tls/pem_file.h"

namespace holdfast::cli {

namespace {

namespace fs = std::filesystem;
using client::Result;

constexpr std::int64_t kTenYears = std::int64_t{3650} * 86'400;
// Clocks of other machines may be behind.
constexpr std::int64_t kBackdated = 3600;

constexpr const char* kCertificate = "ca.pem";
constexpr const char* kKey = "ca-key.pem";
constexpr const char* kList = "crl.pem";
constexpr const char* kIssued = "issued.pem";

/// A text of certificates as tls/ has written it, one by one.
std::vector<std::string> split_certificates(const std::string& text) {
  const std::string end = "-----END CERTIFICATE-----\n";
  std::vector<std::string> parts;
  std::size_t begins = 0;
  for (std::size_t at = text.find(end); at != std::string::npos; at = text.find(end, begins)) {
    parts.push_back(text.substr(begins, at + end.size() - begins));
    begins = at + end.size();
  }
  return parts;
}

std::string lines_of(const std::vector<IssuedCertificate>& certificates) {
  std::string text;
  for (const IssuedCertificate& certificate : certificates) text += certificate.text;
  return text;
}

Result<std::vector<IssuedCertificate>> read_issued(const fs::path& path) {
  // Unlike the other PEM files, this one grows with every certificate that has not expired.
  constexpr InputLimit kIssuedLimit{std::size_t{256} << 20U,
                                    "the limit for a CA's record; restore it from a backup"};
  auto bytes = read_file(path, kIssuedLimit.bytes);
  if (!bytes && bytes.error() == EFBIG)
    return invalid(printable(path.string()) + " " + too_large(kIssuedLimit));
  const std::string text = std::move(bytes).value_or("");
  const auto facts = tls::read_certificates(text);
  const std::vector<std::string> texts = split_certificates(text);
  if (!facts || texts.size() != facts->size()) {
    return invalid(printable(path.string()) + " is corrupt; restore it from a backup" +
                   (facts ? "" : ": " + facts.error().message));
  }
  std::vector<IssuedCertificate> issued;
  for (std::size_t index = 0; index < texts.size(); ++index)
    issued.push_back({texts[index], (*facts)[index]});
  return issued;
}

}  // namespace

CertAuthority::CertAuthority(fs::path directory, std::string prefix)
    : directory_(std::move(directory)), prefix_(std::move(prefix)) {}

Result<bool> CertAuthority::exists(const fs::path& directory, const std::vector<std::string>& prefixes) {
  std::string there;
  std::string missing;
  for (const std::string& prefix : prefixes) {
    for (const char* const file : {kCertificate, kKey, kList, kIssued}) {
      std::error_code error;
      std::string& names = fs::exists(directory / (prefix + file), error) ? there : missing;
      names += (names.empty() ? "" : ", ") + prefix + file;
    }
  }
  if (there.empty() || missing.empty()) return missing.empty();
  return invalid(printable(directory.string()) + " contains " + there + ", but not " + missing +
                 "; restore the missing CA files from a backup, or delete the others if the CA has issued no "
                 "certificates");
}

Result<CertAuthority> CertAuthority::load(const fs::path& directory, const std::string& prefix) {
  CertAuthority authority(directory, prefix);
  for (const auto& [name, text] :
       {std::pair(kCertificate, &authority.identity_.certificate), std::pair(kKey, &authority.identity_.key),
        std::pair(kList, &authority.revoked_)}) {
    auto read = tls::read_pem_file(authority.file(name).string());
    if (!read) return invalid(read.error().message);
    *text = *std::move(read);
  }
  auto issued = read_issued(authority.file(kIssued));
  if (!issued) return tl::unexpected(issued.error());
  authority.issued_ = *std::move(issued);
  return authority;
}

Result<CertAuthority> CertAuthority::make(const fs::path& directory, const std::string& prefix,
                                          const std::string& name, std::int64_t now) {
  const tls::Validity validity{now - kBackdated, now + kTenYears};
  const auto identity = tls::make_authority(name, validity);
  if (!identity) return invalid(identity.error().message);
  const auto list = tls::revoke(*identity, "", {}, validity);
  if (!list) return invalid(list.error().message);
  const CertAuthority made(directory, prefix);
  for (const auto& [file, text] :
       {std::pair(kKey, &identity->key), std::pair(kCertificate, &identity->certificate),
        std::pair(kList, &*list), std::pair(kIssued, &identity->certificate)}) {
    if (auto saved = replace_file(made.file(file), *text); !saved) return tl::unexpected(saved.error());
  }
  return load(directory, prefix);
}

Result<void> CertAuthority::issue(const tls::Subject& subject, tls::Validity validity,
                                  const fs::path& target) {
  const auto made = tls::make_certificate(identity_, subject, {validity.begins - kBackdated, validity.ends});
  if (!made) return invalid(made.error().message);
  const auto facts = tls::read_certificates(made->certificate);
  if (!facts) return invalid(facts.error().message);
  // What has ended needs no revocation.
  const auto is_over = [&](const IssuedCertificate& certificate) {
    return certificate.facts.name == subject.name && certificate.facts.validity.ends <= validity.begins;
  };
  issued_.erase(std::remove_if(issued_.begin(), issued_.end(), is_over), issued_.end());
  issued_.push_back({made->certificate, facts->front()});
  // Recorded before anybody can have it. The key and its certificate come last and together: members that run
  // read them as soon as they change, and go on with the old ones while they do not match.
  if (auto saved = replace_file(file(kIssued), lines_of(issued_)); !saved) return saved;
  if (auto saved = replace_file(target / (prefix_ + kCertificate), identity_.certificate); !saved)
    return saved;
  if (auto saved = save_list(target); !saved) return saved;
  if (auto saved = replace_file(target / (prefix_ + "key.pem"), made->key); !saved) return saved;
  return replace_file(target / (prefix_ + "cert.pem"), made->certificate);
}

Result<void> CertAuthority::revoke(const std::string& name, std::int64_t now) {
  std::vector<std::string> certificates;
  for (const IssuedCertificate& certificate : issued_) {
    if (certificate.facts.name == name) certificates.push_back(certificate.text);
  }
  if (certificates.empty()) return {};
  auto list = tls::revoke(identity_, revoked_, certificates, {now - kBackdated, ends()});
  if (!list) return invalid(printable(file(kList).string()) + ": " + list.error().message);
  revoked_ = *std::move(list);
  return replace_file(file(kList), revoked_);
}

Result<void> CertAuthority::save_list(const fs::path& target) const {
  return replace_file(target / (prefix_ + kList), revoked_);
}

bool CertAuthority::has_revoked(const IssuedCertificate& certificate) const {
  return tls::is_revoked(revoked_, certificate.text).value_or(false);
}

}  // namespace holdfast::cli
