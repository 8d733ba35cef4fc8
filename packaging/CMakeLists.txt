find_package(Python3 REQUIRED COMPONENTS Interpreter)
include(${PROJECT_SOURCE_DIR}/cmake/ServerCopyright.cmake)
set(made ${CMAKE_CURRENT_BINARY_DIR}/made)
add_custom_command(
  OUTPUT ${made}/holdfast.toml
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/manuals.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${made}
  DEPENDS manuals.py holdfast holdfastd holdfast-bench
  COMMENT "Making the man pages"
  VERBATIM)
add_custom_target(manuals ALL DEPENDS ${made}/holdfast.toml)

install(DIRECTORY ${made}/man1 TYPE MAN COMPONENT tools)
install(DIRECTORY ${made}/man8 TYPE MAN COMPONENT server)
install(FILES ${made}/holdfast DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT tools)
install(FILES ${made}/_holdfast DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions COMPONENT tools)

# In the package alone: a plain "cmake --install" writes nothing outside of its prefix.
# dpkg prompts every operator who edited /etc/holdfast.toml whenever the packaged file changes, so that file is not generated.
install(FILES debian/holdfast.toml DESTINATION /etc COMPONENT server EXCLUDE_FROM_ALL)
install(FILES ${made}/holdfast.toml DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/holdfast-server/examples COMPONENT server EXCLUDE_FROM_ALL)
install(FILES holdfastd.service DESTINATION /lib/systemd/system COMPONENT server EXCLUDE_FROM_ALL)

set(CPACK_PACKAGE_CONTACT "The Holdfast authors <holdfast@example.org>" CACHE STRING "The maintainer that the packages name")
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "coordination service for configuration, service discovery and locks")
set(CPACK_STRIP_FILES ON)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SOURCE holdfast) # Debian permits a RUNPATH of /usr/lib/SOURCE.
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${PROJECT_BINARY_DIR}/${HOLDFAST_RUNTIME_DIR})
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

macro(holdfast_package component name section description)
  string(TOUPPER ${component} upper)
  list(APPEND CPACK_COMPONENTS_ALL ${component})
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${description}")
  string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
  file(WRITE ${made}/doc/${name}/changelog "${name} (${PROJECT_VERSION}) stable; urgency=medium\n\n"
       "  * CHANGELOG.md has the changes and the upgrade steps.\n\n -- ${CPACK_PACKAGE_CONTACT}  ${date}\n")
  execute_process(COMMAND gzip -9nf ${made}/doc/${name}/changelog COMMAND_ERROR_IS_FATAL ANY)
  # The manual keeps the layout of the source tree, because its pages link to each other by relative paths.
  set(doc DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${name} COMPONENT ${component} EXCLUDE_FROM_ALL)
  install(FILES ${made}/doc/${name}/changelog.gz ${PROJECT_SOURCE_DIR}/CHANGELOG.md ${PROJECT_SOURCE_DIR}/README.md ${doc})
  if("${component}" STREQUAL "server")
    holdfast_install_server_copyright(${CMAKE_CURRENT_SOURCE_DIR}/debian/copyright ${CMAKE_INSTALL_DATADIR}/doc/${name})
  elseif("${component}" STREQUAL "static")
    install(FILES ${made}/static/copyright ${doc})
  elseif(NOT "${component}" STREQUAL "runtime") # cmake/RuntimeLibraries.cmake installs GCC's licence.
    install(FILES debian/copyright ${doc})
  endif()
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs ${doc})
  foreach(sdk cpp go java js python)
    install(FILES ${PROJECT_SOURCE_DIR}/client/${sdk}/README.md DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${name}/client/${sdk}
            COMPONENT ${component} EXCLUDE_FROM_ALL)
  endforeach()
endmacro()

holdfast_package(runtime holdfast-runtime libs "GCC's C++ run-time libraries for the Holdfast programs. They are installed in\na private directory, and do not replace the system's libraries.")
holdfast_package(server holdfast-server net "The Holdfast server, holdfastd, and its systemd unit. It runs as a single node\nor as a member of a highly available cluster, and also serves the etcd v3 API.")
holdfast_package(tools holdfast net "The holdfast command, which reads and writes keys, registers services and\nruns commands under locks, and the load generator holdfast-bench.")
holdfast_package(sdk libholdfast-dev libdevel "The C++23 client library, with its headers and a CMake package.")

if(TARGET holdfast-static)
  add_subdirectory(portable)
  set(static COMPONENT static EXCLUDE_FROM_ALL)
  # The program also contains the libraries that are compiled from headers.
  get_target_property(embedded holdfast-static HOLDFAST_ARCHIVES)
  list(FILTER embedded EXCLUDE REGEX "/libatomic\\.a$") # a part of GCC
  foreach(name asio.hpp CLI/CLI.hpp nlohmann/json.hpp tl/expected.hpp toml++/toml.h utf8.h)
    unset(path)
    find_file(path ${name} PATH_SUFFIXES utf8cpp NO_CACHE)
    list(APPEND embedded ${path})
  endforeach()
  install(CODE "execute_process(COMMAND \"${CMAKE_COMMAND}\" \"-DOWN=${CMAKE_CURRENT_SOURCE_DIR}/debian/copyright\"
                                \"-DGCC=${HOLDFAST_RUNTIME_LICENSE}\" \"-DFILES=${embedded}\" \"-DOUTPUT=${made}/static/copyright\"
                                -P \"${PROJECT_SOURCE_DIR}/cmake/StaticCopyright.cmake\" COMMAND_ERROR_IS_FATAL ANY)" ${static})
  install(TARGETS holdfast-static RUNTIME ${static})
  # Some compilers add their own directory to the RUNPATH of every program.
  install(CODE "file(RPATH_REMOVE FILE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/holdfast-static\")" ${static})
  install(FILES ${made}/man1/holdfast.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 RENAME holdfast-static.1.gz ${static})
  install(FILES debian/holdfast-static.lintian-overrides DESTINATION ${CMAKE_INSTALL_DATADIR}/lintian/overrides
          RENAME holdfast-static ${static})
  holdfast_package(static holdfast-static net "A build of the holdfast command that needs only the C library. Copy it into\ncontainer images that lack the libraries of the package holdfast.")
endif()

# GCC's libraries are backward compatible, so a newer holdfast-runtime also serves the programs of an older release.
set(runtime "holdfast-runtime (>= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_TOOLS_PACKAGE_DEPENDS "${runtime}")
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS "${runtime}, adduser, procps") # procps: the unit's /bin/kill
set(CPACK_DEBIAN_SERVER_PACKAGE_RECOMMENDS "holdfast, ca-certificates") # ca-certificates: HTTPS checks
foreach(file conffiles postinst prerm postrm)
  list(APPEND CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/${file})
endforeach()
set(CPACK_DEBIAN_SDK_PACKAGE_DEPENDS "${runtime}, capnproto, libcapnp-dev, libexpected-dev, libssl-dev, pkgconf, zlib1g-dev")
include(CPack)
