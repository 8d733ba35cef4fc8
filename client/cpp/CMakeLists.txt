# "holdfast/client.h" is what users include; everything else here is the library's own.
holdfast_module(client PRECOMPILED network LINK holdfast_base holdfast_schema holdfast_net tl::expected)
# tests/client has a clock of its own in its place.
set_source_files_properties(boot_clock.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(holdfast_client PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include)

# What is installed: one archive with all that the SDK is made of, the public headers, and a package config.
#     find_package(holdfast)
#     target_link_libraries(program PRIVATE holdfast::client)
add_library(holdfast_sdk STATIC $<TARGET_OBJECTS:holdfast_base> $<TARGET_OBJECTS:holdfast_schema>
                                $<TARGET_OBJECTS:holdfast_tls> $<TARGET_OBJECTS:holdfast_net> $<TARGET_OBJECTS:holdfast_client>)
set_target_properties(holdfast_sdk PROPERTIES OUTPUT_NAME holdfast EXPORT_NAME client LINKER_LANGUAGE CXX)
target_compile_features(holdfast_sdk INTERFACE cxx_std_23)
target_include_directories(holdfast_sdk INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
                                                  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
target_link_libraries(holdfast_sdk INTERFACE CapnProto::capnp-rpc OpenSSL::SSL tl::expected Threads::Threads)
add_library(holdfast::client ALIAS holdfast_sdk)
add_custom_command(TARGET holdfast_sdk POST_BUILD VERBATIM
                   COMMAND ${CMAKE_COMMAND} -DARCHIVE=$<TARGET_FILE:holdfast_sdk> -DNM=${CMAKE_NM} -DOBJCOPY=${CMAKE_OBJCOPY}
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/rename_asio.cmake)
# objcopy cannot rename the symbols of objects that are compiled for link-time optimization.
if(NOT PROJECT_IS_TOP_LEVEL OR CMAKE_INTERPROCEDURAL_OPTIMIZATION OR CMAKE_CXX_FLAGS MATCHES -flto)
  foreach(part base schema tls net client)
    target_compile_options(holdfast_${part} PRIVATE -fno-lto)
  endforeach()
endif()

include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
configure_package_config_file(holdfast-config.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/holdfast-config.cmake
                              INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/holdfast-config-version.cmake
                                 COMPATIBILITY SameMajorVersion) # a project that asks for 0.8 gets every later release
install(TARGETS holdfast_sdk EXPORT holdfast ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)
install(DIRECTORY include/holdfast DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT sdk FILES_MATCHING PATTERN "*.h")
install(EXPORT holdfast NAMESPACE holdfast:: FILE holdfast-targets.cmake DESTINATION ${package_dir} COMPONENT sdk)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast-config.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/holdfast-config-version.cmake
        DESTINATION ${package_dir} COMPONENT sdk)
