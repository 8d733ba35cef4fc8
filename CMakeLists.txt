cmake_minimum_required(VERSION 3.25)
project(holdfast VERSION 0.1.0 LANGUAGES C CXX) # C: a check in CapnProtoConfig needs it

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)

include(GNUInstallDirs)
include(cmake/LibraryDependencies.cmake)

# Inside another project (FetchContent, add_subdirectory) there is holdfast::client, and nothing else.
if(NOT PROJECT_IS_TOP_LEVEL)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
  include(cmake/Module.cmake)
  foreach(folder base schema tls net client)
    add_subdirectory(${folder} EXCLUDE_FROM_ALL)
  endforeach()
  return()
endif()

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

option(HOLDFAST_TESTS "Build the tests" ON)
option(HOLDFAST_CLANG_PASS "Let clang read every file as a test: the same under every preset, so once is enough" ON)
option(HOLDFAST_MIMALLOC "Programs allocate with mimalloc; not under sanitizers, which bring their own allocator" ON)
option(HOLDFAST_FUZZ "Build the fuzzers: clang, preset fuzz" OFF)

# With -DCMAKE_UNITY_BUILD=ON the sources of a folder are compiled as one, in a third of the processor time.

include(cmake/Dependencies.cmake)
include(cmake/Module.cmake)

# In the order of who may include whom: a folder sees only those above it.
add_subdirectory(base)
add_subdirectory(schema)
add_subdirectory(raft)
add_subdirectory(lease)
add_subdirectory(lock)
add_subdirectory(registry)
add_subdirectory(config)
add_subdirectory(auth)
add_subdirectory(state)
add_subdirectory(node)
add_subdirectory(storage)
add_subdirectory(tls)
add_subdirectory(net)
add_subdirectory(net/http2)
add_subdirectory(peer)
add_subdirectory(rpc)
add_subdirectory(rpc/etcd)
add_subdirectory(rpc/http)
add_subdirectory(rpc/dns)
add_subdirectory(client)
add_subdirectory(server)
add_subdirectory(cli)
set(CMAKE_UNITY_BUILD OFF)
add_subdirectory(examples)
add_subdirectory(bench)
add_subdirectory(packaging)

if(HOLDFAST_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
