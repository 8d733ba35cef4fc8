# House rules that a machine can check.

# A check that needs no build and takes seconds. CI runs these checks first.
function(holdfast_lint_test name)
  add_test(NAME "style: ${name}" COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties("style: ${name}" PROPERTIES LABELS "lint;style" TIMEOUT 300)
endfunction()
set(python ${Python3_EXECUTABLE} -B)

foreach(rule include_edges sizes banned_words folder_readmes headers shared_names one_way_in log_events python_types
        method_members python_lint shell_lint)
  holdfast_lint_test(${rule} ${python} tests/style/check.py ${rule})
endforeach()
holdfast_lint_test(formatting ${python} scripts/format --check)
set_tests_properties("style: formatting" PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties("style: shell_lint" PROPERTIES SKIP_REGULAR_EXPRESSION "^skipped: ")
holdfast_lint_test(manual_links ${python} tests/style/links.py)
holdfast_lint_test(unchecked_files ${python} tests/style/unchecked.py)

# These checks first download or compile their dependencies.
set(npm_tools ${CMAKE_BINARY_DIR}/sdk/js/tools)
add_test(NAME "style: javascript" COMMAND ${python} tests/style/javascript.py ${npm_tools} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties("style: javascript" PROPERTIES LABELS style TIMEOUT 1200 PROCESSORS 3)
holdfast_background_test(style "style: go_benchmarks_vet" ${python} tests/style/check.py go_benchmarks_vet)
set_tests_properties("style: go_benchmarks_vet" PROPERTIES RESOURCE_LOCK go_cache)
holdfast_process_tests(style chart)

# The rules themselves can fail.
holdfast_process_tests(style build_resources check format links report requirements scripts toolchain unchecked zombies)
set_property(TEST "style: unchecked" APPEND PROPERTY ENVIRONMENT HOLDFAST_NPM_DIR=${npm_tools})

# The result does not depend on the preset.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  holdfast_background_test(style "style: clang-tidy" ${python} tests/style/clang_pass.py ${CMAKE_BINARY_DIR})
endif()
