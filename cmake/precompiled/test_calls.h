// Catch2 and calls.h.
#pragma once

#include "cmake/precompiled/calls.h"
#include "tests/catch.h"
