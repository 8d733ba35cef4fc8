# holdfast_install_server_copyright(FILE DESTINATION): installs FILE, followed by the licences of the web console's
# libraries, as the server package's copyright file. Slim container images remove all other documentation.
# Packaging fails here if the build did not embed the console.
function(holdfast_install_server_copyright file destination)
  set(joined ${CMAKE_CURRENT_BINARY_DIR}/server/copyright)
  string(CONFIGURE [[
    if(NOT EXISTS "@HOLDFAST_CONSOLE_LICENSES@")
      message(FATAL_ERROR "The packages must include the web console, but holdfastd was built without it. "
                          "Run scripts/deps, build again with HOLDFAST_CONSOLE=ON, and check the build's warnings.")
    endif()
    file(READ "@file@" own)
    file(READ "@HOLDFAST_CONSOLE_LICENSES@" libraries)
    file(WRITE "@joined@" "${own}\n${libraries}")
  ]] code @ONLY)
  install(CODE "${code}" COMPONENT server EXCLUDE_FROM_ALL)
  install(FILES ${joined} DESTINATION ${destination} COMPONENT server EXCLUDE_FROM_ALL)
endfunction()
