# Micro benchmarks: bench/NAME/*.cpp becomes the program bench_NAME, which bench/run.sh finds.
add_custom_target(gv_benchmarks)
file(GLOB folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/main.cpp)
foreach(main ${folders})
  cmake_path(GET main PARENT_PATH folder)
  cmake_path(GET folder FILENAME name)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cpp)
  add_executable(bench_${name} ${sources})
  target_include_directories(bench_${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(bench_${name} PRIVATE gv_daemon)
  set_target_properties(bench_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  if(GRAPEVINE_UNITY)
    set_target_properties(bench_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  endif()
  add_dependencies(gv_benchmarks bench_${name})
endforeach()

# crowd.py starts this one. Under another name, bench/run.sh does not run it by itself.
set_target_properties(bench_crowd PROPERTIES OUTPUT_NAME crowd_hosts)
