# One program a folder; a folder of the tree has its tests in the folder of the same name here.
find_package(Catch2 CONFIG QUIET)
if(NOT Catch2_FOUND)
  message(STATUS "Catch2 is not installed, so the tests are not built. Run scripts/deps --main-tests.")
  return()
endif()
include(${Catch2_DIR}/Catch.cmake)
include(${PROJECT_SOURCE_DIR}/cmake/Tests.cmake)

# The test cases are not optimized. The code that they test is built as it ships.
holdfast_precompiled_header(test OPTIONS ${HOLDFAST_UNOPTIMIZED} LINK Catch2::Catch2)
holdfast_precompiled_header(test_network OPTIONS ${HOLDFAST_UNOPTIMIZED} LINK Catch2::Catch2 holdfast_asio holdfast_schema)
holdfast_precompiled_header(test_calls OPTIONS ${HOLDFAST_UNOPTIMIZED} LINK Catch2::Catch2 holdfast_asio holdfast_schema)

add_library(holdfast_catch STATIC catch_main.cc)
target_compile_options(holdfast_catch PRIVATE ${HOLDFAST_UNOPTIMIZED})
target_link_libraries(holdfast_catch PUBLIC Catch2::Catch2 PRIVATE holdfast_warnings)

file(GLOB test_folders CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/*)
foreach(folder ${test_folders})
  if(EXISTS ${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
