# grapevine_module(NAME [IN ROOT] [APART FOLDER] [TESTS GROUP] [LINKS ...] [LABELS ...]):
# src/NAME/**.cpp becomes the library gv_NAME. Sources are found, not listed, so that adding a file
# needs no change here. Tests beside the sources become programs:
#   src/NAME/**_test.cpp        -> test_NAME
#   src/NAME/**_heavy_test.cpp  -> test_NAME_heavy, label `heavy`: no sanitizer, too slow
#   src/NAME/testing/*.cpp      -> the library gv_NAME_testing, which the program does not need
# Every TEST() is one test of ctest, called NAME/Suite.claim, with the LABELS of the module:
#   simulated  read no real clock, so they can run at the lowest priority beside other tests
#   threads    also run under the thread sanitizer
#   soak       runs more seeds, longer, when GRAPEVINE_SOAK=1 is in the environment
# IN names another folder than src, for a module that is no part of the product.
# APART names a folder of the module whose sources share no unit with the others (grapevine_unity).
# TESTS names a group of modules. In the presets with one library (GrapevineUnits.cmake), their
# tests share their programs and labels, and GROUP takes the place of NAME.
function(grapevine_module name)
  cmake_parse_arguments(ARG "" "IN;APART;TESTS" "LINKS;LABELS" ${ARGN})
  if(NOT ARG_IN)
    set(ARG_IN src)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}
       ${CMAKE_SOURCE_DIR}/${ARG_IN}/${name}/*.cpp)
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cpp$")
  set(helpers ${sources})
  list(FILTER helpers INCLUDE REGEX "^src/${name}/testing/")
  list(FILTER sources EXCLUDE REGEX "^src/${name}/testing/")
  if(ARG_IN STREQUAL "src")
    set_property(GLOBAL APPEND PROPERTY GRAPEVINE_LIBRARIES gv_${name})
  endif()
  if(GRAPEVINE_ONE_LIBRARY AND ARG_IN STREQUAL "src")
    set_property(GLOBAL APPEND PROPERTY GRAPEVINE_SOURCES ${sources})
    set_property(GLOBAL APPEND PROPERTY GRAPEVINE_LINKS ${ARG_LINKS})
  else()
    set(apart)
    if(ARG_APART)
      set(apart ${sources})
      list(FILTER apart INCLUDE REGEX "/${name}/${ARG_APART}/")
      list(REMOVE_ITEM sources ${apart})
      grapevine_unity(apart gv_${name}_${ARG_APART} ${apart})
    endif()
    grapevine_unity(sources gv_${name} ${sources})
    add_library(gv_${name} STATIC ${sources} ${apart})
    target_link_libraries(gv_${name} PUBLIC gv_flags ${ARG_LINKS} PRIVATE gv_fewer_checks)
    target_compile_options(gv_${name} PRIVATE $<$<CONFIG:Sanitize>:-O0>)
  endif()
  set(tested gv_${name})
  if(helpers)
    set(tested gv_${name}_testing)
    grapevine_unity(helpers ${tested} ${helpers})
    add_library(${tested} STATIC EXCLUDE_FROM_ALL ${helpers})
    target_link_libraries(${tested} PUBLIC gv_${name} PRIVATE gv_flags gv_fewer_checks)
    target_compile_options(${tested}
      PRIVATE "$<$<CONFIG:Develop,Sanitize>:${GRAPEVINE_QUICK_FLAGS}>")
  endif()
  set(group ${name})
  if(GRAPEVINE_ONE_LIBRARY AND ARG_TESTS)
    set(group ${ARG_TESTS})
  endif()
  set_property(GLOBAL APPEND PROPERTY GRAPEVINE_TEST_GROUPS ${group})
  foreach(list tests tested ARG_LABELS)
    set_property(GLOBAL APPEND PROPERTY GRAPEVINE_${group}_${list} ${${list}})
  endforeach()
endfunction()

# Makes the targets that several modules share. Call it after the last grapevine_module.
function(grapevine_finish_modules)
  if(GRAPEVINE_ONE_LIBRARY)
    get_property(libraries GLOBAL PROPERTY GRAPEVINE_LIBRARIES)
    get_property(sources GLOBAL PROPERTY GRAPEVINE_SOURCES)
    get_property(links GLOBAL PROPERTY GRAPEVINE_LINKS)
    list(REMOVE_ITEM links ${libraries})
    list(REMOVE_DUPLICATES links)
    add_library(gv_product STATIC)
    target_link_libraries(gv_product PUBLIC gv_flags ${links})
    grapevine_product_units(${sources})
    foreach(library ${libraries})
      add_library(${library} ALIAS gv_product)
    endforeach()
    set_property(GLOBAL PROPERTY GRAPEVINE_LIBRARIES gv_product)
  endif()
  if(NOT GRAPEVINE_TESTS)
    return()
  endif()
  get_property(groups GLOBAL PROPERTY GRAPEVINE_TEST_GROUPS)
  list(REMOVE_DUPLICATES groups)
  foreach(group ${groups})
    foreach(list tests tested ARG_LABELS)
      get_property(${list} GLOBAL PROPERTY GRAPEVINE_${group}_${list})
      list(REMOVE_DUPLICATES ${list})
    endforeach()
    set(heavy_tests ${tests})
    list(FILTER tests EXCLUDE REGEX "_heavy_test\\.cpp$")
    list(FILTER heavy_tests INCLUDE REGEX "_heavy_test\\.cpp$")
    grapevine_test(test_${group} PREFIX ${group} SOURCES ${tests}
                   LINKS ${tested} LABELS ${ARG_LABELS})
    if(NOT GRAPEVINE_SANITIZE)
      grapevine_test(test_${group}_heavy PREFIX ${group} SOURCES ${heavy_tests}
                     LINKS ${tested} LABELS ${ARG_LABELS} heavy)
    endif()
  endforeach()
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
    # Tests do little themselves, and the optimizer takes most of the time to compile them.
    target_compile_options(${program} PRIVATE $<$<CONFIG:Sanitize,Release>:-O0>)
    if(GRAPEVINE_ONE_LIBRARY AND NOT ARG_PREFIX STREQUAL "support"
       OR ARG_PREFIX MATCHES "^(protocol|overlay|sim)$")
      grapevine_link_first(${program} gv_protocol gv_wire gv_${ARG_PREFIX})
    endif()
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
