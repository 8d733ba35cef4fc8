// holdfast issuer

#include <algorithm>
#include <memory>

#include "base/limits.h"
#include "base/read_file.h"
#include "base/text.h"
#include "base/unicode.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/input_file.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"
#include "cli/users/download.h"

namespace holdfast::cli {

namespace {

struct IssuerArguments {
  client::IssuerSettings issuer;
  std::string key_source;
  std::string ca_file;
  std::string token_file;
  std::optional<std::string> key_id;
};

/// Returns: the URL of the issuer's keys. Ref: OpenID Connect Discovery 1.0, section 4.
client::Result<std::string> discover_keys(const std::string& issuer, const DownloadOptions& options) {
  const std::string url =
      issuer.substr(0, issuer.find_last_not_of('/') + 1) + "/.well-known/openid-configuration";
  auto text = download(url, options);
  if (!text) return text;
  const auto document = nlohmann::json::parse(*text, nullptr, /*allow_exceptions=*/false);
  const auto member = [&document](const char* name) {
    const auto found = document.find(name);
    return found != document.end() && found->is_string() ? found->get<std::string>() : "";
  };
  if (member("jwks_uri").empty())
    return invalid(url + " is not a discovery document with a jwks_uri; check --url, or pass --keys");
  if (member("issuer") != issuer) {
    return invalid("the discovery document names the issuer \"" + abbreviated(member("issuer"), 512) +
                   "\", which JWTs must match exactly; pass that as --url");
  }
  return member("jwks_uri");
}

client::Result<std::string> read_key_set(const IssuerArguments& arguments, milliseconds timeout) {
  const std::string& source = arguments.key_source;
  if (!source.empty() && source.find("://") == std::string::npos)
    return read_text(source, {limits::kMaxKeySetBytes, "the limit of a key set"});
  DownloadOptions options{arguments.ca_file, "", limits::kMaxKeySetBytes,
                          std::chrono::ceil<std::chrono::seconds>(timeout)};
  if (!arguments.token_file.empty()) {
    const auto token = read_secret_file(arguments.token_file);
    if (!token) return invalid(token.error().message);
    options.bearer_token = trimmed(*token);
  }
  auto url = source.empty() ? discover_keys(arguments.issuer.url, options) : source;
  if (!url) return url;
  auto keys = download(*url, options);
  if (keys && !is_utf8(*keys))
    return invalid(abbreviated(*url, 512) + " is not a JWK Set; check --url or --keys");
  return keys;
}

bool is_published(const client::IssuerInfo::Key& key) { return key.expires == Moment(); }

int show_issuers(Context& context, const std::vector<client::IssuerInfo>& issuers) {
  const auto text = [&] {
    Table table({"ISSUER", "URL", "AUDIENCE", "KEY", "EXPIRES"});
    for (const client::IssuerInfo& issuer : issuers) {
      if (issuer.keys.empty()) table.add({issuer.name, issuer.url, issuer.audience, "-", "-"});
      for (const client::IssuerInfo::Key& key : issuer.keys)
        table.add({issuer.name, issuer.url, issuer.audience, key.id,
                   is_published(key) ? "-" : moment_text(key.expires)});
    }
    return table.text();
  };
  const auto key_json = [](const client::IssuerInfo::Key& key) {
    return Json{{"id", key.id}, {"expires", is_published(key) ? Json() : time_json(key.expires)}};
  };
  const auto issuer_json = [&](const client::IssuerInfo& issuer) {
    return Json{{"name", issuer.name},
                {"url", issuer.url},
                {"audience", issuer.audience},
                {"keys", list_json(issuer.keys, key_json)}};
  };
  context.output.show(text, [&] { return Json{{"issuers", list_json(issuers, issuer_json)}}; });
  return kDone;
}

/// The cluster skips the keys that it cannot use, because issuers publish keys for other purposes too.
void report_skipped_keys(const std::string& key_set, const client::IssuerInfo& issuer) {
  const auto document = nlohmann::json::parse(key_set, nullptr, /*allow_exceptions=*/false);
  if (!document.contains("keys")) return;
  for (const auto& key : document["keys"]) {
    if (!key.contains("kid") || !key["kid"].is_string() || (key.contains("use") && key["use"] == "enc"))
      continue;
    const auto id = key["kid"].get<std::string>();
    if (std::ranges::count(issuer.keys, id, &client::IssuerInfo::Key::id) == 0) {
      complain("skipped the key " + abbreviated(id) +
               ", so its JWTs cannot log in; use a signing key with RSA of at least 2048 bits, or the curve "
               "P-256, P-384 or P-521");
    }
  }
}

int add_issuer(Context& context, const IssuerArguments& arguments) {
  client::IssuerSettings issuer = arguments.issuer;
  auto keys = read_key_set(arguments, context.options.timeout);
  if (!keys)
    return keys.error().code == client::Errc::kInvalidArgument ? wrong_usage(keys.error().message)
                                                               : fail(keys.error());
  issuer.keys = *std::move(keys);
  client::Client client = context.connect();
  if (const auto done = client.set_issuer(issuer); !done) return fail(done.error());
  auto issuers = client.issuers();
  if (!issuers)
    return fail(
        {issuers.error().code, "the keys were loaded, but cannot be listed: " + issuers.error().message});
  std::erase_if(*issuers, [&issuer](const client::IssuerInfo& one) { return one.name != issuer.name; });
  if (!issuers->empty()) report_skipped_keys(issuer.keys, issuers->front());
  return show_issuers(context, *issuers);
}

int remove_issuer(Context& context, const IssuerArguments& arguments) {
  const std::string& name = arguments.issuer.name;
  if (arguments.key_id == "") return wrong_usage("--key is empty; pass a key ID from holdfast issuer list");
  if (const auto done = context.connect().remove_issuer(name, arguments.key_id.value_or("")); !done)
    return fail(done.error());
  context.output.show(
      [&] {
        return "issuer " + printable(name) +
               (arguments.key_id ? ": key " + printable(*arguments.key_id) : "") + " removed\n";
      },
      [&] {
        return Json{{"issuer", name}};
      });
  return kDone;
}

int list_issuers(Context& context, const NoArguments&) {
  const auto issuers = context.connect().issuers();
  return issuers ? show_issuers(context, *issuers) : fail(issuers.error());
}

}  // namespace

void add_issuer_commands(CLI::App& app, Chosen& chosen) {
  CLI::App& issuers =
      *app.add_subcommand("issuer", "Manage the issuers of JWTs that can log in")->require_subcommand(1);
  const auto arguments = std::make_shared<IssuerArguments>();  // owners: see choose()

  CLI::App& add = *issuers.add_subcommand("add", "Add an issuer, or update it and load its current keys");
  add.add_option("ISSUER", arguments->issuer.name, "A short name, such as prod")->required();
  add.add_option("--url", arguments->issuer.url, "The claim iss of the issuer's JWTs")
      ->type_name("URL")
      ->required();
  add.add_option("--audience", arguments->issuer.audience, "The value that the claim aud must contain")
      ->type_name("TEXT")
      ->required();
  add.add_option("--keys", arguments->key_source,
                 "File or https URL of the public keys, as a JWK Set; - is standard input (default: the keys "
                 "that the issuer's discovery document names)")
      ->type_name("SOURCE");
  add_duration(add, "--overlap", arguments->issuer.overlap, Zero::kAllowed,
               "How long a key remains valid after the issuer has stopped publishing it. 0 removes it "
               "immediately (default: 1h)");
  add.add_option("--issuer-ca", arguments->ca_file,
                 "CA certificates for the download (default: those of the system)")
      ->type_name("FILE");
  add.add_option("--issuer-token-file", arguments->token_file,
                 "File that contains a bearer token for the download")
      ->type_name("FILE");
  choose(&add, chosen, arguments, add_issuer);

  CLI::App& remove =
      *issuers.add_subcommand("remove", "Remove an issuer and its subjects, and end its logins")->alias("rm");
  remove.add_option("ISSUER", arguments->issuer.name)->required();
  remove
      .add_option_function<std::string>(
          "--key", [arguments](const std::string& id) { arguments->key_id = id; },
          "Remove only the key with this ID")
      ->type_name("ID");
  choose(&remove, chosen, arguments, remove_issuer);

  choose(issuers.add_subcommand("list", "List the issuers and their keys")->alias("ls"), chosen,
         std::make_shared<NoArguments>(), list_issuers);
}

}  // namespace holdfast::cli
