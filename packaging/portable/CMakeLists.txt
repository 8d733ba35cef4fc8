# The programs of the tarball, which need no file of the host's distribution. README.md explains the design.
find_library(HOLDFAST_STATIC_LIBC libc.a HINTS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES})
if(NOT HOLDFAST_STATIC_LIBC)
  message(STATUS "The programs of the tarball are not built, because libc.a is missing")
  return()
endif()
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
set(CMAKE_UNITY_BUILD OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-Wall -Wextra)

add_executable(portable_command $<TARGET_OBJECTS:holdfast> $<TARGET_OBJECTS:holdfast-static> host_lookup.c command_cas.c)
add_dependencies(portable_command holdfast-static)
get_target_property(libraries holdfast-static LINK_LIBRARIES)
target_link_libraries(portable_command PRIVATE ${libraries})
target_link_options(portable_command PRIVATE -static-pie LINKER:--gc-sections LINKER:--wrap=X509_get_default_cert_file)
set_target_properties(portable_command PROPERTIES OUTPUT_NAME holdfast LINKER_LANGUAGE CXX HOLDFAST_STATIC_RUNTIME ON)

add_executable(portable_launcher launcher.c)
target_link_options(portable_launcher PRIVATE -static-pie)
set_target_properties(portable_launcher PROPERTIES OUTPUT_NAME holdfastd)

add_library(host_lookup MODULE host_lookup.c)

add_custom_target(portable DEPENDS portable_command portable_launcher host_lookup)
