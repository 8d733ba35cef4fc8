#include "server/import/snapshot_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>

#include "base/limits.h"
#include "tls/sha256.h"

namespace holdfast::server {

namespace {

// A database consists of pages, so only an appended checksum leaves a remainder.
constexpr std::uint64_t kSectorBytes = 512;

class UnchangedFile {
 public:
  // O_NONBLOCK: opening a FIFO must not wait for a writer.
  explicit UnchangedFile(const std::filesystem::path& path)
      : descriptor_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
    if (descriptor_ < 0 || ::fstat(descriptor_, &opened_) != 0) error_ = errno;
  }
  ~UnchangedFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  UnchangedFile(const UnchangedFile&) = delete;
  UnchangedFile& operator=(const UnchangedFile&) = delete;

  std::uint64_t size() const { return static_cast<std::uint64_t>(opened_.st_size); }

  Result<std::string> read(Extent extent) const {
    if (error_ != 0) return unreadable(error_);
    std::string bytes(extent.size, '\0');
    const ssize_t count = ::pread(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(extent.offset));
    struct stat now {};
    if (count < 0 || ::fstat(descriptor_, &now) != 0) return unreadable(errno);
    if (static_cast<std::size_t>(count) != extent.size || now.st_size != opened_.st_size ||
        now.st_mtim.tv_sec != opened_.st_mtim.tv_sec || now.st_mtim.tv_nsec != opened_.st_mtim.tv_nsec)
      return fail(Errc::kCorrupt,
                  "changed while it was being read; wait until it is complete, and try again");
    return bytes;
  }

 private:
  static std::unexpected<Error> unreadable(int error) {
    return fail(Errc::kStorage, "cannot be read: " + std::system_category().message(error));
  }

  const int descriptor_;
  int error_ = 0;
  struct stat opened_ {};
};

}  // namespace

bool is_etcd_snapshot(const std::filesystem::path& path) {
  const auto magic = UnchangedFile(path).read({16, 4});
  return magic && *magic == "\xED\xDA\x0C\xED";
}

std::string stated_checksum(const std::filesystem::path& path) {
  const UnchangedFile file(path);
  if (file.size() % kSectorBytes != tls::Sha256::kBytes) return "";
  return file.read({file.size() - tls::Sha256::kBytes, tls::Sha256::kBytes}).value_or("");
}

Result<SnapshotFile> open_etcd_database(const std::filesystem::path& path) {
  const auto file = std::make_shared<const UnchangedFile>(path);
  if (auto readable = file->read({0, 0}); !readable) return fail(readable.error());
  return SnapshotFile{[file](Extent extent) { return file->read(extent); }, file->size(), ""};
}

Result<SnapshotFile> open_etcd_snapshot(const std::filesystem::path& path) {
  const auto file = std::make_shared<const UnchangedFile>(path);
  if (auto readable = file->read({0, 0}); !readable) return fail(readable.error());
  if (file->size() % kSectorBytes != tls::Sha256::kBytes) {
    return fail(
        Errc::kInvalidArgument,
        "has no checksum, so it is either truncated or a copy of etcd's member/snap/db, which can lack "
        "acknowledged writes; create the file with \"etcdctl snapshot save FILE\"");
  }
  const std::uint64_t bytes = file->size() - tls::Sha256::kBytes;
  tls::Sha256 digest;
  for (std::uint64_t offset = 0; offset < bytes; offset += limits::kMiB) {
    const auto piece = file->read({offset, std::min<std::size_t>(limits::kMiB, bytes - offset)});
    if (!piece) return fail(piece.error());
    digest.add(*piece);
  }
  const auto checksum = file->read({bytes, tls::Sha256::kBytes});
  if (!checksum) return fail(checksum.error());
  if (*checksum != digest.finish()) return damaged_snapshot("its checksum does not match");
  return SnapshotFile{[file](Extent extent) { return file->read(extent); }, bytes, *checksum};
}

}  // namespace holdfast::server
