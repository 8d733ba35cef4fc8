#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/file_digest.h"
#include "node/ports/backups.h"

namespace holdfast::test {

/// Backups whose content the test chooses, ready at once unless they are held.
class FakeBackups final : public node::Backups {
 public:
  void make(Callback<void(Result<node::BackupFile>)> done) override {
    if (hold) return waiting.push_back(std::move(done));
    finish(std::move(done));
  }
  void read(std::uint64_t id, std::uint64_t offset, std::size_t most_bytes,
            Callback<void(Result<Blob>)> done) override {
    if (hold) return waiting_reads.push_back(std::move(done));
    const auto file = files.find(id);
    if (file == files.end()) return done(fail(Errc::kInvalidArgument, "it was released"));
    done(Blob(file->second.substr(offset, most_bytes)));
  }
  void release(std::uint64_t id) override { files.erase(id); }

  void finish(Callback<void(Result<node::BackupFile>)> done) {
    FileDigest digest;
    digest.add(content);
    files.emplace(++last, content + digest.line());
    done(node::BackupFile{last, files[last].size(), Revision(7), digest.text(), 1'700'000'000});
  }

  bool hold = false;
  std::string content = "a backup's pages";
  std::vector<Callback<void(Result<node::BackupFile>)>> waiting;
  std::vector<Callback<void(Result<Blob>)>> waiting_reads;
  std::map<std::uint64_t, std::string> files;
  std::uint64_t last = 0;
};

}  // namespace holdfast::test
