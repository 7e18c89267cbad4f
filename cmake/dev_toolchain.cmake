# The preset dev prefers clang, which compiles it in much less time than g++. Without clang 19,
# CMake takes the system's compiler. CXX and CMAKE_CXX_COMPILER still choose another one.
if(NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(GRAPEVINE_CLANG clang++-19)
  if(GRAPEVINE_CLANG)
    set(CMAKE_CXX_COMPILER ${GRAPEVINE_CLANG})
  endif()
endif()

# With clang, CMake prefers llvm-objcopy, which damages the build id in the symbols of a program
# that mold has linked.
find_program(CMAKE_OBJCOPY objcopy)
