# Installs the npm packages of the web console or the TypeScript SDK outside the source tree. Include this file in a
# script, or run it to install the test tools too and to fail if that is not possible:
#   cmake -DSOURCE=console -DMODULES=dir -P NpmInstall.cmake
cmake_minimum_required(VERSION 4.4)

# holdfast_npm_install(SOURCE MODULES SECONDS ERROR [option...]): runs "npm ci" in MODULES for at most SECONDS, unless
# MODULES already has the packages of the lock file in SOURCE. Sets the variable ERROR to the reason for a failure, or to
# an empty string.
function(holdfast_npm_install source modules seconds error)
  set(${error} "" PARENT_SCOPE)
  file(SHA256 ${source}/package-lock.json lock_hash)
  set(stamp ${modules}/node_modules/.installed-${lock_hash})
  file(LOCK ${modules}.lock GUARD FUNCTION)

  find_program(NODE node)
  find_program(NPM npm)
  if(NOT NODE OR NOT NPM)
    set(${error} "Node.js or npm is not installed. Install Node.js 26 or later, with npm." PARENT_SCOPE)
    return()
  endif()
  execute_process(COMMAND ${NODE} -p process.versions.node OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(version VERSION_LESS 26)
    set(${error} "Node.js 26 or later is required, but ${NODE} is version ${version}." PARENT_SCOPE)
    return()
  endif()
  if(EXISTS ${stamp})
    return()
  endif()

  message(STATUS "Installing the npm packages of ${source}")
  file(REMOVE_RECURSE ${modules})
  file(COPY ${source}/package.json ${source}/package-lock.json DESTINATION ${modules})
  # By default, npm waits for minutes if the registry is unreachable. No package needs its install script.
  execute_process(COMMAND ${NPM} ci ${ARGN} --ignore-scripts --prefer-offline --no-audit --no-fund --no-update-notifier
                          --fetch-retries=1 --fetch-retry-mintimeout=500 --fetch-timeout=15000
                  WORKING_DIRECTORY ${modules} TIMEOUT ${seconds}
                  RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(status EQUAL 0 AND EXISTS ${modules}/node_modules/esbuild)
    # esbuild's program is an optional dependency, so npm succeeds even if that download fails.
    execute_process(COMMAND ${NODE} -e "require('esbuild').transformSync('')" WORKING_DIRECTORY ${modules}
                    RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
  endif()
  if(status EQUAL 0)
    file(TOUCH ${stamp})
  else()
    string(REPLACE "\n" "\n " output "${output}") # message() does not wrap indented lines
    set(${error} "npm could not install the packages (${status}):\n ${output}" PARENT_SCOPE)
  endif()
endfunction()

if(CMAKE_SCRIPT_MODE_FILE STREQUAL CMAKE_CURRENT_LIST_FILE)
  holdfast_npm_install(${SOURCE} ${MODULES} 540 error --include=dev)
  if(error)
    message(FATAL_ERROR "${error}")
  endif()
endif()
