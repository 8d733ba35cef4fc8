file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
add_executable(etcd_comparison_client ${sources})
holdfast_join_sources(etcd_comparison_client)
target_include_directories(etcd_comparison_client PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(etcd_comparison_client PRIVATE holdfast_client nlohmann_json::nlohmann_json holdfast_warnings)
holdfast_use_precompiled(etcd_comparison_client program)

holdfast_process_tests(etcd compare)

# The clients are Debian's, for Debian's Python. Messages of etcd's API are made for it from ours.
set(Python3_EXECUTABLE /usr/bin/python3)
set(messages ${CMAKE_CURRENT_BINARY_DIR}/messages)
file(MAKE_DIRECTORY ${messages})
file(GLOB protos RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/rpc/protocols/etcd/api/*.proto)
set(modules ${protos})
list(TRANSFORM modules REPLACE "(.*)\\.proto" "${messages}/\\1_pb2.py")
list(TRANSFORM protos PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE dependencies)
add_custom_command(
  OUTPUT ${modules}
  COMMAND ${HOLDFAST_PROTOC} -I . --python_out=${messages} ${protos}
  DEPENDS ${dependencies}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  VERBATIM)
add_custom_target(etcd_python_messages ALL DEPENDS ${modules})
holdfast_process_tests(etcd etcdctl python_client go_client kubernetes tls certificates move load_balancer quiet_watch)
holdfast_process_tests(etcd page transfer restore grown_cluster)
holdfast_process_tests(etcd local_reads named_checks import websocket flags full_member)
holdfast_process_tests(etcd auth_etcdctl auth_gateway auth_clients auth_streams)
# What they expect of Holdfast is true of etcd.
holdfast_process_tests("etcd itself" python_client go_client kubernetes)
set_tests_properties("etcd itself: python_client" "etcd itself: go_client" "etcd itself: kubernetes" PROPERTIES LABELS etcd_matrix ENVIRONMENT_MODIFICATION "AGAINST=set:etcd")
set_property(TEST "etcd: kubernetes" "etcd itself: kubernetes" "etcd: load_balancer" "etcd: auth_streams" APPEND PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${messages}")

# The seeds are fixed, so that the result of a commit does not depend on the date. compare.py accepts any --seed.
set(members_1 1)
set(members_2 3)
foreach(seed 1 2)
  foreach(through library gateway)
    set(name "etcd: Holdfast answers as etcd through the ${through}, seed ${seed}")
    add_test(NAME ${name}
             COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/compare.py --seed ${seed} --members ${members_${seed}} --through ${through}
                     --operations 5000 --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                     --replay-file ${CMAKE_CURRENT_BINARY_DIR}/difference-${through}-${seed}.jsonl)
    # CI runs each seed and each route once.
    set(label etcd_matrix)
    if("${seed} ${through}" MATCHES "1 library|2 gateway")
      set(label etcd)
    endif()
    set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 900 PROCESSORS 2 COST 10)
  endforeach()
endforeach()
