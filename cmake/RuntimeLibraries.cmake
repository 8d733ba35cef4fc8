# The programs need the compiler's libstdc++ and libgcc_s, which are newer than Debian's. They load private copies from
# lib/holdfast, in the build directory and below the installation's prefix.
# Static linking is not an option: Debian's C++ libraries would load a second copy of both, and an exception that
# crosses between the copies can abort the program.
set(HOLDFAST_RUNTIME_DIR lib/holdfast)
set(HOLDFAST_RUNTIME_LICENSE ${PROJECT_BINARY_DIR}/licenses/gcc.txt)

block()
  # The flags can select the standard library, as clang's --gcc-install-dir does.
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/${HOLDFAST_RUNTIME_DIR})
  foreach(name libstdc++.so.6 libgcc_s.so.1)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -print-file-name=${name}
                    OUTPUT_VARIABLE original OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    if(NOT IS_ABSOLUTE "${original}")
      message(FATAL_ERROR "Holdfast needs the shared library ${name} of GCC 16 or later, but ${CMAKE_CXX_COMPILER} has none.")
    endif()
    file(REAL_PATH ${original} original)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${original})
    set(copy ${PROJECT_BINARY_DIR}/${HOLDFAST_RUNTIME_DIR}/${name})
    execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy}.new ${original} COMMAND_ERROR_IS_FATAL ANY)
    file(RPATH_REMOVE FILE ${copy}.new) # A relative search path would point outside the installation.
    file(RENAME ${copy}.new ${copy}) # A running program may have mapped the previous copy.
    install(FILES ${copy} DESTINATION ${HOLDFAST_RUNTIME_DIR} COMPONENT runtime)
  endforeach()

  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} --version OUTPUT_VARIABLE compiler COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^\n]*" compiler "${compiler}")
  configure_file(${PROJECT_SOURCE_DIR}/packaging/gcc-license.txt.in ${HOLDFAST_RUNTIME_LICENSE} @ONLY)
  install(FILES ${HOLDFAST_RUNTIME_LICENSE} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/holdfast-runtime RENAME copyright
          COMPONENT runtime)
endblock()

# The RUNPATH is absolute, because $ORIGIN needs /proc. The prefix is known only during the installation, which
# overwrites the path in place, so the trailing slashes reserve space for it. CMake's BUILD_RPATH would pad with colons
# instead, which make the loader search the current directory.
# A target with the property HOLDFAST_STATIC_RUNTIME contains the libraries, and gets no RUNPATH.
string(REPEAT / 256 HOLDFAST_BUILD_RUNPATH)
string(PREPEND HOLDFAST_BUILD_RUNPATH ${PROJECT_BINARY_DIR}/${HOLDFAST_RUNTIME_DIR})
add_link_options("$<$<AND:$<LINK_LANGUAGE:CXX>,$<NOT:$<BOOL:$<TARGET_PROPERTY:HOLDFAST_STATIC_RUNTIME>>>>:LINKER:--enable-new-dtags,-rpath,${HOLDFAST_BUILD_RUNPATH}>")

# holdfast_install_runpath(TARGET COMPONENT): points the installed program at the installed libraries.
function(holdfast_install_runpath target component)
  if(NOT TARGET ${target})
    return()
  endif()
  string(CONFIGURE [[
    block()
      cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE prefix)
      cmake_path(APPEND prefix "@HOLDFAST_RUNTIME_DIR@" OUTPUT_VARIABLE runpath)
      cmake_path(APPEND prefix "@CMAKE_INSTALL_BINDIR@" @target@ OUTPUT_VARIABLE program)
      if("@CMAKE_INSTALL_RPATH_USE_LINK_PATH@") # The later entries locate the libraries of CMAKE_PREFIX_PATH.
        file(RPATH_CHANGE FILE "$ENV{DESTDIR}${program}" OLD_RPATH "@HOLDFAST_BUILD_RUNPATH@" NEW_RPATH "${runpath}"
             INSTALL_REMOVE_ENVIRONMENT_RPATH)
      else()
        file(RPATH_SET FILE "$ENV{DESTDIR}${program}" NEW_RPATH "${runpath}")
      endif()
    endblock()
  ]] code @ONLY)
  install(CODE "${code}" COMPONENT ${component})
endfunction()

# These rules must follow the rules that install the programs.
cmake_language(DEFER CALL holdfast_install_runpath holdfastd server)
cmake_language(DEFER CALL holdfast_install_runpath holdfast tools)
cmake_language(DEFER CALL holdfast_install_runpath holdfast-bench tools)
