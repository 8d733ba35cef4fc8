# One program a folder; a folder of the tree has its tests in the folder of the same name here.
list(APPEND CMAKE_MODULE_PATH /usr/lib/cmake/Catch2)
include(Catch)
include(${PROJECT_SOURCE_DIR}/cmake/Tests.cmake)

add_library(holdfast_catch STATIC catch_main.cc catch_precompiled.cc)
set_target_properties(holdfast_catch PROPERTIES UNITY_BUILD OFF)
target_precompile_headers(holdfast_catch PRIVATE <catch2/catch.hpp>)
set_source_files_properties(catch_main.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
target_include_directories(holdfast_catch PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast_catch PRIVATE holdfast_warnings)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # The tests' own code need not be fast, it needs to be quick to build; what they test is built as it ships.
  target_compile_options(holdfast_catch PUBLIC -fpch-preprocess "$<$<CONFIG:Release>:-Og;-g0>")
else()
  target_compile_options(holdfast_catch PUBLIC "SHELL:-Xclang -fno-pch-timestamp")
endif()

file(GLOB test_folders CONFIGURE_DEPENDS LIST_DIRECTORIES true ${CMAKE_CURRENT_SOURCE_DIR}/*)
foreach(folder ${test_folders})
  if(EXISTS ${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
