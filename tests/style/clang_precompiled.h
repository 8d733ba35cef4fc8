#pragma once

// What clang's pass reads once instead of with every file: others' headers and generated ones, never ours.
#include <capnp/rpc-twoparty.h>
#include <capnp/serialize-async.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <asio.hpp>
#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <tl/expected.hpp>
#include <variant>
#include <vector>

#include "schema/api.capnp.h"
#include "schema/command.capnp.h"
#include "schema/peer.capnp.h"
#include "schema/snapshot.capnp.h"
#include "tests/catch.h"
