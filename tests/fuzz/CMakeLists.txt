# Every fuzz_NAME.cpp becomes a libFuzzer program fuzz_NAME; its corpus is corpus/NAME/. All that
# reads bytes or text from outside is linked; see ./dev fuzz.
file(GLOB fuzz_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.cpp)
add_custom_target(gv_fuzzers)
foreach(source ${fuzz_sources})
  cmake_path(GET source STEM name)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE gv_overlay gv_api gv_client gv_daemon)
  # The code under test is in the libraries; optimizing the few lines here only takes time.
  target_compile_options(${name} PRIVATE -O0)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(gv_fuzzers ${name})
endforeach()
