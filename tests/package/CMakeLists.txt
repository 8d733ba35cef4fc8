# What an installed SDK is to a project that knows nothing of this tree: install it, find it, build, run.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME "package: an external project finds, builds and runs against the installed SDK"
         COMMAND ${CMAKE_COMMAND} -DBUILD=${CMAKE_BINARY_DIR} -DPROJECT=${CMAKE_CURRENT_SOURCE_DIR}/project
                 -DWORK=${CMAKE_CURRENT_BINARY_DIR}/work -DGENERATOR=${CMAKE_GENERATOR}
                 -DCOMPILER=${CMAKE_CXX_COMPILER} "-DFLAGS=${CMAKE_CXX_FLAGS}"
                 -DPYTHON=${Python3_EXECUTABLE} -DDOCS=${CMAKE_SOURCE_DIR}/docs
                 -P ${CMAKE_CURRENT_SOURCE_DIR}/try_package.cmake)
set_tests_properties("package: an external project finds, builds and runs against the installed SDK"
                     PROPERTIES LABELS package)
holdfast_compiler_tests("package: an external project finds, builds and runs against the installed SDK")

if(CMAKE_BUILD_TYPE STREQUAL Release)
  # The artifacts must be readable by everyone, whatever the umask of the build is.
  add_test(NAME "package: build the release"
           COMMAND sh -c [[umask 077 && rm -rf "$1" && exec "$0" --output "$1"]]
                   ${CMAKE_SOURCE_DIR}/scripts/release ${CMAKE_CURRENT_BINARY_DIR}/dist)
  set_tests_properties("package: build the release" PROPERTIES LABELS package FIXTURES_SETUP release TIMEOUT 1500 COST 900)

  holdfast_process_tests(package console_build release_script fetch debian release)
  set(folders PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/sdk PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/kubernetes)
  set_tests_properties("package: release" PROPERTIES ENVIRONMENT_MODIFICATION "${folders}")
  holdfast_process_tests(package migration)
  set_tests_properties("package: migration" PROPERTIES ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/etcd
                                                       FIXTURES_REQUIRED release)
  set_tests_properties("package: fetch" "package: debian" "package: release" PROPERTIES FIXTURES_REQUIRED release TIMEOUT 3000 COST 800)
  holdfast_compiler_tests("package: build the release" "package: fetch" "package: release")
endif()
