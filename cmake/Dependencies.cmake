# The libraries of the command and the server, in addition to those of LibraryDependencies.cmake. Each is found through
# its CMake or pkg-config file, so CMAKE_PREFIX_PATH selects another installation. They are linked as shared libraries,
# so that the distribution's updates reach them.
holdfast_find_package(nlohmann_json CONFIG)
holdfast_find_package(CLI11 CONFIG)
holdfast_find_package(tomlplusplus CONFIG)
holdfast_find_package(SQLite3)
holdfast_find_package(PkgConfig)
# Installed programs must find the libraries of another prefix too.
if(CMAKE_PREFIX_PATH OR DEFINED ENV{CMAKE_PREFIX_PATH})
  option(CMAKE_INSTALL_RPATH_USE_LINK_PATH "Installed programs load their libraries from where the build found them" ON)
endif()
# CMake remembers the libraries that it has found, and would mix them with those of the new prefix.
if(DEFINED HOLDFAST_SEARCHED_PREFIXES AND NOT HOLDFAST_SEARCHED_PREFIXES STREQUAL "${CMAKE_PREFIX_PATH}")
  message(FATAL_ERROR "CMAKE_PREFIX_PATH has changed since this directory was configured. Run cmake again with --fresh.")
endif()
set(HOLDFAST_SEARCHED_PREFIXES "${CMAKE_PREFIX_PATH}" CACHE INTERNAL "")

# holdfast_pkg_config_library(NAME MODULE): defines the target holdfast_NAME. Of the module's compiler options it takes
# only the macros, because others, such as RE2's -pthread or -std, would make the precompiled headers unusable.
function(holdfast_pkg_config_library name module)
  if(NOT PKG_CONFIG_FOUND)
    holdfast_unmet_requirement("${module} cannot be found without pkg-config")
    return()
  endif()
  pkg_check_modules(HOLDFAST_${name} QUIET ${module})
  get_property(unmet_before GLOBAL PROPERTY HOLDFAST_UNMET_REQUIREMENTS)
  holdfast_require(${module} "${HOLDFAST_${name}_FOUND}" "${HOLDFAST_${name}_VERSION}")
  get_property(unmet GLOBAL PROPERTY HOLDFAST_UNMET_REQUIREMENTS)
  if(NOT "${unmet}" STREQUAL "${unmet_before}")
    unset(HOLDFAST_${name}_FOUND CACHE) # The next run searches again, and sees an upgrade.
    return()
  endif()
  set(macros ${HOLDFAST_${name}_CFLAGS_OTHER})
  list(FILTER macros INCLUDE REGEX ^-D)
  list(REMOVE_ITEM macros -DNOMINMAX) # Abseil's, for Windows
  add_library(holdfast_${name} INTERFACE)
  target_compile_definitions(holdfast_${name} INTERFACE ${macros})
  target_include_directories(holdfast_${name} SYSTEM INTERFACE ${HOLDFAST_${name}_INCLUDE_DIRS})
  target_link_libraries(holdfast_${name} INTERFACE ${HOLDFAST_${name}_LINK_LIBRARIES} Threads::Threads)
endfunction()

holdfast_pkg_config_library(nghttp2 libnghttp2) # HTTP/2 in the server, and holdfast etcd
holdfast_pkg_config_library(yaml yaml-0.1) # holdfast import, holdfastd etcd

if(NOT HOLDFAST_SERVER)
  holdfast_report_requirements()
  set(unused ${HOLDFAST_CONSOLE_WORK_DIR}) # the presets set it, and CMake would warn about it
  return()
endif()

holdfast_find_package(spdlog CONFIG)
find_program(HOLDFAST_PROTOC protoc)
holdfast_require(protoc "${HOLDFAST_PROTOC}" "")

# Distributions have backported this function of nghttp2 1.57, so the version does not show whether it exists.
block()
  set(header ${HOLDFAST_nghttp2_INCLUDEDIR}/nghttp2/nghttp2.h)
  if(EXISTS ${header})
    file(STRINGS ${header} declared REGEX nghttp2_option_set_stream_reset_rate_limit)
    if(NOT declared)
      holdfast_unmet_requirement("libnghttp2 ${HOLDFAST_nghttp2_VERSION} is too old (needs 1.57 or later, or the fix for CVE-2023-44487)")
    endif()
  endif()
endblock()

holdfast_pkg_config_library(argon2 libargon2) # password hashes
holdfast_pkg_config_library(crypt libxcrypt) # password hashes from etcd
holdfast_pkg_config_library(curl libcurl) # health checks
holdfast_pkg_config_library(jose jose) # JWTs
holdfast_pkg_config_library(ldns ldns) # DNS messages
holdfast_pkg_config_library(prometheus prometheus-cpp-core)
holdfast_pkg_config_library(protobuf protobuf) # etcd's protocol
holdfast_pkg_config_library(re2 re2) # Consul's filters
holdfast_pkg_config_library(simdjson simdjson) # the requests of /v1/
holdfast_pkg_config_library(zlib zlib) # the lists of Consul's API

# Nearly every call of an asynchronous library is an allocation: see docs/reference/performance.md. Linking it replaces malloc.
add_library(holdfast_allocator INTERFACE)
if(HOLDFAST_MIMALLOC)
  holdfast_find_package(mimalloc CONFIG)
  target_link_libraries(holdfast_allocator INTERFACE -Wl,--push-state,--no-as-needed mimalloc -Wl,--pop-state)
endif()

holdfast_report_requirements("-DHOLDFAST_SERVER=OFF builds only the command and the C++ library, which need fewer libraries.")
