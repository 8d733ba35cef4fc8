#include "rpc/http/fair_encoding.h"

#include <utility>

#include "rpc/methods/page.h"

namespace holdfast::rpc::http {

kj::Promise<bool> encode_in_turn(Client& client, const std::string& text, Callback<bool()> encode) {
  auto result = kj::newPromiseAndFulfiller<bool>();
  ServiceContext& context = client.context;
  context.answers.add(
      client.options().connection(), kCostOfPage,
      [&context, &text, encode = std::move(encode), done = kj::mv(result.fulfiller)]() mutable {
        if (!done->isWaiting()) return;
        const std::size_t before = text.size();
        done->rejectIfThrows([&] { done->fulfill(encode()); });
        context.charge_bytes(text.size() - before);
      });
  return kj::mv(result.promise);
}

}  // namespace holdfast::rpc::http
