#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include "base/result.h"
#include "holdfast/result.h"

namespace holdfast::sdk {

/// Decides when a cache file is written or deleted, and does so on its own thread. With an empty path, it
/// does nothing. Thread: any, but start() and close() belong to the owner of the settings or the resolver.
class CacheWriter {
 public:
  /// Writes the file. `is_deleted`: a denial has deleted the last file. Returns: false if the file needed no
  /// write.
  using Save = std::function<Result<bool>(bool is_deleted)>;

  CacheWriter(const std::string& path, Save save, std::function<void(std::string)> warn);

  /// The path is absolute, because the program may change its working directory.
  const std::string& path() const { return path_; }
  /// Errors: kUnavailable.
  client::Result<void> start();
  void data_changed();
  /// Reports a failure of a read or a watch. If the permission was denied, the file is deleted, because a
  /// restart during an outage would otherwise restore the access.
  void source_failed(client::Errc code);
  /// Writes the file again if a denial has deleted it.
  void source_succeeded();
  /// Like source_failed(), for the first read. Rejected credentials also delete the file.
  void start_failed(client::Errc code);
  /// Waits for the last write or the deletion. Must be called before the destructor.
  void close();

 private:
  void run();
  void remove_file();

  const std::string path_;
  const Save save_;
  const std::function<void(std::string)> warn_;
  std::thread thread_;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  bool is_unsaved_ = false;
  bool is_denied_ = false;
  bool needs_removal_ = false;
  bool is_closed_ = false;
};

}  // namespace holdfast::sdk
