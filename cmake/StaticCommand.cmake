# holdfast-static: the objects of the holdfast command, linked with static libraries, so that the program needs only
# the C library. The C library stays shared, because it loads modules at run time to look up host names.
# The target does not exist under a sanitizer, or if the system lacks one of the static libraries.
if(CMAKE_CXX_FLAGS MATCHES -fsanitize)
  return()
endif()

# holdfast_find_archives(RESULT MODULE...): the static libraries of the pkg-config modules and of their dependencies,
# in link order. The dependencies differ between Debian releases. RESULT is empty if a library is missing.
function(holdfast_find_archives result)
  set(${result} "" PARENT_SCOPE)
  find_package(PkgConfig QUIET)
  if(NOT PKG_CONFIG_FOUND)
    message(STATUS "holdfast-static is not built, because pkg-config is missing")
    return()
  endif()
  execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --static --libs-only-l ${ARGN} OUTPUT_VARIABLE flags RESULT_VARIABLE status)
  if(NOT status EQUAL 0)
    message(STATUS "holdfast-static is not built, because pkg-config failed")
    return()
  endif()
  separate_arguments(flags UNIX_COMMAND "${flags}")
  list(REMOVE_ITEM flags -ldl -lm -lpthread -lrt) # parts of the C library
  set(archives)
  foreach(flag ${flags})
    string(REGEX REPLACE "^-l(.*)" "lib\\1.a" name ${flag})
    unset(archive)
    find_library(archive ${name} HINTS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES} NO_CACHE)
    if(NOT archive)
      message(STATUS "holdfast-static is not built, because ${name} is missing")
      return()
    endif()
    list(APPEND archives ${archive})
  endforeach()
  set(${result} ${archives} PARENT_SCOPE)
endfunction()

holdfast_find_archives(archives kj-http capnp-rpc libnghttp2 libssl sqlite3 yaml-0.1)
if(NOT archives)
  return()
endif()
# An archive of another installation may not fit the headers that the objects were compiled with.
foreach(shared ${OPENSSL_SSL_LIBRARY} ${SQLite3_LIBRARIES} ${HOLDFAST_nghttp2_LINK_LIBRARIES} ${HOLDFAST_yaml_LINK_LIBRARIES})
  cmake_path(REPLACE_EXTENSION shared a OUTPUT_VARIABLE archive)
  if(NOT EXISTS ${archive})
    message(STATUS "holdfast-static is not built, because ${archive} is missing")
    return()
  endif()
endforeach()

# Debian has no static library of toml++, but its headers contain the implementation.
set(toml ${PROJECT_BINARY_DIR}/generated/toml_implementation.cc)
file(CONFIGURE OUTPUT ${toml} CONTENT "#define TOML_IMPLEMENTATION\n#include <toml++/toml.h>\n")

add_executable(holdfast-static $<TARGET_OBJECTS:holdfast> ${toml})
set_target_properties(holdfast-static PROPERTIES UNITY_BUILD OFF HOLDFAST_STATIC_RUNTIME ON)
target_compile_options(holdfast-static PRIVATE -w $<$<CONFIG:Release>:-O1>
                       $<TARGET_PROPERTY:tomlplusplus::tomlplusplus,INTERFACE_COMPILE_OPTIONS>)
target_include_directories(holdfast-static SYSTEM PRIVATE $<TARGET_PROPERTY:tomlplusplus::tomlplusplus,INTERFACE_INCLUDE_DIRECTORIES>)
add_dependencies(holdfast-static holdfast)
# The modules are linked as files, because their targets would add the shared libraries.
foreach(module cli client config net storage schema tls base)
  target_link_libraries(holdfast-static PRIVATE $<TARGET_FILE:holdfast_${module}>)
endforeach()
target_link_libraries(holdfast-static PRIVATE ${archives} Threads::Threads ${CMAKE_DL_LIBS})
target_link_options(holdfast-static PRIVATE -static-libstdc++ -static-libgcc LINKER:--gc-sections)
set_target_properties(holdfast-static PROPERTIES HOLDFAST_ARCHIVES "${archives}")
