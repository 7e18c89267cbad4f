# One interface target carries what every translation unit of ours is compiled with.
add_library(gv_flags INTERFACE)
target_include_directories(gv_flags INTERFACE ${CMAKE_SOURCE_DIR}/src)
if(CMAKE_BUILD_TYPE STREQUAL "Develop")
  # Warnings cost a fifth of the time. All other presets have them, so the checks find them.
  target_compile_options(gv_flags INTERFACE -w)
else()
  target_compile_options(gv_flags INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion -Wnon-virtual-dtor)
endif()
if(GRAPEVINE_DEVELOPER)
  # Only with the compilers of Debian 12: a new warning of a later one must not stop `./dev run`.
  if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 12|Clang 19)\\.")
    target_compile_options(gv_flags INTERFACE -Werror)
  endif()
  target_compile_options(gv_flags INTERFACE -fno-omit-frame-pointer)
else()
  # The program must stop if an invariant breaks, but CMake's own build types switch asserts off.
  target_compile_options(gv_flags INTERFACE -UNDEBUG)
endif()
# A designated initializer says what it sets; the rest has its default.
target_compile_options(gv_flags INTERFACE -Wno-missing-field-initializers)
target_compile_definitions(gv_flags INTERFACE
  GRAPEVINE_VERSION="${PROJECT_VERSION}"
  BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED)
# A fused multiply-add rounds once, not twice: the same seed would give another trace.
target_compile_options(gv_flags INTERFACE -ffp-contract=off)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ 12 destroys temporaries of awaited expressions twice; see docs/internals/daemon.md.
  target_compile_options(gv_flags INTERFACE -fno-coroutines)
  if(GRAPEVINE_DEVELOPER)
    # g++ frees its own memory only above a gigabyte, which saves a tenth of its time.
    target_compile_options(gv_flags INTERFACE --param=ggc-min-heapsize=1048576)
  endif()
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # std::stable_sort of libstdc++ 12 uses what it deprecates; clang warns about it, g++ does not.
  target_compile_options(gv_flags INTERFACE -Wno-deprecated-declarations)
endif()
if(GRAPEVINE_UNITY)
  # In a unity build, names of one source file are visible in the next. The preset `edit` compiles
  # each file separately, with these warnings.
  target_compile_options(gv_flags INTERFACE -Wno-shadow)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ treats included sources as headers, whose classes must not have members of unnamed
    # namespaces; and it inlines more, and warns about paths that do not exist.
    target_compile_options(gv_flags INTERFACE -Wno-subobject-linkage -Wno-maybe-uninitialized)
  endif()
endif()

# Linked after gv_flags, because the last option wins.
add_library(gv_fewer_checks INTERFACE)
add_library(gv_fuzzed INTERFACE)
if(GRAPEVINE_SANITIZE)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "GRAPEVINE_SANITIZE needs clang: cmake --preset asan, or tsan")
  endif()
  target_compile_options(gv_flags INTERFACE
    -fsanitize=${GRAPEVINE_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(gv_flags INTERFACE -fsanitize=${GRAPEVINE_SANITIZE})
  if(GRAPEVINE_SANITIZE MATCHES undefined)
    # These checks instrument every member access and double the compile time. A null pointer ends
    # the process anyway, and external input is copied out of its bytes in the unit `decoders`.
    target_compile_options(gv_fewer_checks INTERFACE
      -fno-sanitize=null,alignment,object-size,vptr)
  endif()
endif()
if(GRAPEVINE_FUZZ)
  # The libraries count their branches; only the fuzz targets bring libFuzzer's main().
  target_compile_options(gv_fuzzed INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(GRAPEVINE_MUTANTS)
  target_compile_definitions(gv_flags INTERFACE GRAPEVINE_MUTANTS=1)
endif()

if(GRAPEVINE_DEVELOPER)
  find_program(CCACHE_PROGRAM ccache)
  if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    # Large pages for the compiler's heap save a twentieth of its time.
    set(CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${CCACHE_PROGRAM})
  endif()
  find_program(MOLD_PROGRAM mold)
  # The cross compilers do not find mold.
  if(MOLD_PROGRAM AND NOT CMAKE_CROSSCOMPILING)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

# grapevine_prefer_archives(PREFIX): with GRAPEVINE_ARCHIVES, PkgConfig::PREFIX links static
# archives, where there are some.
function(grapevine_prefer_archives prefix)
  if(NOT GRAPEVINE_ARCHIVES)
    return()
  endif()
  set(libraries)
  foreach(name ${${prefix}_LIBRARIES})
    find_library(ARCHIVE_OF_${name} lib${name}.a HINTS ${${prefix}_LIBRARY_DIRS})
    if(ARCHIVE_OF_${name} AND NOT name MATCHES "^(atomic|m|pthread|rt)$")
      list(APPEND libraries ${ARCHIVE_OF_${name}})
    else()
      list(APPEND libraries ${name})
    endif()
  endforeach()
  set_property(TARGET PkgConfig::${prefix} PROPERTY INTERFACE_LINK_LIBRARIES ${libraries})
endfunction()
