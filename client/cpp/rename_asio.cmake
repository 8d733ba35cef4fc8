# cmake -DARCHIVE=.. -DNM=.. -DOBJCOPY=.. -P rename_asio.cmake
#
# Makes the archive's copy of asio private. A program may use another version of asio, or other configuration macros.
# With equal symbol names, the linker would reject the duplicates or, worse, merge inline functions and static data
# whose layouts differ.
#
# Every symbol that mentions asio is renamed, including instantiations such as std::vector<asio::...>. The replacement
# has the same length, so that the names can still be demangled: a debugger shows the namespace as "hfio".
execute_process(COMMAND ${NM} --portability --defined-only ${ARCHIVE} OUTPUT_FILE ${ARCHIVE}.symbols
                ERROR_QUIET COMMAND_ERROR_IS_FATAL ANY)
file(STRINGS ${ARCHIVE}.symbols symbols REGEX "^[^ ]*asio[^ ]* [A-Za-z] [0-9a-f ]+$")
list(TRANSFORM symbols REPLACE " .*" "")
list(REMOVE_DUPLICATES symbols)

set(renames "")
foreach(symbol IN LISTS symbols)
  string(REPLACE asio hfio renamed ${symbol})
  string(APPEND renames "${symbol} ${renamed}\n")
endforeach()
file(WRITE ${ARCHIVE}.symbols "${renames}")
execute_process(COMMAND ${OBJCOPY} --redefine-syms=${ARCHIVE}.symbols ${ARCHIVE} COMMAND_ERROR_IS_FATAL ANY)
file(REMOVE ${ARCHIVE}.symbols)
