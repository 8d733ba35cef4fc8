# Collects the dependencies that are missing or older than minimum_versions.txt allows, so that one error names them all.

function(holdfast_unmet_requirement text)
  set_property(GLOBAL APPEND_STRING PROPERTY HOLDFAST_UNMET_REQUIREMENTS "  ${text}\n")
endfunction()

# holdfast_require(NAME FOUND VERSION): accepts an empty VERSION, because some installations do not report one.
function(holdfast_require name found version)
  file(STRINGS ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/minimum_versions.txt row REGEX "^${name} ")
  set(minimum 0)
  set(needed "")
  if(row MATCHES "^[^ ]+ +([^ ]+) +([^ ]+)")
    set(minimum ${CMAKE_MATCH_1})
    string(REGEX REPLACE "^[^/]+$" "the Debian package \\0" source ${CMAKE_MATCH_2})
    set(needed " (needs ${minimum} or later, from ${source})")
  endif()
  if(NOT found)
    holdfast_unmet_requirement("${name} is missing${needed}")
  elseif(version MATCHES "^[0-9]" AND version VERSION_LESS minimum)
    holdfast_unmet_requirement("${name} ${version} is too old${needed}")
  endif()
endfunction()

# holdfast_find_package(NAME [option...]): find_package() is not given the minimum, because many packages would then
# reject their newer major versions.
macro(holdfast_find_package name)
  find_package(${name} QUIET ${ARGN})
  holdfast_require(${name} "${${name}_FOUND}" "${${name}_VERSION}")
endmacro()

# holdfast_report_requirements([HINT]): stops the configuration if a requirement is not met.
function(holdfast_report_requirements)
  get_property(unmet GLOBAL PROPERTY HOLDFAST_UNMET_REQUIREMENTS)
  if(unmet)
    message(FATAL_ERROR "Holdfast cannot be built:\n${unmet}"
                        "Run scripts/deps, or add the libraries' prefix to CMAKE_PREFIX_PATH and run cmake with --fresh. ${ARGN}")
  endif()
endfunction()
