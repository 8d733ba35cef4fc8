#include "rpc/protocols/http/errors.h"

#include "base/json_string.h"
#include "rpc/protocols/http/gateway/etcd_exchange.h"
#include "rpc/protocols/http/transport/headers.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "schema/error.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::chrono::seconds kDefaultRetryAfter{2};

Errc code_of_rejection(unsigned status) {
  switch (status) {
    case 403:
      return Errc::kPermissionDenied;
    case 408:
      return Errc::kUnavailable;
    case 413:
    case 431:
      return Errc::kLimitExceeded;
    case 500:
      return Errc::kUnknown;
    case 503:
      return Errc::kOverloaded;
    default:
      return Errc::kInvalidArgument;
  }
}

std::string coded_body(const Error& error) {
  std::string body = R"({"error":)";
  write_json(error, body);
  return body + "}\n";
}

}  // namespace

std::string rejection_body(ErrorFormat format, unsigned status, std::string_view message) {
  if (format == ErrorFormat::kPlain) return std::string(message);
  if (format == ErrorFormat::kCoded) return coded_body({code_of_rejection(status), std::string(message)});
  if (format == ErrorFormat::kEtcd) {
    return error_text({status == 404 ? etcd::Code::kNotFound : etcd::Code::kUnimplemented,
                       reason_phrase(status).cStr() + (": " + std::string(message))});
  }
  std::string body = R"({"error":)";
  write_json_string(message, body);
  return body + "}\n";
}

kj::HttpHeaders rejection_headers(ErrorFormat format) {
  return format == ErrorFormat::kPlain ? inert_headers(kPlainTextType) : content_headers("application/json");
}

kj::Promise<void> send_rejection(Response& response, ErrorFormat format, unsigned status,
                                 std::string_view message) {
  return send_answer(response, rejection_headers(format), status, rejection_body(format, status, message));
}

unsigned status_of(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
      return 400;
    case Errc::kNotLoggedIn:
    case Errc::kInvalidToken:
    case Errc::kWrongPassword:
      return 401;
    case Errc::kPermissionDenied:
      return 403;
    case Errc::kLimitExceeded:
      return 413;
    case Errc::kKeyNotFound:
    case Errc::kLeaseNotFound:
    case Errc::kServiceNotFound:
    case Errc::kInstanceNotFound:
    case Errc::kLockNotFound:
    case Errc::kMemberNotFound:
    case Errc::kFutureRevision:
    case Errc::kUserNotFound:
    case Errc::kRoleNotFound:
    case Errc::kNotGranted:
      return 404;
    case Errc::kRevisionMismatch:
    case Errc::kLockHeld:
    case Errc::kNotHolder:
    case Errc::kWaitTimedOut:
    case Errc::kCancelled:
    case Errc::kMemberExists:
    case Errc::kNotCaughtUp:
    case Errc::kChangeInProgress:
    case Errc::kWouldLoseQuorum:
    case Errc::kNotEnabled:
    case Errc::kHistoryChanged:
    case Errc::kLeaseExists:
    case Errc::kAuthOff:
    case Errc::kUserExists:
    case Errc::kRoleExists:
    case Errc::kWouldLockOut:
      return 409;
    case Errc::kCompacted:
      return 410;
    case Errc::kSessionWindowFull:
    case Errc::kNotLeader:
    case Errc::kUnavailable:
    case Errc::kOverloaded:
    case Errc::kNotCommitted:
    case Errc::kStopping:
      return 503;
    case Errc::kDiskFull:
      return 507;
    case Errc::kUnknown:
      return 504;
    case Errc::kWrongCluster:
    case Errc::kCorrupt:
    case Errc::kStorage:
    case Errc::kStateDiffers:
      break;
  }
  return 500;
}

kj::Promise<void> send_error(Response& response, const Error& error, unsigned status) {
  if (status == 0) status = status_of(error.code);
  kj::HttpHeaders headers = content_headers("application/json");
  if (error.code == Errc::kOverloaded && status == status_of(error.code))
    headers.add("Retry-After", kj::str(kDefaultRetryAfter.count()));
  if (status == 401) {
    // Some clients read only the first challenge, and Python ignores Basic without a realm. A browser caches
    // Basic credentials and adds them to the requests of any page, which refusal_of_page() guards against.
    headers.add("WWW-Authenticate", R"(Basic realm="holdfast", charset="UTF-8")");
    headers.add("WWW-Authenticate", "Bearer");
  }
  return send_answer(response, headers, status, coded_body(error));
}

Error body_too_large(std::size_t most) {
  // Terraform and OpenTofu look for "too large", and then split their state into several keys.
  return {Errc::kLimitExceeded, "the request is too large: the limit is " + std::to_string(most) + " bytes"};
}

Error error_of(const kj::Exception& exception) {
  if (auto refusal = access_refusal_in(exception)) return *refusal;
  const Errc code =
      exception.getType() == kj::Exception::Type::OVERLOADED ? Errc::kOverloaded : Errc::kUnknown;
  return {code, std::string("the request was aborted: ") + exception.getDescription().cStr()};
}

}  // namespace holdfast::rpc::http
