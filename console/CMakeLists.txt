# holdfast_console: the bundled web console as one object file.
set(HOLDFAST_CONSOLE_WORK_DIR ${CMAKE_CURRENT_BINARY_DIR}/work
    CACHE PATH "Directory for the web console's npm packages and bundle, which several builds may share")
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded_console.cc)
set(licenses ${CMAKE_CURRENT_BINARY_DIR}/licenses.txt)
set(HOLDFAST_CONSOLE_LICENSES ${licenses} PARENT_SCOPE)

# The script runs in every build, so that a failed download is retried. It does nothing if the bundle is current.
add_custom_target(console_bundle
                  COMMAND ${CMAKE_COMMAND} -DENABLED=${HOLDFAST_CONSOLE} -DSOURCE=${CMAKE_CURRENT_SOURCE_DIR}
                          -DWORK=${HOLDFAST_CONSOLE_WORK_DIR} -DOUTPUT=${embedded} -DLICENSES=${licenses}
                          -P ${PROJECT_SOURCE_DIR}/cmake/EmbedConsole.cmake
                  BYPRODUCTS ${embedded} COMMENT "Updating the web console" JOB_POOL compilers VERBATIM)

add_library(holdfast_console OBJECT ${embedded})
add_dependencies(holdfast_console console_bundle)
target_include_directories(holdfast_console PRIVATE ${PROJECT_SOURCE_DIR})
set_target_properties(holdfast_console PROPERTIES UNITY_BUILD OFF)
