# For `make`.
add_executable(session_holder session_holder.cc)
target_link_libraries(session_holder PRIVATE holdfast_client holdfast_warnings)
holdfast_use_precompiled(session_holder program)
add_executable(command_log command_log.cc)
target_link_libraries(command_log PRIVATE holdfast_state holdfast_warnings)
holdfast_use_precompiled(command_log standard)

holdfast_process_tests(formats formats members replay restore)

set(upgrade "upgrade: a rolling upgrade from the newest release")
add_test(NAME ${upgrade} COMMAND ${PROJECT_SOURCE_DIR}/scripts/test-upgrade newest ${PROJECT_BINARY_DIR})
set_tests_properties(${upgrade} PROPERTIES LABELS upgrade)
holdfast_compiler_tests(${upgrade})
