# What an installed SDK is to a project that knows nothing of this tree: install it, find it, build, run.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME "package: an external project finds, builds and runs against the installed SDK"
         COMMAND ${CMAKE_COMMAND} -DBUILD=${CMAKE_BINARY_DIR} -DPROJECT=${CMAKE_CURRENT_SOURCE_DIR}/project
                 -DWORK=${CMAKE_CURRENT_BINARY_DIR}/work -DGENERATOR=${CMAKE_GENERATOR}
                 -DCOMPILER=${CMAKE_CXX_COMPILER} "-DFLAGS=${CMAKE_CXX_FLAGS}"
                 -DPYTHON=${Python3_EXECUTABLE} -DDOCS=${CMAKE_SOURCE_DIR}/docs
                 -P ${CMAKE_CURRENT_SOURCE_DIR}/try_package.cmake)
set_tests_properties("package: an external project finds, builds and runs against the installed SDK"
                     PROPERTIES LABELS package TIMEOUT 300)

if(CMAKE_BUILD_TYPE STREQUAL Release)
  holdfast_process_tests(package console_build)
  holdfast_process_tests(package fetch debian)
  set_tests_properties("package: fetch" "package: debian" PROPERTIES TIMEOUT 3000 COST 800)
endif()
