# Shared precompiled headers. Parsing the headers of a typical source takes ten times as long as parsing the source.

# holdfast_precompiled_header(NAME [OPTIONS option...] [LINK library...]): precompiles cmake/precompiled/NAME.h.
# A compiler rejects a header that was precompiled with other options, so OPTIONS also apply to the targets that use it.
function(holdfast_precompiled_header name)
  cmake_parse_arguments(ARG "" "" "OPTIONS;LINK" ${ARGN})
  set(target precompiled_${name})
  set(empty ${PROJECT_BINARY_DIR}/generated/empty.cc) # CMake precompiles only for a target that has a source
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${empty})
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  target_precompile_headers(${target} PRIVATE <cmake/precompiled/${name}.h>)
  target_link_libraries(${target} PRIVATE ${ARG_LINK})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # ccache needs -fpch-preprocess, and -Wpedantic changes a predefined macro.
    # GCC does not treat precompiled KJ headers as system headers, and warns about them.
    target_compile_options(${target} PUBLIC ${ARG_OPTIONS} -fpch-preprocess -Wpedantic -Wno-array-bounds)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
      # -O2 implies these options, so targets with a lower level could not use the header without them.
      target_compile_options(${target} PUBLIC -munroll-only-small-loops -mvzeroupper)
    endif()
  else()
    target_compile_options(${target} PUBLIC ${ARG_OPTIONS} "SHELL:-Xclang -fno-pch-timestamp")
  endif()
endfunction()

# holdfast_use_precompiled(TARGET NAME)
function(holdfast_use_precompiled target name)
  if(PROJECT_IS_TOP_LEVEL)
    target_precompile_headers(${target} REUSE_FROM precompiled_${name})
    target_compile_options(${target} PRIVATE $<TARGET_PROPERTY:precompiled_${name},INTERFACE_COMPILE_OPTIONS>)
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  endif()
endfunction()

if(PROJECT_IS_TOP_LEVEL)
  # For examples and test cases, which take much longer to optimize than to run.
  set(HOLDFAST_UNOPTIMIZED $<$<CONFIG:Release>:-O0>)

  holdfast_precompiled_header(standard)
  holdfast_precompiled_header(network LINK holdfast_asio holdfast_schema)
  holdfast_precompiled_header(calls LINK holdfast_asio holdfast_schema)
  holdfast_precompiled_header(program OPTIONS ${HOLDFAST_UNOPTIMIZED} LINK CLI11::CLI11 nlohmann_json::nlohmann_json tl::expected)
  target_include_directories(precompiled_program PRIVATE ${PROJECT_SOURCE_DIR}/client/cpp/include)
endif()
