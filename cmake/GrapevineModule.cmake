# grapevine_module(NAME [FUZZED] [DECODER] [UNOPTIMIZED] [IN ROOT] [APART FOLDER] [LINKS ...]
#                  [LABELS ...]):
# src/NAME/**.cpp becomes the library gv_NAME. Sources are found, not listed, so that adding a file
# needs no change here. A folder with headers only becomes an interface library. Tests beside the
# sources become programs:
#   src/NAME/**_test.cpp        -> test_NAME
#   src/NAME/**_heavy_test.cpp  -> test_NAME_heavy, label `heavy`: no sanitizer, too slow
#   src/NAME/testing/*.cpp      -> the library gv_NAME_testing, which the program does not need
# Every TEST() is one test of ctest, called NAME/Suite.claim, with the LABELS of the module:
#   simulated  read no real clock, so they can run at the lowest priority beside other tests
#   threads    also run under the thread sanitizer
#   soak       runs more seeds, longer, when GRAPEVINE_SOAK=1 is in the environment
# IN names another folder than src, for a module that is no part of the product.
# APART names a folder of the module whose sources share no unit with the others (grapevine_unity).
# For the builds with sanitizers, which take most of the time of .ci/run:
#   FUZZED       reads bytes or text from outside: the fuzz targets see its branches
#   DECODER      gets every check of the sanitizers; elsewhere some are left out (gv_fewer_checks)
#   UNOPTIMIZED  is compiled with -O0 (in the preset dev -O1): simulations do not run it
function(grapevine_module name)
  cmake_parse_arguments(ARG "FUZZED;DECODER;UNOPTIMIZED" "IN;APART" "LINKS;LABELS" ${ARGN})
  if(NOT ARG_IN)
    set(ARG_IN src)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${ARG_IN}/${name}/*.cpp)
  set(tests ${sources})
  list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cpp$")
  set(helpers ${sources})
  list(FILTER helpers INCLUDE REGEX "/src/${name}/testing/")
  list(FILTER sources EXCLUDE REGEX "/src/${name}/testing/")
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  set(heavy_tests ${tests})
  list(FILTER tests EXCLUDE REGEX "_heavy_test\\.cpp$")
  list(FILTER heavy_tests INCLUDE REGEX "_heavy_test\\.cpp$")
  if(sources)
    set(apart)
    if(ARG_APART)
      set(apart ${sources})
      list(FILTER apart INCLUDE REGEX "/${name}/${ARG_APART}/")
      list(REMOVE_ITEM sources ${apart})
      grapevine_unity(apart gv_${name}_${ARG_APART} ${apart})
    endif()
    grapevine_unity(sources gv_${name} ${sources})
    add_library(gv_${name} STATIC ${sources} ${apart})
    target_link_libraries(gv_${name} PUBLIC gv_flags ${ARG_LINKS})
    if(ARG_IN STREQUAL "src")
      set_property(GLOBAL APPEND PROPERTY GRAPEVINE_LIBRARIES gv_${name})
    endif()
    if(ARG_FUZZED)
      target_link_libraries(gv_${name} PRIVATE gv_fuzzed)
    endif()
    if(NOT ARG_DECODER)
      target_link_libraries(gv_${name} PRIVATE gv_fewer_checks)
    endif()
    if(ARG_UNOPTIMIZED AND GRAPEVINE_DEVELOPER)
      target_compile_options(gv_${name} PRIVATE $<$<CONFIG:Sanitize>:-O0>
                             "$<$<CONFIG:RelWithDebInfo>:${GRAPEVINE_QUICK_FLAGS}>")
    endif()
  else()
    add_library(gv_${name} INTERFACE)
    target_link_libraries(gv_${name} INTERFACE gv_flags ${ARG_LINKS})
  endif()
  set(tested gv_${name})
  if(helpers)
    set(tested gv_${name}_testing)
    grapevine_unity(helpers ${tested} ${helpers})
    add_library(${tested} STATIC EXCLUDE_FROM_ALL ${helpers})
    target_link_libraries(${tested} PUBLIC gv_${name} PRIVATE gv_flags gv_fewer_checks)
  endif()
  if(GRAPEVINE_TESTS)
    grapevine_test(test_${name} PREFIX ${name} SOURCES ${tests}
                   LINKS ${tested} LABELS ${ARG_LABELS})
    if(NOT GRAPEVINE_SANITIZE)
      grapevine_test(test_${name}_heavy PREFIX ${name} SOURCES ${heavy_tests}
                     LINKS ${tested} LABELS ${ARG_LABELS} heavy)
    endif()
  endif()
endfunction()

# grapevine_test(PROGRAM PREFIX P SOURCES ... LINKS ... [LABELS ...] [PROPERTIES ...]): one program
# of GoogleTest, each TEST() of which is a test of ctest called P/Suite.claim. Without sources there
# is no program.
function(grapevine_test program)
  cmake_parse_arguments(ARG "" "PREFIX" "SOURCES;LINKS;LABELS;PROPERTIES" ${ARGN})
  if(NOT ARG_SOURCES)
    return()
  endif()
  grapevine_unity(sources ${program} ${ARG_SOURCES})
  add_executable(${program} ${sources})
  target_link_libraries(${program} PRIVATE ${ARG_LINKS} gv_test_support GTest::gtest_main
                        gv_fewer_checks)
  if(GRAPEVINE_DEVELOPER)
    # Tests do little themselves, and the optimizer takes most of the time to compile them. But the
    # linker gives their copies of templates to the libraries too, which long simulations notice.
    set(flags -O0 -g0)
    if("heavy" IN_LIST ARG_LABELS)
      set(flags -O1 -g0)
    endif()
    target_compile_options(${program} PRIVATE $<$<CONFIG:Sanitize>:-O0>
                           "$<$<CONFIG:RelWithDebInfo>:${flags}>")
  endif()
  if(GRAPEVINE_DEVELOPER AND ARG_PREFIX MATCHES "^(protocol|overlay|sim)$")
    # The linker keeps the first copy of each template, which must be an optimized one.
    set(first gv_protocol gv_wire gv_${ARG_PREFIX})
    list(REMOVE_DUPLICATES first)
    list(TRANSFORM first REPLACE ".+" "$<TARGET_FILE:\\0>")
    list(JOIN first "," first)
    target_link_options(${program} PRIVATE "LINKER:--whole-archive,${first},--no-whole-archive")
  endif()
  gtest_discover_tests(${program} TEST_PREFIX ${ARG_PREFIX}/ DISCOVERY_MODE PRE_TEST
    DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES)
  # Lists do not survive gtest_discover_tests, so labels and the like are set by a file that ctest
  # reads after it. A program that is not built has one failing test. That gets the labels too, so
  # that it fails only the runs which need the program.
  set(properties_file ${CMAKE_CURRENT_BINARY_DIR}/${program}_properties.cmake)
  file(WRITE ${properties_file}
    "set_tests_properties(\${${program}_TESTS} ${program}_NOT_BUILT PROPERTIES"
    " LABELS \"${ARG_LABELS}\" ${ARG_PROPERTIES})\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${properties_file})
  add_dependencies(gv_tests ${program})
  if("heavy" IN_LIST ARG_LABELS)
    add_dependencies(gv_tests_heavy ${program})
  else()
    add_dependencies(gv_everyday ${program})
  endif()
  if("threads" IN_LIST ARG_LABELS)
    add_dependencies(gv_tests_threads ${program})
  endif()
endfunction()

# grapevine_unity(VARIABLE TARGET SOURCE...): sources are compiled together, in files of includes in
# the build folder, because four fifths of the time to compile one alone go into headers and
# templates that all use. VARIABLE becomes what TARGET is to be made of. GRAPEVINE_UNITY is
#   module  up to 64 sources of the target at once: the least work for a whole build
#   folder  up to 24 sources of one folder: a third more work, but less after an edit
#
# More sources are divided by a hash of the names, so that a new file joins one group and leaves
# the others as they are. The includes are relative to src/, so that ccache recognises a group in
# another checkout.
function(grapevine_unity variable target)
  list(LENGTH ARGN count)
  if(NOT GRAPEVINE_UNITY OR count EQUAL 1)
    set(${variable} ${ARGN} PARENT_SCOPE)
    return()
  endif()
  set(folders)
  foreach(source ${ARGN})
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} NORMALIZE)
    if(GRAPEVINE_UNITY STREQUAL "folder")
      cmake_path(GET source PARENT_PATH folder)
      set(most 24)
    else()
      set(folder ${CMAKE_SOURCE_DIR}/src/${target})
      set(most 64)
    endif()
    list(APPEND folders ${folder})
    list(APPEND sources_of_${folder} ${source})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  set(result)
  foreach(folder ${folders})
    list(LENGTH sources_of_${folder} count)
    set(groups 1)
    while(groups LESS 16 AND count GREATER most)
      math(EXPR groups "${groups} * 2")
      math(EXPR count "${count} / 2")
    endwhile()
    foreach(source ${sources_of_${folder}})
      cmake_path(GET source FILENAME name)
      string(MD5 hash ${name})
      string(SUBSTRING ${hash} 0 4 hash)
      math(EXPR group "0x${hash} % ${groups}")
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR}/src)
      string(APPEND includes_${group} "#include \"${source}\"\n")
    endforeach()
    cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${CMAKE_SOURCE_DIR}/src OUTPUT_VARIABLE name)
    string(MAKE_C_IDENTIFIER ${name} name)
    foreach(group RANGE 15)
      if(includes_${group})
        set(file ${CMAKE_BINARY_DIR}/unity/${target}/${name}_${group}.cpp)
        file(CONFIGURE OUTPUT ${file} CONTENT "${includes_${group}}" @ONLY)
        list(APPEND result ${file})
        unset(includes_${group})
      endif()
    endforeach()
  endforeach()
  set(${variable} ${result} PARENT_SCOPE)
endfunction()
