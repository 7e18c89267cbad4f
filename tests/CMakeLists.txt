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

# System tests drive real daemons: each tests/system/*_test.cpp in one program, and each
# tests/system/*.py that is a program itself (ends in `if __name__ == "__main__":`); other Python
# files there are their modules. GRAPEVINE_BINARY names the program under test.
if(TARGET grapevine)
  if(NOT GRAPEVINE_SANITIZE)
    file(GLOB system_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/system/*_test.cpp)
    grapevine_test(test_system PREFIX system SOURCES ${system_sources} LINKS gv_cli LABELS system
      PROPERTIES ENVIRONMENT GRAPEVINE_BINARY=${CMAKE_BINARY_DIR}/grapevine)
  endif()
  file(GLOB system_scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/system/*.py)
  # These try large sizes, many faults or earlier releases with features that shorter tests cover.
  # They run in `./dev test scenarios`.
  set(scenarios admission build_your_own changes compatibility crowded_history datacenters dead_disk
      evidence flood formats grammar guides_keep_the_cluster kill9 maelstrom migration package
      power_cut render_examples requests restarts sizes slips small_machines state_bulk thin_uplink)
  list(TRANSFORM scenarios PREPEND test_)
  foreach(script ${system_scripts})
    file(STRINGS ${script} main REGEX "^if __name__ == .__main__.:")
    cmake_path(GET script STEM name)
    # A daemon with sanitizers is slower, so skip the tests that depend on timing.
    if(NOT main OR GRAPEVINE_SANITIZE AND
       NOT name MATCHES "^test_(changes|consul|kill9|overlay|state|subscribers|summaries)$")
      continue()
    endif()
    set(when)
    set(labels system)
    if(name IN_LIST scenarios)
      list(APPEND labels scenario)
    endif()
    if(name MATCHES "^test_(mixture|upgrade)$")
      # These take minutes, or need a released program, which takes minutes to build.
      set(when CONFIGURATIONS soak)
      set(labels soak)
    endif()
    if(name MATCHES "^test_(formats|kill9|power_cut)$")
      list(APPEND labels soak)
    endif()
    # Daemons mostly wait, so tests run in parallel, except those that check timing.
    set(alone FALSE)
    if(name MATCHES "^test_(answers|config|demo|flood|keys|upgrade)$")
      set(alone TRUE)
    endif()
    add_test(NAME system/${name} COMMAND python3 ${script} ${when})
    set_tests_properties(system/${name} PROPERTIES LABELS "${labels}" RUN_SERIAL ${alone} ENVIRONMENT
      "GRAPEVINE_BINARY=${CMAKE_BINARY_DIR}/grapevine;PYTHONDONTWRITEBYTECODE=1"
      SKIP_RETURN_CODE 77)
    # The longest begin first.
    if(name MATCHES "^test_(clients|gossiperl|lifecycle|render|small_machines|xds)$")
      set_tests_properties(system/${name} PROPERTIES COST 100)
    endif()
  endforeach()
endif()
