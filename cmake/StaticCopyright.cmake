# Writes the copyright file of holdfast-static: OWN and GCC, followed by the version and the copyright file of each
# Debian package that contains one of FILES. Slim container images remove all other documentation.
#   cmake -DOWN=copyright -DGCC=gcc.txt -DFILES="/usr/lib/libssl.a;..." -DOUTPUT=file -P StaticCopyright.cmake
cmake_minimum_required(VERSION 4.4)

set(packages)
foreach(file ${FILES})
  file(REAL_PATH ${file} file)
  execute_process(COMMAND dpkg-query --search ${file} OUTPUT_VARIABLE owner COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^:,]+" package "${owner}")
  list(APPEND packages ${package})
endforeach()
list(REMOVE_DUPLICATES packages)

file(READ ${OWN} text)
file(READ ${GCC} gcc)
string(APPEND text "\n${gcc}\nholdfast-static also contains code from the following Debian packages.\n")
foreach(package ${packages})
  execute_process(COMMAND dpkg-query --show "--showformat=\${Version}\n" ${package} OUTPUT_VARIABLE versions COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^\n]+" version "${versions}") # one line per architecture
  file(READ /usr/share/doc/${package}/copyright license)
  string(APPEND text "\n== ${package} ${version} ==\n\n${license}")
endforeach()
file(WRITE ${OUTPUT} "${text}")
