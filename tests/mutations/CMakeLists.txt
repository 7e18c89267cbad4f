# The mutation test: every planted bug must be caught by a checker of the simulator.
file(GLOB_RECURSE mutation_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
if(mutation_sources)
  grapevine_test(test_mutations PREFIX mutations SOURCES ${mutation_sources} LINKS gv_sim_testing
                 LABELS mutations)
else()
  add_custom_target(test_mutations)
endif()
