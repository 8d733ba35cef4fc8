holdfast_module(base LINK tl::expected)
set_source_files_properties(version.cc PROPERTIES COMPILE_DEFINITIONS HOLDFAST_VERSION="${PROJECT_VERSION}")
