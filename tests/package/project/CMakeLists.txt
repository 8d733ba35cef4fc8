cmake_minimum_required(VERSION 4.4)
project(program LANGUAGES CXX)

find_package(holdfast 0.8 REQUIRED)
add_executable(program main.cc)
target_link_libraries(program PRIVATE holdfast::client)

# The examples use a header-only asio whose macros differ from the library's, and ignore no result of a call.
add_executable(examples ${EXAMPLES})
target_link_libraries(examples PRIVATE holdfast::client)
target_compile_definitions(examples PRIVATE ASIO_DISABLE_EPOLL)
target_compile_options(examples PRIVATE -Werror=unused-result)

add_library(ignored_lock OBJECT EXCLUDE_FROM_ALL ignored_lock.cc)
target_link_libraries(ignored_lock PRIVATE holdfast::client)
target_compile_options(ignored_lock PRIVATE -Werror=unused-result)
