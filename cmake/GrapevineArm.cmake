# For ARM processors, whether the build runs on one or uses cross_toolchain.cmake.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(arm|aarch64)")
  # `char` as on amd64; no notes about calling conventions of older compilers.
  target_compile_options(gv_flags INTERFACE -fsigned-char -Wno-psabi)
  # The kernel of a Raspberry Pi 5 has pages of 16 KiB.
  target_link_options(gv_flags INTERFACE LINKER:-z,max-page-size=65536)
endif()
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  target_compile_definitions(gv_flags INTERFACE _FILE_OFFSET_BITS=64 _TIME_BITS=64)
endif()

# The tests whose results could differ between processors; all tests would take too long to build.
if(CMAKE_CROSSCOMPILING AND NOT GRAPEVINE_TESTS)
  find_package(GTest REQUIRED)
  add_subdirectory(tests/support EXCLUDE_FROM_ALL)
  grapevine_unity(sources test_portable src/base/math_test.cpp src/base/random_test.cpp
                  src/base/wide_test.cpp src/wire/native/golden_test.cpp)
  add_executable(test_portable EXCLUDE_FROM_ALL ${sources} tests/golden/gossiperl_test.cpp)
  target_link_libraries(test_portable PRIVATE gv_wire gv_crypto gv_test_support Boost::json
                        GTest::gtest_main)
  # No warnings: the tests pass small random numbers of 64 bits as sizes.
  target_compile_options(test_portable PRIVATE -O0 -w)
endif()
