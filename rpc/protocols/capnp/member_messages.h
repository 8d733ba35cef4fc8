#pragma once

#include <cstdint>
#include <memory>

#include "base/blob.h"
#include "base/result.h"
#include "rpc/other_members.h"
#include "rpc/protocols/capnp/api_method.h"
#include "schema/member_call.capnp.h"

/// Calls and answers between members as bytes: schema/member_call.capnp.
namespace holdfast::rpc {

void write_caller(const Caller& caller, schema::Caller::Builder out);
Caller read_caller(schema::Caller::Reader in);

Blob encode_member_call(const Request& request, const CallOptions& options);

struct MemberCall {
  const ApiMethod* method = nullptr;  ///< null: this version does not have it
  Result<Request> request;
  CallOptions options;             ///< without the caller
  std::shared_ptr<Caller> caller;  ///< the connection is a number of the calling member's; owner: this
};
/// Errors: kCorrupt.
Result<MemberCall> decode_member_call(const Blob& call);

Blob encode_member_answer(const ApiMethod& method, const Result<Answer>& answer, UserId token_user = {},
                          Revision revision = {});
Blob encode_unknown_method();
/// Errors in `answer`: the other member's; kNotEnabled if its version has no such method; kCorrupt.
ForwardResult decode_member_answer(const ApiMethod& method, const Blob& answer);

}  // namespace holdfast::rpc
