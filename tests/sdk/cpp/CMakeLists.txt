add_executable(sdk_adapter adapter.cc)
target_link_libraries(sdk_adapter PRIVATE holdfast::client nlohmann_json::nlohmann_json holdfast_warnings)
holdfast_use_precompiled(sdk_adapter program)

add_executable(test_sdk_cpp sdk_test.cc)
set_source_files_properties(sdk_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(test_sdk_cpp SYSTEM PRIVATE ${HOLDFAST_ASIO_INCLUDE})
target_compile_definitions(test_sdk_cpp PRIVATE ASIO_SEPARATE_COMPILATION ASIO_DISABLE_EPOLL ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)
target_link_libraries(test_sdk_cpp PRIVATE holdfast::client holdfast_catch holdfast_warnings)
target_include_directories(test_sdk_cpp PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(test_sdk_cpp PRIVATE ${HOLDFAST_UNOPTIMIZED})
add_test(NAME "sdk: C++ against a real member" COMMAND test_sdk_cpp)
add_test(NAME "sdk: the C++ archive exports no asio symbol"
         COMMAND ${CMAKE_COMMAND} -DARCHIVE=$<TARGET_FILE:holdfast_sdk> -DNM=${CMAKE_NM} -P ${CMAKE_CURRENT_SOURCE_DIR}/symbols.cmake)
set_tests_properties("sdk: C++ against a real member" "sdk: the C++ archive exports no asio symbol"
                     PROPERTIES LABELS sdk TIMEOUT 300 ENVIRONMENT HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
