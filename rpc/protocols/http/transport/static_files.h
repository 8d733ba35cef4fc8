#pragma once

#include <kj/compat/http.h>

#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "rpc/protocols/http/transport/request.h"

namespace holdfast::rpc::http {

/// Serves files that are embedded in the program. A path is only a key in a map, so no request can reach the
/// file system. Immutable after construction.
class StaticFiles {
 public:
  /// The texts must outlive the StaticFiles.
  struct File {
    std::string_view path;
    kj::StringPtr content_type;
    std::string_view bytes;
  };

  StaticFiles(std::initializer_list<File> files);

  bool contains(std::string_view path) const { return files_.contains(path); }
  /// Responds to GET or HEAD, with status 304 if the client's copy is current. The response
  /// includes `headers`.
  /// Requires: contains(request.path).
  kj::Promise<void> serve(const HttpRequest& request, Response& response, kj::HttpHeaders headers) const;

 private:
  struct TaggedFile {
    File file;
    std::string etag;
  };

  std::map<std::string_view, TaggedFile> files_;
};

}  // namespace holdfast::rpc::http
