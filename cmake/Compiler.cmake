# How the compiler and the linker are run. Nothing here changes the generated code.
include(${CMAKE_CURRENT_LIST_DIR}/BuildResources.cmake)

# The pool also limits a plain "cmake --build", for which Ninja would start two more jobs than the machine has cores.
set_property(GLOBAL PROPERTY JOB_POOLS compilers=${HOLDFAST_BUILD_JOBS})
set(CMAKE_JOB_POOL_COMPILE compilers)
set(CMAKE_JOB_POOL_PRECOMPILE_HEADER compilers)
set(CMAKE_JOB_POOL_LINK compilers)

find_program(HOLDFAST_CCACHE ccache)
if(HOLDFAST_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/ccache.sh ${HOLDFAST_CCACHE} ${PROJECT_SOURCE_DIR})
endif()
# With relative paths in __FILE__, clones in different directories share the cache.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# GCC needs about 3 GB for the largest units. With much more, it postpones its garbage collection, which takes a seventh
# of its time. With less, it collects early, and holdfast_split_unit() makes the units smaller.
set(HOLDFAST_SAVES_MEMORY OFF)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND HOLDFAST_MEMORY_PROFILE STREQUAL "large")
  add_compile_options(--param=ggc-min-heapsize=2097152)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND HOLDFAST_MEMORY_PROFILE STREQUAL "small")
  set(HOLDFAST_SAVES_MEMORY ON)
  add_compile_options(--param=ggc-min-expand=30)
endif()

# Some builds of Cap'n Proto pass -pthread to their users, which could then not share a precompiled header with the others.
get_target_property(HOLDFAST_KJ_OPTIONS CapnProto::kj INTERFACE_COMPILE_OPTIONS)
if(HOLDFAST_KJ_OPTIONS MATCHES -pthread)
  add_compile_options(-pthread)
endif()

find_program(HOLDFAST_MOLD mold)
if(HOLDFAST_MOLD)
  add_link_options(-fuse-ld=mold)
endif()
