# Every .cc below the current folder, but for folders with a CMakeLists.txt of their own.
function(holdfast_sources result)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  file(GLOB_RECURSE others RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/CMakeLists.txt)
  list(REMOVE_ITEM others CMakeLists.txt)
  foreach(other ${others})
    get_filename_component(folder ${other} DIRECTORY)
    list(FILTER found EXCLUDE REGEX "^${CMAKE_CURRENT_SOURCE_DIR}/${folder}/")
  endforeach()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# holdfast_unity_by_folder(TARGET): in a unity build, compiles the target's sources as one unit per folder. Sources of
# one folder must not define the same name (tests/style, shared_names).
function(holdfast_unity_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    get_filename_component(path ${source} ABSOLUTE)
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${path}/..)
    string(REPLACE / _ folder ${folder})
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
  endforeach()
endfunction()

# holdfast_module(NAME [ONE_UNIT] [EXCLUDE file...] [LINK library...] [PRECOMPILE header...])
# A folder is a module: its sources go into the static library holdfast_NAME.
# Included as "NAME/header.h" from the top of the tree. LINK is public. PRECOMPILE names the heavy headers of others.
# ONE_UNIT: a unity build joins the subfolders too, so that their shared headers are compiled once. This suits modules
# with small subfolders. As one unit, rpc or client would need more than 4 GB of memory.
function(holdfast_module name)
  cmake_parse_arguments(ARG "ONE_UNIT" "" "EXCLUDE;LINK;PRECOMPILE" ${ARGN})
  holdfast_sources(sources)
  foreach(excluded ${ARG_EXCLUDE})
    list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${excluded})
  endforeach()
  if(sources)
    add_library(holdfast_${name} STATIC ${sources})
    set(scope PUBLIC)
    target_link_libraries(holdfast_${name} PRIVATE holdfast_warnings)
  else()
    add_library(holdfast_${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(holdfast_${name} ${scope} ${PROJECT_SOURCE_DIR})
  if(ARG_ONE_UNIT OR NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(holdfast_${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0) # all as one: the least processor time
  elseif(sources)
    holdfast_unity_by_folder(holdfast_${name})
  endif()
  target_link_libraries(holdfast_${name} ${scope} ${ARG_LINK})
  if(ARG_PRECOMPILE AND NOT (ARG_ONE_UNIT AND CMAKE_UNITY_BUILD))
    target_precompile_headers(holdfast_${name} PRIVATE ${ARG_PRECOMPILE})
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      # The first so that ccache can look inside; the second because GCC 12, which no longer knows KJ's headers for a
      # system's, finds an array smaller than the promise node that KJ means to place before it.
      target_compile_options(holdfast_${name} PRIVATE -fpch-preprocess -Wno-array-bounds)
    else()
      # What ccache kept is older than the precompiled header's sources look in a fresh tree.
      target_compile_options(holdfast_${name} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")
    endif()
  endif()
endfunction()

# Not -Wnon-virtual-dtor: KJ's and Cap'n Proto's interfaces, servers among them, have no virtual destructor, and
# -Wall already refuses to delete through one.
add_library(holdfast_warnings INTERFACE)
if(NOT PROJECT_IS_TOP_LEVEL)
  target_compile_options(holdfast_warnings INTERFACE -w) # another project has other compilers, and its own warnings
  return()
endif()
target_compile_options(holdfast_warnings INTERFACE -Wall -Wextra -Wpedantic -Wshadow
                                                   -Woverloaded-virtual -Wimplicit-fallthrough -Werror)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC 12 takes the empty side of an optional or expected for a value that is read (false, at -O2 and above).
  target_compile_options(holdfast_warnings INTERFACE -Wno-maybe-uninitialized)
  if(CMAKE_UNITY_BUILD)
    # It takes an unnamed namespace of a joined source for that of a header, and names in it for names in sight.
    target_compile_options(holdfast_warnings INTERFACE -Wno-subobject-linkage -Wno-shadow)
  endif()
else()
  # KJ_ASSERT_NONNULL is such an expression.
  target_compile_options(holdfast_warnings INTERFACE -Wno-gnu-statement-expression)
  if(CMAKE_UNITY_BUILD)
    # A local name may match a name in the unnamed namespace of another source of the same unit.
    target_compile_options(holdfast_warnings INTERFACE -Wno-shadow)
  endif()
endif()
