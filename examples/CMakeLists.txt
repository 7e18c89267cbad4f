# Programs to learn from, against the core of the daemon. docs/tutorial/use-the-library.md explains
# them; the tests run them. Those of gossip/ need no build: tests/system/test_build_your_own.py.
add_executable(example_rumor ${CMAKE_CURRENT_SOURCE_DIR}/rumor/main.cpp)
target_link_libraries(example_rumor PRIVATE gv_protocol)
set_target_properties(example_rumor PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT GRAPEVINE_TESTS)
  set_target_properties(example_rumor PROPERTIES EXCLUDE_FROM_ALL TRUE)
  return()
endif()
add_dependencies(gv_tests example_rumor)

# With this much patience the rumor reaches every member, whatever the random choices.
add_test(NAME examples/rumor COMMAND example_rumor 50 20 3)
set_tests_properties(examples/rumor PROPERTIES PASS_REGULAR_EXPRESSION "50 of 50 know it"
                     TIMEOUT 60)
