#pragma once

#include <kj/async.h>
#include <kj/debug.h>
#include <kj/string.h>

#include <cstdint>
#include <string_view>
#include <vector>

#include "bench/connections.h"
#include "bench/load.h"
#include "bench/recorder.h"

/// The API's calls, as the raw loads make them.
namespace holdfast::bench {

/// Why a call failed; none: it succeeded.
using Failure = kj::Maybe<kj::String>;

/// Longer than any run: for loads that do not measure how leases expire.
constexpr milliseconds kLongTtl{600'000};
/// The size hint of a small request; without one, each takes 8 KiB.
constexpr capnp::MessageSize kSmall{32, 0};

template <typename Response>
Failure failure_of(Response&& response) {
  auto outcome = response.getOutcome();
  if (outcome.isOk()) return nullptr;
  return kj::str(outcome.getError().getMessage());
}

/// A promise's exception as a failure.
inline kj::Promise<Failure> catch_failure(kj::Promise<Failure> call) {
  return call.catch_([](kj::Exception&& e) { return Failure(kj::str(e.getDescription())); });
}

void record(Recorder& recorder, const Failure& failure, Instant due, Instant now, std::uint64_t weight = 1);

inline capnp::Data::Reader bytes_of(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}

/// What goes with every call.
void fill_call(const Load& load, schema::Call::Builder call);

capnp::Request<schema::Config::PutParams, schema::Config::PutResults> put_request(
    const Load& load, schema::Config::Client& config, std::string_view key, std::string_view value);
/// Errors: a kj exception, since a run cannot do without the lease.
kj::Promise<std::uint64_t> grant(const Load& load, Services& services, milliseconds ttl);
kj::Promise<Failure> revoke(const Load& load, Services& services, std::uint64_t lease);
/// Fails also if one of the leases has expired.
kj::Promise<Failure> keep_alive(const Load& load, Services& services,
                                const std::vector<std::uint64_t>& leases);
kj::Promise<Failure> register_instance(const Load& load, Services& services, kj::StringPtr service,
                                       kj::StringPtr id, std::uint64_t lease);
kj::Promise<Failure> deregister_instance(const Load& load, Services& services, kj::StringPtr service,
                                         kj::StringPtr id, std::uint64_t lease);

}  // namespace holdfast::bench
