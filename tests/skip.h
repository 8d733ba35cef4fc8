#pragma once

#include <cstdio>

#include "tests/catch.h"

#if __has_include(<catch2/interfaces/catch_interfaces_capture.hpp>)
#include <catch2/interfaces/catch_interfaces_capture.hpp>
#endif

/// Ends a Catch2 test case as skipped unless `condition` is true. `reason` is a string literal.
///
/// It must be the first statement of the case, which tests/style/report_test.py checks. ctest ignores the
/// exit status of a test that prints this line, so a failure before the line would be hidden.
#define SKIP_UNLESS(condition, reason)                                                                  \
  do {                                                                                                  \
    if (!(condition)) {                                                                                 \
      std::printf("skipped: %s: %s\n", Catch::getResultCapture().getCurrentTestName().c_str(), reason); \
      return;                                                                                           \
    }                                                                                                   \
  } while (false)
