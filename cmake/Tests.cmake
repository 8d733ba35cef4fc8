# How the tests are built and scheduled.
# The distribution's Python is the one that scripts/deps installs, and is faster than a typical local build.
if(NOT DEFINED Python3_EXECUTABLE AND EXISTS /usr/bin/python3)
  set(Python3_EXECUTABLE /usr/bin/python3)
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Larger units compile faster in total, but take longer to rebuild after an edit.
set(HOLDFAST_JOINED_BYTES 500000)

# holdfast_join_sources(TARGET): in a unity build, replaces the target's sources by a few units that
# tests/join_sources.py generates. Sources with SKIP_UNITY_BUILD_INCLUSION are compiled alone.
function(holdfast_join_sources target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  if(NOT CMAKE_UNITY_BUILD)
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  set(compiled)
  set(joined)
  set(total 0)
  foreach(source ${sources})
    get_filename_component(path ${source} ABSOLUTE)
    get_source_file_property(is_alone ${path} SKIP_UNITY_BUILD_INCLUSION)
    if(is_alone)
      list(APPEND compiled ${path})
    else()
      list(APPEND joined ${path})
      file(SIZE ${path} bytes)
      math(EXPR total "${total} + ${bytes}")
    endif()
  endforeach()

  math(EXPR last "${total} / ${HOLDFAST_JOINED_BYTES}")
  set(before 0)
  foreach(path ${joined})
    math(EXPR unit "${before} * (${last} + 1) / ${total}")
    list(APPEND unit_${unit} ${path})
    file(SIZE ${path} bytes)
    math(EXPR before "${before} + ${bytes}")
  endforeach()
  foreach(unit RANGE ${last})
    set(output ${CMAKE_CURRENT_BINARY_DIR}/${target}_${unit}.cc)
    set(script ${PROJECT_SOURCE_DIR}/tests/join_sources.py)
    add_custom_command(OUTPUT ${output} COMMAND ${Python3_EXECUTABLE} ${script} ${output} ${unit_${unit}}
                       DEPENDS ${script} ${unit_${unit}} VERBATIM)
    list(APPEND compiled ${output})
  endforeach()
  # Without a target of their own, the units would be generated only after all linked libraries were built.
  add_custom_target(${target}_units DEPENDS ${compiled})
  add_dependencies(${target} ${target}_units)
  set_target_properties(${target} PROPERTIES SOURCES "${compiled}")
endfunction()

# Most tests spend their time waiting, so scripts/test gives ctest four slots per core. A test of real processes takes
# one slot (ctest's PROCESSORS), and a test that computes takes more.

# holdfast_background_test(LABEL NAME COMMAND...): runs a compiler or an analyzer that starts no server. With a low priority,
# it uses the CPU time that other tests leave idle, and cannot starve their servers. It can wait minutes for that time, so the
# command must have no timeout of its own. That excludes NpmInstall.cmake.
function(holdfast_background_test label name)
  add_test(NAME ${name} COMMAND nice ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS ${label} COST 100 TIMEOUT 5000)
endfunction()

# holdfast_compiler_tests(NAME...): tests that run a complete build. They would starve the servers of other tests, so they
# run alone, and should use all cores.
function(holdfast_compiler_tests)
  set_tests_properties(${ARGN} PROPERTIES RUN_SERIAL ON COST 1000 TIMEOUT 3000)
endfunction()

# holdfast_test(NAME [TIMEOUT seconds] [REAL_TIME | ALONE] [PRECOMPILED header] [SOURCES file...] [EXCLUDE file...]
#               [LINK library...])
# Builds the folder's sources and SOURCES into the Catch2 program test_NAME. Each test case is a ctest test with the
# label NAME, which needs a line in tests/labels.txt.
# REAL_TIME: the cases wait on the real clock. ALONE: the cases compare rates, so no other test runs at the same time.
function(holdfast_test name)
  cmake_parse_arguments(ARG "REAL_TIME;ALONE" "TIMEOUT;PRECOMPILED" "SOURCES;EXCLUDE;LINK" TIMEOUT 300 PRECOMPILED test ${ARGN})
  holdfast_sources(sources)
  list(TRANSFORM ARG_EXCLUDE PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(REMOVE_ITEM sources "" ${ARG_EXCLUDE})
  add_executable(test_${name} ${sources} ${ARG_SOURCES})
  holdfast_join_sources(test_${name})
  target_link_libraries(test_${name} PRIVATE ${ARG_LINK} holdfast_catch holdfast_warnings)
  holdfast_use_precompiled(test_${name} ${ARG_PRECOMPILED})
  set(slots 3)
  if(ARG_REAL_TIME)
    set(slots 1)
  endif()
  catch_discover_tests(test_${name} TEST_PREFIX "${name}: "
                       PROPERTIES LABELS ${name} TIMEOUT ${ARG_TIMEOUT} PROCESSORS ${slots} RUN_SERIAL ${ARG_ALONE}
                                  SKIP_REGULAR_EXPRESSION "skipped: ")
endfunction()

# holdfast_process_tests(LABEL FILE...): runs FILE_test.py of the current folder as one test, against the real programs.
# The tests start Python many times, so Python caches its bytecode even if the environment turns that off.
function(holdfast_process_tests label)
  foreach(file ${ARGN})
    add_test(NAME "${label}: ${file}" COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/run_unittest.py ${file}_test
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    # COST starts these long tests before the short Catch2 cases, which then fill the slots at the end of a run.
    set_tests_properties(
      "${label}: ${file}"
      PROPERTIES LABELS ${label} TIMEOUT 600 COST 10 SKIP_RETURN_CODE 77 ENVIRONMENT
                 "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/cluster;PYTHONDONTWRITEBYTECODE=")
  endforeach()
endfunction()

# The command that runs a file of Node.js tests. It exits with 77 if all cases were skipped.
set(HOLDFAST_NODE_TEST ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/run_suite.py node)
