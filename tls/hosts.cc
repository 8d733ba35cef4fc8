#include "tls/hosts.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "tls/certificates.h"

namespace holdfast::tls {

namespace {

/// Big-endian, 4 or 16 bytes; none if the text is no address.
std::string address_bytes(const std::string& text) {
  std::array<char, sizeof(in6_addr)> bytes{};
  if (inet_pton(AF_INET, text.c_str(), bytes.data()) == 1) return std::string(bytes.data(), sizeof(in_addr));
  if (inet_pton(AF_INET6, text.c_str(), bytes.data()) == 1) return std::string(bytes.data(), bytes.size());
  return "";
}

std::string address_text(std::string_view bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  const int family = bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
  if (family == AF_INET6 && bytes.size() != sizeof(in6_addr)) return "";
  return inet_ntop(family, bytes.data(), text.data(), text.size()) ? text.data() : "";
}

bool is_label(std::string_view label) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  return !label.empty() && label.size() <= 63 && label.front() != '-' && label.back() != '-' &&
         std::all_of(label.begin(), label.end(), is_plain);
}

/// "*.example.com" stands for every host of that domain; of a whole top-level domain OpenSSL takes none.
bool is_host_name(std::string_view name) {
  if (name.size() > 253) return false;
  if (name.substr(0, 2) == "*.") {
    name.remove_prefix(2);
    if (name.find('.') == std::string_view::npos) return false;
  }
  std::string_view last;
  for (std::size_t begins = 0; begins <= name.size(); begins += last.size() + 1) {
    last = name.substr(begins, name.find('.', begins) - begins);
    if (!is_label(last)) return false;
  }
  // An address with a slip in it, "10.0.0.256".
  return last.find_first_not_of("0123456789") != std::string_view::npos;
}

bool add(GENERAL_NAMES* names, int kind, const std::string& bytes) {
  std::unique_ptr<GENERAL_NAME, Free<GENERAL_NAME_free>> name(GENERAL_NAME_new());
  std::unique_ptr<ASN1_STRING, Free<ASN1_STRING_free>> value(
      ASN1_STRING_type_new(kind == GEN_DNS ? V_ASN1_IA5STRING : V_ASN1_OCTET_STRING));
  if (!name || !value || ASN1_STRING_set(value.get(), bytes.data(), static_cast<int>(bytes.size())) != 1) {
    return false;
  }
  GENERAL_NAME_set0_value(name.get(), kind, value.release());
  if (sk_GENERAL_NAME_push(names, name.get()) == 0) return false;
  name.release();  // the list's
  return true;
}

// Of names by which somebody can be told from others.
const std::map<int, std::string> kKinds = {
    {GEN_DNS, "dns:"}, {GEN_IPADD, "ip:"}, {GEN_URI, "uri:"}, {GEN_EMAIL, "email:"}};

/// With their kinds, which are those above.
std::vector<std::pair<int, std::string>> alternative_names(const X509& certificate) {
  const AlternativeNames names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::pair<int, std::string>> found;
  for (int index = 0; names && index < sk_GENERAL_NAME_num(names.get()); ++index) {
    int kind = 0;
    const auto* const value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), index), &kind));
    if (!kKinds.contains(kind)) continue;
    const std::string bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                            static_cast<std::size_t>(ASN1_STRING_length(value)));
    found.emplace_back(kind, kind == GEN_IPADD ? address_text(bytes) : bytes);
  }
  return found;
}

bool is_same_name(std::string_view one, std::string_view other) {
  return one.size() == other.size() && OPENSSL_strncasecmp(one.data(), other.data(), one.size()) == 0;
}

}  // namespace

bool is_host(const std::string& text) { return !address_bytes(text).empty() || is_host_name(text); }

Result<AlternativeNames> to_alternative_names(const std::vector<std::string>& hosts) {
  AlternativeNames names(GENERAL_NAMES_new());
  for (const std::string& host : hosts) {
    const std::string address = address_bytes(host);
    if (address.empty() && !is_host_name(host)) {
      return fail(Errc::kInvalidArgument, "\"" + abbreviated(host) +
                                              "\" is neither a host name nor an IP address; give it without "
                                              "a port or brackets");
    }
    if (!names ||
        !add(names.get(), address.empty() ? GEN_DNS : GEN_IPADD, address.empty() ? host : address)) {
      return fail(Errc::kInvalidArgument, "cannot encode the certificate's host names");
    }
  }
  return names;
}

std::vector<std::string> hosts_of(const X509& certificate) {
  std::vector<std::string> hosts;
  for (auto& [kind, name] : alternative_names(certificate)) {
    if (kind == GEN_DNS || kind == GEN_IPADD) hosts.push_back(std::move(name));
  }
  return hosts;
}

std::string common_name(const X509_NAME* name) {
  const int index = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
  if (index < 0) return "";
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, index)));
  if (size < 0) return "";
  std::string text(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  OPENSSL_free(bytes);
  return text;
}

Holder holder_of(const X509& certificate) {
  Holder holder{common_name(X509_get_subject_name(&certificate)), {}};
  for (const auto& [kind, name] : alternative_names(certificate)) {
    holder.names.push_back(kKinds.at(kind) + name);
  }
  return holder;
}

std::string without_final_dot(std::string host) {
  if (host.size() > 1 && host.back() == '.') host.pop_back();
  return host;
}

bool is_for_name(X509& certificate, const std::string& host) {
  const std::string name = without_final_dot(host);
  if (X509_check_host(&certificate, name.c_str(), name.size(), 0, nullptr) == 1) return true;
  const std::string_view domain = std::string_view(name).substr(std::min(name.find('.'), name.size()));
  const std::vector<std::string> all = hosts_of(certificate);
  return std::any_of(all.begin(), all.end(), [&](const std::string& one) {
    const std::string pattern = without_final_dot(one);
    return is_same_name(pattern, name) ||
           (pattern.starts_with("*.") && is_same_name(pattern.substr(1), domain));
  });
}

}  // namespace holdfast::tls
