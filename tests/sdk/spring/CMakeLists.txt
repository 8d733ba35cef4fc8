function(holdfast_spring_check label check boot java)
  set(name "${label} spring: ${check}, Boot ${boot}, Java ${java}")
  add_test(NAME "${name}" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${check} ${boot} ${java})
  set_tests_properties("${name}" PROPERTIES LABELS ${label} SKIP_RETURN_CODE 77 RESOURCE_LOCK maven COST 60 TIMEOUT 1800
    ENVIRONMENT "HOLDFAST_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};SDK_SPRING_BUILD=${CMAKE_BINARY_DIR}/sdk/spring")
  if(check STREQUAL example) # Five applications start at once.
    set_tests_properties("${name}" PROPERTIES RUN_SERIAL TRUE)
  endif()
endfunction()

holdfast_spring_check(sdk test 4 default)
holdfast_spring_check(sdk_oldest test 3 default)
holdfast_spring_check(sdk_oldest example 3 17)
holdfast_spring_check(sdk_oldest example 4 17)
holdfast_spring_check(sdk_newest example 3 default)
holdfast_spring_check(sdk_newest example 4 default)
