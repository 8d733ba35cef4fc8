// Catch2 and standard.h.
#pragma once

#include "cmake/precompiled/standard.h"
#include "tests/catch.h"
