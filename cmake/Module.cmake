include(${CMAKE_CURRENT_LIST_DIR}/Precompiled.cmake)

# Every .cc below the current folder, but for folders with a CMakeLists.txt of their own.
function(holdfast_sources result)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  file(GLOB_RECURSE others RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/CMakeLists.txt)
  list(REMOVE_ITEM others CMakeLists.txt)
  foreach(other ${others})
    get_filename_component(folder ${other} DIRECTORY)
    file(GLOB_RECURSE nested ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cc)
    list(REMOVE_ITEM found "" ${nested})
  endforeach()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# A unity build compiles each target as one unit, so that each template is instantiated and optimized once.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

# holdfast_split_unit(TARGET): if a job has little memory, compiles units of a bounded size, which takes more CPU time.
function(holdfast_split_unit target)
  if(NOT HOLDFAST_SAVES_MEMORY)
    return()
  endif()
  set(most_bytes 200000)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  set(unit 0)
  set(total 0)
  foreach(source ${sources})
    get_filename_component(path ${source} ABSOLUTE)
    file(SIZE ${path} bytes)
    math(EXPR total "${total} + ${bytes}")
    if(total GREATER most_bytes)
      math(EXPR unit "${unit} + 1")
      set(total ${bytes})
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
  endforeach()
endfunction()

# holdfast_module(NAME [PRECOMPILED header] [EXCLUDE file...] [LINK library...])
# A folder is a module: its sources go into the static library holdfast_NAME.
# Included as "NAME/header.h" from the top of the tree. LINK is public.
# PRECOMPILED names a header of cmake/precompiled, "standard" by default, or is "none". With a header that was
# precompiled with -O2, a lower level saves GCC no time.
function(holdfast_module name)
  cmake_parse_arguments(ARG "" "PRECOMPILED" "EXCLUDE;LINK" PRECOMPILED standard ${ARGN})
  holdfast_sources(sources)
  foreach(excluded ${ARG_EXCLUDE})
    list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${excluded})
  endforeach()
  add_library(holdfast_${name} STATIC ${sources})
  target_include_directories(holdfast_${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(holdfast_${name} PRIVATE holdfast_warnings PUBLIC ${ARG_LINK})
  if(NOT ARG_PRECOMPILED STREQUAL none)
    holdfast_use_precompiled(holdfast_${name} ${ARG_PRECOMPILED})
  endif()
  holdfast_split_unit(holdfast_${name})
endfunction()

# Not -Wnon-virtual-dtor: KJ's and Cap'n Proto's interfaces, servers among them, have no virtual destructor, and
# -Wall already refuses to delete through one.
add_library(holdfast_warnings INTERFACE)
if(NOT PROJECT_IS_TOP_LEVEL)
  target_compile_options(holdfast_warnings INTERFACE -w) # another project has other compilers, and its own warnings
  return()
endif()
target_compile_options(holdfast_warnings INTERFACE -Wall -Wextra -Wpedantic -Wshadow
                                                   -Woverloaded-virtual -Wimplicit-fallthrough)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC wrongly reports that moving a std::expected reads its inactive member.
  # It also reports that KJ deletes its static array disposer, on a path that cannot be reached.
  target_compile_options(holdfast_warnings INTERFACE -Wno-maybe-uninitialized -Wno-free-nonheap-object)
  if(CMAKE_UNITY_BUILD)
    # It takes an unnamed namespace of a joined source for that of a header, and names in it for names in sight.
    target_compile_options(holdfast_warnings INTERFACE -Wno-subobject-linkage -Wno-shadow)
  endif()
else()
  # KJ_ASSERT_NONNULL is such an expression, and Catch2's macros use __COUNTER__.
  target_compile_options(holdfast_warnings INTERFACE -Wno-gnu-statement-expression -Wno-c2y-extensions)
  if(CMAKE_UNITY_BUILD)
    # A local name may match a name in the unnamed namespace of another source of the same unit.
    target_compile_options(holdfast_warnings INTERFACE -Wno-shadow)
  endif()
endif()
