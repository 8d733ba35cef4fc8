# How the tests are built and scheduled.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Larger units compile faster in total, but take longer to rebuild after an edit.
set(HOLDFAST_JOINED_BYTES 400000)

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
  set_target_properties(${target} PROPERTIES SOURCES "${compiled}")
endfunction()

# Most tests spend their time waiting, so scripts/test gives ctest four slots per core. A test of real processes takes
# one slot (ctest's PROCESSORS), and a test that computes takes more.

# holdfast_background_test(NAME): a long test that runs under nice. It starts first and uses the CPU time that the
# waiting tests leave.
function(holdfast_background_test name)
  set_tests_properties(${name} PROPERTIES COST 1000 TIMEOUT 4800)
endfunction()

# holdfast_test(NAME [TIMEOUT seconds] [REAL_TIME | ALONE] [EXCLUDE file...] [LINK library...]): builds the folder's sources into the Catch2 program
# test_NAME. Each test case is a ctest test with the label NAME. REAL_TIME: the cases wait on the real clock.
# ALONE: the cases compare rates, so no other test runs at the same time.
function(holdfast_test name)
  cmake_parse_arguments(ARG "REAL_TIME;ALONE" "TIMEOUT" "EXCLUDE;LINK" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  holdfast_sources(sources)
  list(TRANSFORM ARG_EXCLUDE PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(REMOVE_ITEM sources "" ${ARG_EXCLUDE})
  add_executable(test_${name} ${sources})
  holdfast_join_sources(test_${name})
  target_link_libraries(test_${name} PRIVATE ${ARG_LINK} holdfast_catch holdfast_warnings)
  target_precompile_headers(test_${name} REUSE_FROM holdfast_catch)
  set(slots 3)
  if(ARG_REAL_TIME)
    set(slots 2)
  endif()
  catch_discover_tests(test_${name} TEST_PREFIX "${name}: "
                       PROPERTIES LABELS ${name} TIMEOUT ${ARG_TIMEOUT} PROCESSORS ${slots} RUN_SERIAL ${ARG_ALONE})
endfunction()
