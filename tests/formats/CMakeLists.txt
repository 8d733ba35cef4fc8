# For `make`.
add_executable(session_holder session_holder.cc)
target_link_libraries(session_holder PRIVATE holdfast_client holdfast_warnings)
holdfast_use_precompiled(session_holder program)

holdfast_process_tests(formats formats)
