#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/authority.h"
#include "tests/catch.h"
#include "tests/streams/split_client.h"

namespace holdfast::test {

/// The seeds of a property test. HOLDFAST_SPLIT_SEEDS=N runs the first N instead of the first 20.
inline std::vector<std::uint64_t> split_seeds() {
  const char* const wanted = std::getenv("HOLDFAST_SPLIT_SEEDS");
  std::vector<std::uint64_t> seeds(wanted ? std::stoul(wanted) : 20);
  for (std::size_t i = 0; i < seeds.size(); ++i) seeds[i] = i + 1;
  return seeds;
}

/// Letters in no repeating pattern, so that a lost, repeated or overwritten byte shows. The size is between 4
/// bytes and 256 KiB, and the text is also valid base64.
inline std::string random_letters(Random& random) {
  std::string text(4 * random.between(1, std::uint64_t{1} << random.between(4, 16)), '\0');
  for (char& c : text) c = static_cast<char>('a' + random.below(26));
  return text;
}

/// Both ends' TLS settings, or plaintext.
class Transport {
 public:
  explicit Transport(bool uses_tls) : uses_tls_(uses_tls) {}

  net::Encryption server(bool between_members = false) const {
    if (!uses_tls_) return {};
    return encryption({.files = files_,
                       .callers = tls::Settings::Callers::kMustBeCertified,
                       .between_members = between_members});
  }
  const tls::Files* client() const { return uses_tls_ ? &files_ : nullptr; }

 private:
  const bool uses_tls_;
  TemporaryDirectory directory_;
  Authority authority_{directory_, "split"};
  const tls::Files files_ = authority_.files("n1", kServer);
};

}  // namespace holdfast::test
