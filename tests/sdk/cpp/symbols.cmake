# cmake -DARCHIVE=.. -DNM=.. -P symbols.cmake: fails if the archive defines or needs a symbol of a program's asio.
# The linker merges weak symbols silently, so a successful link does not prove this.
execute_process(COMMAND ${NM} --portability ${ARCHIVE} OUTPUT_VARIABLE symbols ERROR_QUIET COMMAND_ERROR_IS_FATAL ANY)
if(symbols MATCHES "\n([^ \n]*asio[^ \n]*) [A-Za-z] ")
  message(FATAL_ERROR "${ARCHIVE} contains the symbol ${CMAKE_MATCH_1}")
endif()
if(NOT symbols MATCHES "\n_ZN4hfio10io_context3runEv T ")
  message(FATAL_ERROR "${ARCHIVE} does not contain the renamed asio")
endif()
