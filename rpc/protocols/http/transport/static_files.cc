#include "rpc/protocols/http/transport/static_files.h"

#include <functional>

namespace holdfast::rpc::http {

StaticFiles::StaticFiles(std::initializer_list<File> files) {
  for (const File& file : files) {
    const auto etag = kj::str('"', kj::hex(std::hash<std::string_view>()(file.bytes)), '"');
    files_.emplace(file.path, TaggedFile{file, etag.cStr()});
  }
}

kj::Promise<void> StaticFiles::serve(const HttpRequest& request, Response& response,
                                     kj::HttpHeaders headers) const {
  const auto& [file, etag] = files_.at(request.path);
  headers.add("ETag", etag.c_str());
  headers.add("Cache-Control", "no-cache");  // an upgrade changes the file but not its URL
  headers.add("X-Content-Type-Options", "nosniff");
  // The header can list several tags, and a proxy that compresses the file adds the prefix W/.
  const std::string_view cached = find_header(request.headers, "If-None-Match").value_or("");
  if (cached == "*" || cached.find(etag) != std::string_view::npos) {
    response.send(304, "Not Modified", headers, std::uint64_t{0});
    return kj::READY_NOW;
  }
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, file.content_type);
  auto out = response.send(200, "OK", headers, file.bytes.size());
  auto sent = out->write(file.bytes.data(), file.bytes.size());
  return sent.attach(kj::mv(out));
}

}  // namespace holdfast::rpc::http
