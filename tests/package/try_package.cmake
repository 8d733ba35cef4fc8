cmake_minimum_required(VERSION 4.4)

function(run)
  execute_process(COMMAND ${ARGN} RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(NOT status EQUAL 0)
    message(FATAL_ERROR "${ARGN}\n${output}\nended with ${status}")
  endif()
endfunction()

file(REMOVE_RECURSE ${WORK})
run(${CMAKE_COMMAND} --install ${BUILD} --component sdk --prefix ${WORK}/prefix)
run(${CMAKE_COMMAND} --install ${BUILD} --component runtime --prefix ${WORK}/prefix)

function(expect_rejection compiler flags)
  execute_process(COMMAND ${CMAKE_COMMAND} --fresh -G ${GENERATOR} -S ${CMAKE_CURRENT_LIST_DIR}/user -B ${WORK}/rejected
                          -DCMAKE_CXX_COMPILER=${compiler} -DCMAKE_CXX_FLAGS=${flags} -DCMAKE_PREFIX_PATH=${WORK}/prefix
                  RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(status EQUAL 0 OR NOT output MATCHES "Holdfast needs GCC 16 or later")
    message(FATAL_ERROR "the package must reject ${compiler} ${flags}:\n${output}")
  endif()
endfunction()

# Debian's GCC is too old, and so is its standard library for a current clang.
expect_rejection(/usr/bin/g++ "")
execute_process(COMMAND /usr/bin/g++ -print-file-name= OUTPUT_VARIABLE old_gcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
expect_rejection(clang++-22 --gcc-install-dir=${old_gcc})

# Nothing of the inside gets out.
file(GLOB_RECURSE installed RELATIVE ${WORK}/prefix ${WORK}/prefix/*.h)
if(NOT "include/holdfast/client.h" IN_LIST installed)
  message(FATAL_ERROR "holdfast/client.h was not installed")
endif()
foreach(header ${installed})
  if(NOT header MATCHES "^include/holdfast/[a-z_]+\\.h$")
    message(FATAL_ERROR "${header} was installed")
  endif()
endforeach()

# The examples of the library's pages are part of the project.
set(pages ${DOCS}/../client/cpp/README.md)
execute_process(COMMAND ${PYTHON} ${CMAKE_CURRENT_LIST_DIR}/page_examples.py ${pages}
                OUTPUT_FILE ${WORK}/examples.cc RESULT_VARIABLE status)
if(NOT status EQUAL 0)
  message(FATAL_ERROR "the examples of ${pages} cannot be extracted")
endif()

run(${CMAKE_COMMAND} -G ${GENERATOR} -S ${PROJECT} -B ${WORK}/build -DCMAKE_CXX_COMPILER=${COMPILER}
    "-DCMAKE_CXX_FLAGS=${FLAGS}" -DCMAKE_PREFIX_PATH=${WORK}/prefix -DEXAMPLES=${WORK}/examples.cc
    -DCMAKE_BUILD_RPATH=${WORK}/prefix/lib/holdfast)
run(${CMAKE_COMMAND} --build ${WORK}/build)
run(${WORK}/build/program)
run(${CMAKE_COMMAND} -E env HOLDFAST_BIN=${BUILD}/bin ${WORK}/build/examples)

execute_process(COMMAND ${CMAKE_COMMAND} --build ${WORK}/build --target ignored_lock RESULT_VARIABLE status
                OUTPUT_VARIABLE output ERROR_VARIABLE output)
if(status EQUAL 0 OR NOT output MATCHES "nodiscard")
  message(FATAL_ERROR "a lock that is not kept must be worth a warning:\n${output}")
endif()
