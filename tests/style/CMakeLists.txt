# House rules that a machine can check.
function(holdfast_style_test name)
  add_test(NAME "style: ${name}" COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties("style: ${name}" PROPERTIES LABELS style TIMEOUT 300)
endfunction()
set(python ${Python3_EXECUTABLE} -B)

foreach(rule include_edges sizes banned_words folder_readmes headers shared_names one_way_in log_events formatting python_types
        python_lint shell_lint)
  holdfast_style_test(${rule} ${python} tests/style/check.py ${rule})
endforeach()
holdfast_style_test(manual_links ${python} tests/style/links.py)

# The rules themselves can fail.
holdfast_process_tests(style build_resources check links report scripts)

# The result does not depend on the preset.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  holdfast_style_test("clang takes every file" ${python} tests/style/clang_pass.py ${CMAKE_BINARY_DIR})
  holdfast_compiler_tests("style: clang takes every file")
endif()
