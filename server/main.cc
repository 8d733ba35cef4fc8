#include <sys/stat.h>
#include <unistd.h>

#include <kj/exception.h>
#include <asio/signal_set.hpp>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <sstream>

#include "base/text.h"
#include "net/event_loop.h"
#include "rpc/protocols/http/console.h"
#include "server/audit_file.h"
#include "server/certificate_watch.h"
#include "server/dev_member.h"
#include "server/encryption.h"
#include "server/etcd/etcd_mode.h"
#include "server/logging.h"
#include "server/options/hints.h"
#include "server/options/options.h"
#include "server/out_of_memory.h"
#include "server/peer_secret_watch.h"
#include "server/server.h"
#include "server/service_manager.h"

namespace holdfast::server {

namespace {

std::optional<std::string> environment_variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value ? std::optional<std::string>(value) : std::nullopt;
}

etcd_mode::Variables all_variables() {
  etcd_mode::Variables variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (const std::size_t equals = text.find('='); equals != std::string_view::npos)
      variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

void log_ignored_settings(const Parsed& parsed, LogSink& logging) {
  if (!parsed.is_dev) log_misspelled_variables(all_variables(), logging);
  for (const std::string& warning : parsed.warnings)
    logging.write(LogLevel::kWarn, "etcd_setting_differs", {{"explanation", warning}});
  if (parsed.ignored_settings.empty()) return;
  logging.write(
      LogLevel::kWarn, "etcd_settings_ignored",
      {{"settings", joined(parsed.ignored_settings, ", ")},
       {"explanation", parsed.options.is_etcd_mode ? "these settings have no effect on this member"
                                                   : "only \"holdfastd etcd\" reads etcd's variables"}});
}

/// One line on stderr, for people or for what collects the log.
int complain(const Error& error, int status, LogFormat format) {
  if (format == LogFormat::kText) {
    const std::string line = "holdfastd: " + quoted_unless_printable(error.message) + "\n";
    LogQueue(STDERR_FILENO).add(line, /*is_error=*/true);
  } else {
    Logging(LogLevel::kError, format)
        .write(LogLevel::kError, "not_started", {{"error", error.message}, {"exit_status", status}});
  }
  return status;
}

/// KJ would write its diagnostics directly to stderr, which can block the event loop.
class LibraryLog final : private kj::ExceptionCallback {
 public:
  explicit LibraryLog(LogSink& logging) : logging_(logging) {}

 private:
  void logMessage(kj::LogSeverity, const char* file, int line, int /*depth*/, kj::String&& text) override {
    logging_.write(LogLevel::kWarn, "library_message",
                   {{"file", file}, {"line", line}, {"text", text.cStr()}});
  }

  LogSink& logging_;
};

int status_of(const Error& error) {
  if (error.code == Errc::kInvalidArgument) return kWrongOptions;
  return error.code == Errc::kStateDiffers ? kWrongState : kCannotRun;
}

/// The first signal stops the server, the second ends the process at once; so does the first while there is
/// no server yet: one that asks its way into a cluster has nothing to put in order.
void wait_for_signal(asio::signal_set& signals, Server*& server, ServiceManager& manager) {
  signals.async_wait([&signals, &server, &manager](const asio::error_code& error, int) {
    if (error) return;
    manager.stopping();
    if (server == nullptr) _exit(kStopped);
    server->stop();
    signals.async_wait([](const asio::error_code& cancelled, int) {
      if (!cancelled) _exit(kCannotRun);
    });
  });
}

int serve(const Parsed& parsed, Logging& logging) {
  const Options& options = parsed.options;
  const auto not_started = [&](const Error& error) {
    logging.flush();
    return complain(parsed.with_origins(error), status_of(error), options.log_format);
  };

  net::EventLoop loop;
  asio::signal_set signals(loop.io(), SIGINT, SIGTERM);
  Server* running = nullptr;
  ServiceManager manager(parsed.is_dev ? "" : environment_variable("NOTIFY_SOCKET").value_or(""), logging);
  wait_for_signal(signals, running, manager);
  int status = kStopped;
  const auto encryption = load_encryption(options, logging);
  if (!encryption) return not_started(encryption.error());
  CertificateWatch certificates(loop, *encryption, logging, manager);
  PeerSecretWatch peer_secrets(loop, options, logging);
  std::unique_ptr<AuditFile> audit_file;
  std::optional<rpc::AuditLog> audit_log;
  if (!options.audit_log.empty()) {
    auto opened = AuditFile::open(options.audit_log, loop, logging);
    if (!opened) return not_started(opened.error());
    audit_file = *std::move(opened);
    audit_log.emplace(*audit_file, options.audit_reads);
  }
  const rpc::http::Console console(rpc::http::embedded_console(), options.ui == UiMode::kWrite);
  const auto ended = [&](int ended_with) {
    status = ended_with;
    asio::error_code ignored;
    // From here on, a further signal ends the process as if it had no handler.
    if (!running->restarts()) signals.clear(ignored);
    loop.stop();
  };
  std::unique_ptr<Server> server;
  bool restarts = true;
  for (Restart restart; restarts;) {
    auto opened = Server::open(options, *encryption, loop, logging, manager, ended, restart);
    if (!opened) return not_started(opened.error());
    server = *std::move(opened);
    running = server.get();
    if (audit_log) running->set_audit_log(*audit_log);
    if (options.ui != UiMode::kOff) running->set_console(console);
    running->start();
    {
      const StatusReport report(loop, running->node(), manager);
      std::optional<EndpointReport> endpoint_report;
      if (parsed.is_dev) endpoint_report.emplace(loop, *running);
      loop.run();
    }
    restarts = server->restarts();
    restart = server->restart();
    // Whatever was too slow to finish in time would be waited for here: a disk that hangs, for ever.
    if (server->was_cut_short()) break;
    running = nullptr;
    server.reset();  // before the audit log closes, because this ends the last calls
  }
  const bool is_audit_blocked = audit_file && !audit_file->close();
  if (server || is_audit_blocked) logging.exit(restarts ? kCannotRun : status);
  return status;
}

/// KJ requires LibraryLog to be on the stack, and AddressSanitizer would move it elsewhere.
[[gnu::no_sanitize_address]] int run(const Parsed& parsed) {
  exit_when_out_of_memory(parsed.options.log_format);
  use_small_thread_stacks();
  Logging logging(parsed.options.log_level, parsed.options.log_format);
  const LibraryLog library_log(logging);
  log_ignored_settings(parsed, logging);
  return serve(parsed, logging);
}

int run_dev_member(Parsed parsed) {
  exit_with_parent();
  const auto directory = DevDirectory::create();
  if (!directory) return complain(directory.error(), kCannotRun, parsed.options.log_format);
  if (parsed.options.data_dir.empty()) parsed.options.data_dir = (*directory)->path();
  return run(parsed);
}

int parse_and_run(int count, char** arguments) {
  // What it writes is its user's alone, the files that SQLite makes too.
  ::umask(0077);
  // A write to a closed pipe, or beyond the largest file this user may have, is to fail like any other.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  std::vector<std::string> words(arguments + 1, arguments + count);
  const bool has_etcd_word = !words.empty() && words.front() == "etcd";
  if (has_etcd_word) words.erase(words.begin());
  const bool is_etcd_mode = has_etcd_word || std::filesystem::path(arguments[0]).filename() == "etcd";
  auto parsed =
      is_etcd_mode ? etcd_mode::parse(words, all_variables()) : parse_options(words, environment_variable);
  if (!parsed) {
    const LogFormat format = find_log_format(words, environment_variable);
    if (!is_etcd_mode) return complain(parsed.error(), kWrongOptions, format);
    std::istringstream problems(parsed.error().message);
    for (std::string problem; std::getline(problems, problem);)
      complain({parsed.error().code, problem}, kWrongOptions, format);
    return kWrongOptions;
  }
  if (!parsed->print.empty()) {
    std::cout << parsed->print;
    return kStopped;
  }
  if (!parsed->options.is_etcd_mode && !parsed->is_dev)
    parsed->ignored_settings = etcd_mode::server_variables(all_variables());
  return parsed->is_dev ? run_dev_member(*parsed) : run(*parsed);
}

}  // namespace

}  // namespace holdfast::server

int main(int count, char** arguments) { return holdfast::server::parse_and_run(count, arguments); }
