# What the programs need besides. All are Debian packages, which scripts/deps installs, and are linked as shared
# libraries, so that Debian's updates reach them.
find_package(spdlog CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(CLI11 CONFIG REQUIRED)
find_package(tomlplusplus CONFIG REQUIRED)
find_package(SQLite3 REQUIRED)

# Password hashing, etcd's protocol, metrics, DNS messages, the client for health checks, the parser of /v1/ requests,
# and the regular expressions of Consul's filters.
find_program(HOLDFAST_PROTOC protoc REQUIRED)
foreach(library argon2 protobuf nghttp2 prometheus-cpp-core ldns curl simdjson re2)
  string(REGEX REPLACE "-.*" "" name ${library})
  find_library(HOLDFAST_${name}_SHARED ${library} REQUIRED)
  add_library(holdfast_${name} INTERFACE)
  target_link_libraries(holdfast_${name} INTERFACE ${HOLDFAST_${name}_SHARED} Threads::Threads)
endforeach()

# Nearly every call of an asynchronous library is an allocation: see docs/reference/performance.md. Linking it replaces malloc.
add_library(holdfast_allocator INTERFACE)
if(HOLDFAST_MIMALLOC)
  find_library(HOLDFAST_MIMALLOC_LIBRARY mimalloc REQUIRED)
  target_link_libraries(holdfast_allocator
                        INTERFACE -Wl,--push-state,--no-as-needed ${HOLDFAST_MIMALLOC_LIBRARY} -Wl,--pop-state)
endif()

find_program(HOLDFAST_CCACHE ccache)
if(HOLDFAST_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/ccache.sh ${HOLDFAST_CCACHE} ${PROJECT_SOURCE_DIR})
endif()
# With relative paths in __FILE__, clones in different directories share the cache.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# GCC spends a seventh of its time on garbage collection. Postponing it takes up to a third more memory, so it is
# postponed only if each of Ninja's jobs can have 3 GiB.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR HOLDFAST_MIB_PER_JOB "${memory_mib} / (${cores} + 2)")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND HOLDFAST_MIB_PER_JOB GREATER 3072)
  add_compile_options(--param=ggc-min-heapsize=2097152)
endif()
find_program(HOLDFAST_MOLD mold)
if(HOLDFAST_MOLD)
  add_link_options(-fuse-ld=mold)
endif()
