holdfast_module(base)
target_link_libraries(holdfast_base PRIVATE holdfast_utf8)
set_source_files_properties(version.cc PROPERTIES COMPILE_DEFINITIONS HOLDFAST_VERSION="${PROJECT_VERSION}")
