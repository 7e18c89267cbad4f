# Tests that are not beside one module's sources: repository checks and system tests.
foreach(tool check_layers check_layers_test links_test list_limits_test wrap_comments_test)
  add_test(NAME tools/${tool} COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tools/${tool}.py)
  set_tests_properties(tools/${tool} PROPERTIES LABELS tools)
endforeach()

# The parts of the comparison with other systems that need no running system.
add_test(NAME tools/sidebyside_test
         COMMAND python3 -B ${CMAKE_SOURCE_DIR}/bench/peers/sidebyside_test.py)
set_tests_properties(tools/sidebyside_test PROPERTIES LABELS tools)

# The scoring of the endurance test, which needs no daemon.
add_test(NAME tools/endurance_scores_test
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/endurance/scores_test.py)
set_tests_properties(tools/endurance_scores_test PROPERTIES LABELS tools)

# Recorded gossiperl datagrams; decoding them needs more than one module.
grapevine_test(test_golden PREFIX golden SOURCES golden/gossiperl_test.cpp
               LINKS gv_wire gv_crypto Boost::json)

# A program of its own, because it counts all allocations of its process.
grapevine_test(test_allocations PREFIX allocations
               SOURCES allocations/allocation_count.cpp allocations/events_test.cpp
                       allocations/fleet_test.cpp
               LINKS gv_overlay gv_keeper gv_api LABELS simulated)
if(GRAPEVINE_SANITIZE)
  target_compile_definitions(test_allocations PRIVATE GRAPEVINE_SANITIZED)
endif()

# Checks the flows of the old protocol themselves, against a stand-in in Python. Only ./dev soak
# runs this, because a system test (test_gossiperl.py) runs the same flows against real daemons. The
# flows use the wall clock, so on two cores they run alone.
set(conformance ${CMAKE_CURRENT_SOURCE_DIR}/conformance/gossiperl)
add_test(NAME tools/gossiperl_protocol_test COMMAND python3 -B ${conformance}/protocol_test.py)
set_tests_properties(tools/gossiperl_protocol_test PROPERTIES LABELS tools)
foreach(flows Attach Subscribe Exit MemberEvents Publish Gossip Subscriptions Forwarding BadManners)
  add_test(NAME conformance/gossiperl/${flows} CONFIGURATIONS soak
           COMMAND python3 -B ${conformance}/flows_test.py --ack-ms 500 ${flows})
  set_tests_properties(conformance/gossiperl/${flows} PROPERTIES LABELS soak PROCESSORS 2)
endforeach()
