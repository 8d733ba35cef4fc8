# Bundles the web console, and writes a C++ file that defines embedded_console() of rpc/protocols/http/console_bundle.h:
#   cmake -DENABLED=ON -DSOURCE=console -DWORK=dir -DOUTPUT=file.cc -DLICENSES=file.txt -P EmbedConsole.cmake
# Without Node.js 26 or the npm packages, the script warns and embeds empty files. An error in the console's own code is fatal.
# LICENSES receives the licences of the bundled libraries, and exists only if the console is embedded.
# Several builds may share WORK.
cmake_minimum_required(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/NpmInstall.cmake)

set(modules ${WORK}/modules)
set(bundle ${WORK}/bundle)

function(hash_sources result)
  file(GLOB top_level LIST_DIRECTORIES false ${SOURCE}/*)
  file(GLOB_RECURSE nested ${SOURCE}/src/*)
  set(hashes)
  foreach(file ${top_level} ${nested} ${CMAKE_CURRENT_LIST_FILE})
    if(EXISTS ${file}) # not the dangling link that an editor uses as a lock
      file(SHA256 ${file} hash)
      string(APPEND hashes ${file}${hash})
    endif()
  endforeach()
  string(SHA256 hash "${hashes}")
  set(${result} ${hash} PARENT_SCOPE)
endfunction()

# Writes the licence of every installed package except the bundler, whose code is not in the bundle.
function(collect_licenses output)
  file(GLOB manifests ${modules}/node_modules/*/package.json ${modules}/node_modules/@*/*/package.json)
  list(FILTER manifests EXCLUDE REGEX "/node_modules/(esbuild|@esbuild/[^/]+)/package.json$")
  file(WRITE ${output} "The web console in holdfastd contains the following libraries.\n")
  foreach(manifest ${manifests})
    file(READ ${manifest} json)
    string(JSON name GET "${json}" name)
    string(JSON version GET "${json}" version)
    file(GLOB license ${modules}/node_modules/${name}/LICEN[CS]E*)
    if(NOT license)
      message(FATAL_ERROR "The npm package ${name} has no licence file.")
    endif()
    list(GET license 0 license)
    file(READ ${license} text)
    file(APPEND ${output} "\n== ${name} ${version} ==\n\n${text}")
  endforeach()
endfunction()

# Writes the definition of embedded_console(). Without `files`, the bundle is empty.
function(write_definition output files)
  set(literals)
  string(REPEAT "." 64 line)
  foreach(file ${files})
    file(READ ${bundle}/${file} bytes HEX)
    string(REGEX REPLACE "${line}" "\\0\"\n\"" bytes "${bytes}")
    string(REGEX REPLACE "[0-9a-f][0-9a-f]" "\\\\x\\0" bytes "${bytes}")
    string(APPEND literals "\n\"${bytes}\"sv,")
  endforeach()
  file(WRITE ${output} "#include \"rpc/protocols/http/console_bundle.h\"

holdfast::rpc::http::ConsoleBundle holdfast::rpc::http::embedded_console() {
  using namespace std::string_view_literals;
  return {${literals}};
}
")
endfunction()

# Brings the bundle up to date. Sets the variable `error` if Node.js or the npm packages are not available.
function(update_bundle error)
  set(${error} "" PARENT_SCOPE)
  hash_sources(hash)
  if(EXISTS ${bundle}/.built-${hash})
    return()
  endif()
  holdfast_npm_install(${SOURCE} ${modules} 90 install_error --omit=dev)
  if(install_error)
    set(${error} "${install_error}" PARENT_SCOPE)
    return()
  endif()
  file(REMOVE_RECURSE ${bundle})
  file(MAKE_DIRECTORY ${bundle})
  execute_process(COMMAND node ${SOURCE}/build.mjs ${modules} ${bundle} COMMAND_ERROR_IS_FATAL ANY)
  collect_licenses(${bundle}/licenses.txt)
  write_definition(${bundle}/embedded.cc "index.html;console.js;console.css;icon.svg")
  file(TOUCH ${bundle}/.built-${hash})
endfunction()

# An unchanged OUTPUT keeps its timestamp, so nothing is recompiled.
if(ENABLED)
  file(LOCK ${WORK} DIRECTORY)
  update_bundle(error)
  if(NOT error)
    file(COPY_FILE ${bundle}/embedded.cc ${OUTPUT} ONLY_IF_DIFFERENT)
    file(COPY_FILE ${bundle}/licenses.txt ${LICENSES} ONLY_IF_DIFFERENT)
    return()
  endif()
  message(WARNING "holdfastd is built without the web console. The next build tries again.\n${error}")
endif()
file(REMOVE ${LICENSES})
write_definition(${OUTPUT}.new "")
file(COPY_FILE ${OUTPUT}.new ${OUTPUT} ONLY_IF_DIFFERENT)
file(REMOVE ${OUTPUT}.new)
