#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>
#include <memory>
#include <string>

#include "rpc/protocols/http/metrics/metrics.h"

namespace holdfast::rpc::http {
namespace {

/// Ref: proc(5), /proc/pid/stat
struct ProcessFacts {
  double cpu_seconds = 0;
  double start_seconds = 0;  ///< since the machine started
  double virtual_bytes = 0;
  double resident_bytes = 0;
};

ProcessFacts read_facts() {
  std::ifstream file("/proc/self/stat");
  std::string text;
  std::getline(file, text);
  // The program's name stands in brackets, and may have any character.
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  constexpr int kFirst = 3, kUserTime = 14, kSystemTime = 15, kStart = 22, kVirtual = 23, kResident = 24;
  const auto ticks = static_cast<double>(::sysconf(_SC_CLK_TCK));
  ProcessFacts facts;
  std::string field;
  for (int number = kFirst; number <= kResident && fields >> field; ++number) {
    if (number < kUserTime) continue;
    const double value = std::stod(field);
    if (number == kUserTime || number == kSystemTime) facts.cpu_seconds += value / ticks;
    if (number == kStart) facts.start_seconds = value / ticks;
    if (number == kVirtual) facts.virtual_bytes = value;
    if (number == kResident) facts.resident_bytes = value * static_cast<double>(::sysconf(_SC_PAGESIZE));
  }
  return facts;
}

/// Unix time.
double machine_started() {
  std::ifstream file("/proc/stat");
  for (std::string word; file >> word;) {
    double at = 0;
    if (word == "btime" && file >> at) return at;
  }
  return 0;
}

std::size_t open_descriptors() {
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir("/proc/self/fd"), ::closedir);
  std::size_t count = 0;
  while (folder && ::readdir(folder.get()) != nullptr) ++count;
  return count < 3 ? 0 : count - 3;  // itself, "." and ".."
}

}  // namespace

void add_process_metrics(Metrics& out) {
  static const double machine_start = machine_started();
  const ProcessFacts facts = read_facts();
  out.counter("process_cpu_seconds_total", "CPU time used, in seconds.", facts.cpu_seconds);
  out.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", facts.resident_bytes);
  out.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", facts.virtual_bytes);
  out.gauge("process_start_time_seconds", "When the process started, in Unix time.",
            machine_start + facts.start_seconds);
  out.gauge("process_open_fds", "Open file descriptors.", static_cast<double>(open_descriptors()));
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    out.gauge("process_max_fds", "Limit on open file descriptors.", static_cast<double>(limit.rlim_cur));
  }
}

}  // namespace holdfast::rpc::http
