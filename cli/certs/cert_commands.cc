#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/certs/cert_directory.h"
#include "cli/command.h"
#include "cli/output.h"
#include "cli/table.h"
#include "tls/certificates.h"

/// cert: makes, renews, revokes and lists certificates. Asks no member.
namespace holdfast::cli {

namespace {

/// Year-month-day in UTC. `time`: Unix seconds.
std::string date_text(std::int64_t time) {
  const auto seconds = static_cast<std::time_t>(time);
  std::tm parts{};
  std::array<char, 32> text{};
  gmtime_r(&seconds, &parts);
  return std::string(text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d", &parts));
}

std::string_view word_for(CertificateInfo::Kind kind) {
  switch (kind) {
    case CertificateInfo::Kind::kAuthority:
      return "authority";
    case CertificateInfo::Kind::kMember:
      return "member";
    case CertificateInfo::Kind::kClient:
      return "client";
  }
  return "unknown";
}

std::string_view word_for(CertificateInfo::State state) {
  switch (state) {
    case CertificateInfo::State::kValid:
      return "valid";
    case CertificateInfo::State::kEndsSoon:
      return "ends_soon";
    case CertificateInfo::State::kEnded:
      return "ended";
    case CertificateInfo::State::kRevoked:
      return "revoked";
  }
  return "unknown";
}

Json format_json(const CertificateInfo& certificate) {
  Json json;
  json["name"] = certificate.name;
  json["kind"] = word_for(certificate.kind);
  json["hosts"] = certificate.hosts;
  json["ends"] = certificate.ends;
  json["days_left"] = certificate.days_left;
  json["state"] = word_for(certificate.state);
  return json;
}

std::string format_text(const IssuedDirectory& issued) {
  const CertificateInfo& certificate = issued.certificate;
  const bool is_member = certificate.kind == CertificateInfo::Kind::kMember;
  const std::string& directory = issued.directory;
  std::string text = directory + ": " + (issued.renewed ? "renewed" : "made") + ", valid until " +
                     date_text(certificate.ends);
  if (is_member) text += ", for " + joined(certificate.hosts, ", ");
  if (is_member && issued.renewed) {
    return text +
           "\nA running member reloads the certificate automatically. If the member runs on another machine, "
           "copy the directory there again.\n";
  }
  if (is_member) {
    return text +
           "\nIf the member runs on another machine, copy the directory there. Start the member with\n  "
           "holdfastd --certs " +
           directory + "\n";
  }
  return text + "\nUse it with\n  holdfast --certs " + directory + " status\n";
}

std::string format_text(const Revocation& revocation) {
  std::string text = revocation.certificate.name + ": revoked\n";
  if (revocation.directories.empty()) return text;
  return text +
         "Copy these directories to their machines again, so that the revocation takes effect there:\n  " +
         joined(revocation.directories, "\n  ") +
         "\nRevoking a certificate does not close existing connections.\n";
}

std::string format_text(const std::vector<CertificateInfo>& certificates) {
  Table table({"NAME", "KIND", "STATE", "ENDS", "DAYS", "HOSTS"});
  for (const CertificateInfo& certificate : certificates) {
    std::string state(word_for(certificate.state));
    std::replace(state.begin(), state.end(), '_', ' ');
    table.add({certificate.name, std::string(word_for(certificate.kind)), state, date_text(certificate.ends),
               std::to_string(certificate.days_left),
               certificate.hosts.empty() ? "-" : joined(certificate.hosts, ",")});
  }
  return table.text();
}

Json format_json(const IssuedDirectory& issued) {
  Json json = format_json(issued.certificate);
  set_bytes(json, "directory", issued.directory);
  json["renewed"] = issued.renewed;
  return json;
}

Json format_json(const Revocation& revocation) {
  Json json = format_json(revocation.certificate);
  json["copy"] = revocation.directories;
  return json;
}

Json format_json(const std::vector<CertificateInfo>& certificates) {
  Json json;
  json["certificates"] = Json::array();
  for (const CertificateInfo& certificate : certificates)
    json["certificates"].push_back(format_json(certificate));
  return json;
}

constexpr const char* kDirectory = "holdfast-certs";
constexpr std::size_t kMaxNameBytes = 64;  // of a certificate's common name
constexpr std::uint64_t kMaxDays = 36'500;

struct CertArguments {
  std::string directory = kDirectory;
  std::string name;
  std::vector<std::string> hosts;
  std::uint64_t days = 365;
};

std::int64_t unix_now() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::seconds>(now).count();
}

/// A directory gets this name.
bool is_name(const std::string& text) {
  return !text.empty() && text.size() <= kMaxNameBytes && text != "." && text != ".." &&
         text.front() != '-' &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
             std::string::npos;
}

/// What is wrong with the command line.
std::optional<std::string> find_fault(const CertArguments& arguments) {
  if (!is_name(arguments.name)) {
    return "invalid name \"" + arguments.name + "\": use 1 to " + std::to_string(kMaxNameBytes) +
           " letters, digits, '.', '_' and '-'";
  }
  for (const std::string& host : arguments.hosts) {
    if (!tls::is_host(host)) {
      return "invalid host \"" + host + "\": use a host name or an IP address, without a port or brackets";
    }
  }
  if (arguments.days < 1 || arguments.days > kMaxDays) {
    return "--days must be between 1 and " + std::to_string(kMaxDays);
  }
  return std::nullopt;
}

int issue(Context& context, const CertArguments& arguments, bool serves) {
  if (const auto fault = find_fault(arguments)) {
    complain(*fault);
    return kUsage;
  }
  CertDirectory directory(arguments.directory, unix_now());
  if (auto opened = directory.open(CertDirectory::Missing::kMake); !opened) return fail(opened.error());
  const auto issued =
      directory.issue({arguments.name, arguments.hosts, serves}, static_cast<std::int64_t>(arguments.days));
  if (!issued) return fail(issued.error());
  context.output.show([&] { return format_text(*issued); }, [&] { return format_json(*issued); });
  return kDone;
}

int make_member(Context& context, const CertArguments& arguments) { return issue(context, arguments, true); }
int make_client(Context& context, const CertArguments& arguments) { return issue(context, arguments, false); }

int revoke(Context& context, const CertArguments& arguments) {
  if (const auto fault = find_fault(arguments)) {
    complain(*fault);
    return kUsage;
  }
  CertDirectory directory(arguments.directory, unix_now());
  if (auto opened = directory.open(CertDirectory::Missing::kRefuse); !opened) return fail(opened.error());
  const auto revocation = directory.revoke(arguments.name);
  if (!revocation) return fail(revocation.error());
  context.output.show([&] { return format_text(*revocation); }, [&] { return format_json(*revocation); });
  return kDone;
}

/// Tells of a certificate that ends soon or has ended.
void warn(const CertificateInfo& certificate, const std::string& directory) {
  using Kind = CertificateInfo::Kind;
  using State = CertificateInfo::State;
  if (certificate.state != State::kEndsSoon && certificate.state != State::kEnded) return;
  const std::string when =
      (certificate.state == State::kEnded ? " expired on " : " expires on ") + date_text(certificate.ends);
  if (certificate.kind == Kind::kAuthority) {
    complain("the CA \"" + certificate.name + '"' + when +
             "; create new certificates for all members and clients in another --dir");
    return;
  }
  complain("the certificate of " + certificate.name + when + "; renew it: holdfast cert " +
           (certificate.kind == Kind::kMember ? "member " : "client ") + certificate.name +
           (directory == kDirectory ? "" : " --dir " + directory));
}

int list(Context& context, const CertArguments& arguments) {
  CertDirectory directory(arguments.directory, unix_now());
  if (auto opened = directory.open(CertDirectory::Missing::kRefuse); !opened) return fail(opened.error());
  const std::vector<CertificateInfo> certificates = directory.certificates();
  context.output.show([&] { return format_text(certificates); }, [&] { return format_json(certificates); });
  for (const CertificateInfo& certificate : certificates) warn(certificate, arguments.directory);
  return kDone;
}

}  // namespace

void add_cert_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* certs = app.add_subcommand("cert", "Create and manage TLS certificates for members and clients");
  certs->require_subcommand(1);
  certs->fallthrough();
  const auto add = [&](const char* name, const char* description,
                       int (*run)(Context&, const CertArguments&)) {
    auto arguments = std::make_shared<CertArguments>();
    CLI::App* const command = certs->add_subcommand(name, description);
    command
        ->add_option("--dir", arguments->directory,
                     "Directory that holds the CAs and certificates (default: holdfast-certs)")
        ->type_name("DIR");
    choose(command, chosen, arguments, run);
    return std::pair(command, arguments);
  };
  const auto add_days = [](CLI::App& command, CertArguments& arguments) {
    add_number(command, "--days", arguments.days, "Number of days the certificate is valid (default: 365)");
  };

  const auto [member, made] = add("member", "Create or renew the certificates of a member", make_member);
  member->add_option("NAME", made->name, "Member name, also used as the name of its certificate directory")
      ->required();
  member->add_option("HOST", made->hosts,
                     "Host names and IP addresses of the member, in addition to NAME and localhost");
  add_days(*member, *made);

  const auto [client, given] = add("client", "Create or renew a client certificate", make_client);
  client->add_option("NAME", given->name, "Client name, also used as the name of its certificate directory")
      ->required();
  add_days(*client, *given);

  const auto [revoked, taken] = add("revoke", "Revoke all certificates of a member or client", revoke);
  revoked->add_option("NAME", taken->name)->required();

  add("list", "List certificates and their expiry dates", list);
}

}  // namespace holdfast::cli
