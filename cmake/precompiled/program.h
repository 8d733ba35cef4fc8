// The public client library, CLI11 and JSON, for small programs.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "holdfast/client.h"
