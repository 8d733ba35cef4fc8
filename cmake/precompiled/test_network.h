// Catch2 and network.h.
#pragma once

#include "cmake/precompiled/network.h"
#include "tests/catch.h"
