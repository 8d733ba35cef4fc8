#include "rpc/protocols/http/console.h"

#include <string>
#include <utility>

#include "base/json_string.h"
#include "base/text.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::string_view kConsoleDisabled =
    "The web console is disabled on this member, because the member runs with --ui off.\n";

constexpr std::string_view kConsoleNotBuilt =
    "This holdfastd was built without the web console.\n"
    "\n"
    "The build needs npm, and it downloads the console's libraries from the npm registry.\n"
    "To get the console, run these commands in the source tree, and then restart the member:\n"
    "\n"
    "  scripts/deps\n"
    "  cmake --preset release -DHOLDFAST_CONSOLE=ON\n"
    "  cmake --build --preset release --target holdfastd\n"
    "\n"
    "The Debian package and the container image always include the console.\n";

kj::HttpHeaders console_headers() {
  kj::HttpHeaders headers(header_table());
  headers.add("Content-Security-Policy",
              "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
              "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  headers.add("X-Frame-Options", "DENY");
  // With no-referrer, a browser may send "Origin: null", which /v1/ rejects.
  headers.add("Referrer-Policy", "same-origin");
  return headers;
}

/// The headers of a response that depends on the member's options.
kj::HttpHeaders uncached_headers(kj::StringPtr content_type) {
  kj::HttpHeaders headers = console_headers();
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content_type);
  headers.add("Cache-Control", "no-store");
  headers.add("X-Content-Type-Options", "nosniff");
  return headers;
}

kj::Promise<void> send_not_found(Response& response, std::string_view text) {
  return send_answer(response, uncached_headers("text/plain; charset=utf-8"), 404, std::string(text));
}

/// The location is relative, so that it keeps the path prefix of a reverse proxy.
kj::Promise<void> redirect_to_page(Response& response) {
  kj::HttpHeaders headers = console_headers();
  headers.set(kj::HttpHeaderId::LOCATION, "ui/");
  return send_answer(response, headers, 302, "");
}

kj::Promise<void> send_config(const Client& client, Response& response, std::string_view mode) {
  std::string text = R"({"mode":")" + std::string(mode) + R"(","member":)";
  write_json_string(client.context.identity.name, text);
  return send_answer(response, uncached_headers("application/json"), 200, std::move(text) + "}\n");
}

}  // namespace

Console::Console(const ConsoleBundle& bundle, bool is_write_mode)
    : files_{{"/ui/", "text/html; charset=utf-8", bundle.page},
             {"/ui/console.js", "text/javascript; charset=utf-8", bundle.script},
             {"/ui/console.css", "text/css; charset=utf-8", bundle.style_sheet},
             {"/ui/icon.svg", "image/svg+xml", bundle.icon}},
      is_built_(!bundle.page.empty()),
      is_write_mode_(is_write_mode) {}

kj::Promise<void> Console::serve(Client& client, const HttpRequest& request, Response& response) const {
  if (request.path == "/ui") return redirect_to_page(response);
  if (!is_built_) return send_not_found(response, kConsoleNotBuilt);
  if (request.path == "/ui/config.json")
    return send_config(client, response, is_write_mode_ ? "write" : "auto");
  if (files_.contains(request.path)) return files_.serve(request, response, console_headers());
  return send_not_found(response, "The web console has no file " + abbreviated(request.path) + ".\n");
}

bool is_console_path(std::string_view path) { return path == "/ui" || path.starts_with("/ui/"); }

kj::Promise<void> serve_console(Client& client, const HttpRequest& request, Response& response) {
  const Console* console = client.access.console;
  if (!console) return send_not_found(response, kConsoleDisabled);
  return console->serve(client, request, response);
}

}  // namespace holdfast::rpc::http
