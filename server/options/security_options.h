#pragma once

#include <string>
#include <vector>

#include "server/options/option_values.h"

namespace holdfast::server {

/// The options of the shared secret.
std::vector<OptionValue> options_of_peer_secret();
/// The options of the initial users.
std::vector<OptionValue> options_of_users();

/// Errors: kInvalidArgument if an option of the initial users lacks an option that it requires.
Result<void> check_users(const Options& options);

/// Reads both files. A missing or empty extra file stands for no extra secret.
/// Errors: kInvalidArgument, which names the file and nothing of its content.
Result<peer::Keyring::Secrets> read_peer_secrets(const PeerSecretFiles& files);

}  // namespace holdfast::server
