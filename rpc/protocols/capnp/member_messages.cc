#include "rpc/protocols/capnp/member_messages.h"

#include <capnp/message.h>

#include <string>
#include <utility>

#include "schema/fields.h"
#include "schema/member_call.capnp.h"
#include "state/message.h"

namespace holdfast::rpc {

namespace {

/// Most calls and answers need no other memory.
struct ShortMessage {
  capnp::word space[128] = {};
  capnp::MallocMessageBuilder builder{kj::arrayPtr(space, 128)};
};

}  // namespace

void write_caller(const Caller& caller, schema::Caller::Builder out) {
  out.setAddress(as_text(caller.address));
  if (!caller.token_hash.empty()) {
    out.setTokenHash(as_data(caller.token_hash));
    out.setProven(caller.proven.value());
    out.setProvenAt(caller.proven_at);
    out.setLasts(caller.lasts);
  }
  if (caller.user.empty() && caller.names.empty()) return;
  out.setUser(as_text(caller.user));
  write_texts(caller.names, out.initNames(static_cast<unsigned>(caller.names.size())));
}

Caller read_caller(schema::Caller::Reader in) {
  return {.address = string_of(in.getAddress()),
          .user = string_of(in.getUser()),
          .names = read_texts(in.getNames()),
          .token_hash = string_of(in.getTokenHash()),
          .lasts = in.getLasts(),
          .proven = UserId(in.getProven()),
          .proven_at = in.getProvenAt()};
}

Blob encode_member_call(const Request& request, const CallOptions& options) {
  const ApiMethod& method = method_for(request);
  ShortMessage message;
  auto call = message.builder.initRoot<schema::MemberCall>();
  call.setInterfaceId(method.interface_id);
  call.setMethod(method.number);
  call.setConnection(options.connection());
  if (options.caller) write_caller(*options.caller, call.initCaller());
  call.setTerm(options.term.value());
  method.write(request, options, call.getParams());
  return state::blob_of(message.builder);
}

Result<MemberCall> decode_member_call(const Blob& call) {
  return state::read_message<schema::MemberCall>(
      call, [](schema::MemberCall::Reader in) -> Result<MemberCall> {
        const ApiMethod* const method = find_method(in.getInterfaceId(), in.getMethod());
        if (!method || method->local) return MemberCall{nullptr, fail(Errc::kNotEnabled, {}), {}, {}};
        MemberCall found{method, method->read(in.getParams()),
                         read_options(method->read_call(in.getParams())),
                         std::make_shared<Caller>(read_caller(in.getCaller()))};
        found.options.reach = Reach::kThisMember;
        found.caller->connection = in.getConnection();
        // A member's own call. The released versions name no caller either, but do name its connection.
        if (!in.hasCaller() && in.getConnection() == 0) found.caller = nullptr;
        found.options.term = Term(in.getTerm());
        return found;
      });
}

Blob encode_member_answer(const ApiMethod& method, const Result<Answer>& answer, UserId token_user,
                          Revision revision) {
  ShortMessage message;
  auto out = message.builder.initRoot<schema::MemberAnswer>();
  out.setTokenUser(token_user.value());
  out.setRevision(revision.value());
  method.fill(answer, out.initResults());
  return state::blob_of(message.builder);
}

Blob encode_unknown_method() {
  ShortMessage message;
  message.builder.initRoot<schema::MemberAnswer>().setUnknownMethod();
  return state::blob_of(message.builder);
}

ForwardResult decode_member_answer(const ApiMethod& method, const Blob& answer) {
  UserId token_user;
  Revision revision;
  const auto read = [&](schema::MemberAnswer::Reader in) -> Result<Answer> {
    if (!in.isResults()) {
      return fail(Errc::kNotEnabled,
                  "the leader runs a version that does not support this request, so nothing was changed; "
                  "upgrade the leader");
    }
    token_user = UserId(in.getTokenUser());
    revision = Revision(in.getRevision());
    return method.parse(in.getResults());
  };
  ForwardResult result{ForwardResult::Fate::kAnswered,
                       state::read_message<schema::MemberAnswer>(answer, read)};
  result.token_user = token_user;
  result.revision = revision;
  return result;
}

}  // namespace holdfast::rpc
