# What tests share. Never linked into the program.
grapevine_unity(sources gv_test_support pooled.cpp seeds.cpp transcript.cpp)
add_library(gv_test_support STATIC checkout.cpp ${sources})
target_include_directories(gv_test_support PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(gv_test_support PUBLIC gv_flags GTest::gtest fmt::fmt)
if(GRAPEVINE_TESTS)
  grapevine_test(test_support PREFIX support SOURCES pooled_test.cpp transcript_test.cpp
                 LINKS gv_test_support)
endif()
set_source_files_properties(checkout.cpp PROPERTIES COMPILE_DEFINITIONS
  GRAPEVINE_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
