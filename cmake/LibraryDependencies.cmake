# What the client library needs.
include(${CMAKE_CURRENT_LIST_DIR}/Requirements.cmake)
holdfast_require("${CMAKE_CXX_COMPILER_ID}" TRUE "${CMAKE_CXX_COMPILER_VERSION}")
holdfast_find_package(Threads)
holdfast_find_package(CapnProto CONFIG)
if(CapnProto_FOUND AND CapnProto_VERSION VERSION_LESS 1)
  target_include_directories(CapnProto::kj SYSTEM BEFORE INTERFACE ${CMAKE_CURRENT_LIST_DIR}/capnp_0)
endif()
holdfast_find_package(tl-expected CONFIG)
# The name of utfcpp's CMake target differs between its versions, but the header is the same.
find_path(HOLDFAST_UTF8_INCLUDE utf8/checked.h PATH_SUFFIXES utf8cpp)
holdfast_require(utf8cpp "${HOLDFAST_UTF8_INCLUDE}" "")
find_package(OpenSSL QUIET)
holdfast_require(OpenSSL "${OpenSSL_FOUND}" "${OPENSSL_VERSION}")

find_path(HOLDFAST_ASIO_INCLUDE asio.hpp)
block()
  set(version "")
  if(EXISTS ${HOLDFAST_ASIO_INCLUDE}/asio/version.hpp)
    file(STRINGS ${HOLDFAST_ASIO_INCLUDE}/asio/version.hpp line REGEX "^#define ASIO_VERSION ")
    string(REGEX MATCH "[0-9]+\\.[0-9.]+" version "${line}")
  endif()
  holdfast_require(asio "${HOLDFAST_ASIO_INCLUDE}" "${version}")
endblock()

# In Holdfast's own build, Dependencies.cmake reports these libraries together with the others.
if(NOT PROJECT_IS_TOP_LEVEL)
  holdfast_report_requirements()
endif()

# A libstdc++ that was configured for an old C library, such as conda-forge's, times the waits of a condition variable
# by the wall clock. Setting that clock back would then delay every timeout, including a holder's.
include(CheckCXXSourceCompiles)
check_cxx_source_compiles([[
  #include <condition_variable>
  #if !defined(__GLIBCXX__) || defined(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT)
  #error The waits need no correction.
  #endif
  int main() { return sizeof(&pthread_cond_clockwait); }]] HOLDFAST_WAITS_USE_WALL_CLOCK)
if(HOLDFAST_WAITS_USE_WALL_CLOCK)
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
endif()

# asio in separate-compilation mode: net/asio.cc alone holds its implementation. Untold, it finds out in each file anew
# whether there is an aligned_alloc, by what that file has included before: some would allocate by it what others delete.
add_library(holdfast_asio INTERFACE)
target_include_directories(holdfast_asio SYSTEM INTERFACE ${HOLDFAST_ASIO_INCLUDE})
target_compile_definitions(holdfast_asio INTERFACE ASIO_STANDALONE ASIO_SEPARATE_COMPILATION ASIO_NO_DEPRECATED
                                                   ASIO_DISABLE_STD_ALIGNED_ALLOC)
target_link_libraries(holdfast_asio INTERFACE Threads::Threads)

add_library(holdfast_utf8 INTERFACE)
target_include_directories(holdfast_utf8 SYSTEM INTERFACE ${HOLDFAST_UTF8_INCLUDE})
