# The translation units of the presets dev, asan and tsan (docs/internals/build.md).
#
# Half of the compiler's time goes into the templates of libraries, which each unit instantiates
# again. So these presets compile several modules as one unit, and put all units into one library,
# gv_product. The library of each module is an alias of it.

if(CMAKE_BUILD_TYPE STREQUAL "Develop" OR GRAPEVINE_SANITIZE OR GRAPEVINE_FUZZ)
  set(GRAPEVINE_ONE_LIBRARY ON)
endif()

# How these presets optimize. With less inlining and a simpler choice of instructions, clang needs a
# third less time than for plain -O1, and simulations take a fifth more.
set(GRAPEVINE_QUICK_FLAGS -O1)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  list(APPEND GRAPEVINE_QUICK_FLAGS -mllvm=-inline-threshold=25 -mllvm=-inlinehint-threshold=25
       -mllvm=-fast-isel)
  # The address sanitizer needs these markers to find the use of a variable after its scope.
  if(NOT GRAPEVINE_SANITIZE)
    list(APPEND GRAPEVINE_QUICK_FLAGS -Xclang -disable-lifetime-markers)
  endif()
endif()

# The units of the product. A source belongs to the first unit with a pattern that matches the start
# of its path below src/. Optimized units come first, because the linker keeps the first copy of
# each template.
function(grapevine_product_units)
  set(sources ${ARGN})
  if(NOT GRAPEVINE_SANITIZE AND NOT GRAPEVINE_FUZZ)
    # Simulations run these, apart from the reader of scenarios, which includes toml++.
    grapevine_unit(machines FLAGS ${GRAPEVINE_QUICK_FLAGS} EXCEPT sim/scenario_parse
                   OF base/ wire/ crypto/ protocol/ overlay/ discovery/ storage/ admission/
                      gossiperl/ client/ control/ service/ status/ keeper/ dns/ sim/)
    # A daemon runs these for each datagram, event and DNS question. The last one brings an
    # optimized CLI11, with which each command declares all flags at its start.
    grapevine_unit(events FLAGS ${GRAPEVINE_QUICK_FLAGS} OF
      "runtime/(asio_impl|clock|loop|net/(udp_|dns_server|socket_))"
      "daemon/(dns_listener|pump/(pump|event_|feed_|group_requests|job_storage|publish_queue))"
      "api/(routes/batches|streams/(feed|stream_items)|sessions/session_subscription)"
      cli/command.cpp)
    grapevine_unit(shell OF .)
  else()
    # The fuzz targets see the branches of what reads input from outside. Decoders get every check.
    set(fuzzed $<TARGET_PROPERTY:gv_fuzzed,INTERFACE_COMPILE_OPTIONS>)
    set(fewer_checks $<TARGET_PROPERTY:gv_fewer_checks,INTERFACE_COMPILE_OPTIONS>)
    set(quick ${GRAPEVINE_QUICK_FLAGS})
    grapevine_unit(thrift FLAGS ${quick} ${fuzzed} ${GRAPEVINE_THRIFT_FLAGS} OF wire/gossiperl/)
    grapevine_unit(decoders FLAGS ${quick} ${fuzzed}
                   OF base/ wire/ crypto/ admission/ service/ dns/ xds/)
    grapevine_unit(overlay FLAGS ${quick} ${fuzzed} ${fewer_checks}
                   OF overlay/ gossiperl/ client/ storage/ sql/ status/)
    grapevine_unit(machines FLAGS ${quick} ${fewer_checks}
                   OF protocol/ discovery/ control/ keeper/ sim/)
    grapevine_unit(daemon FLAGS -O0 ${fuzzed} ${fewer_checks} OF daemon/ api/ toml/)
    grapevine_unit(commands FLAGS -O0 ${fewer_checks} OF .)
  endif()
endfunction()

# grapevine_unit(NAME [FLAGS ...] [EXCEPT PATTERN] OF PATTERN...) takes its sources out of the
# caller's list `sources`.
function(grapevine_unit name)
  cmake_parse_arguments(ARG "" "EXCEPT" "FLAGS;OF" ${ARGN})
  list(JOIN ARG_OF "|" pattern)
  set(own ${sources})
  list(FILTER own INCLUDE REGEX "^src/(${pattern})")
  if(ARG_EXCEPT)
    list(FILTER own EXCLUDE REGEX "^src/${ARG_EXCEPT}")
  endif()
  list(REMOVE_ITEM sources ${own})
  set(sources ${sources} PARENT_SCOPE)
  grapevine_unity(units ${name} ${own})
  target_sources(gv_product PRIVATE ${units})
  set_property(SOURCE ${units} PROPERTY COMPILE_OPTIONS ${ARG_FLAGS})
endfunction()

# grapevine_link_first(PROGRAM LIBRARY...): the program gets the templates of these libraries, which
# are optimized, instead of its own copies.
function(grapevine_link_first program)
  set(first ${ARGN})
  if(GRAPEVINE_ONE_LIBRARY)
    set(first gv_product)
  endif()
  list(REMOVE_DUPLICATES first)
  list(TRANSFORM first REPLACE ".+" "$<TARGET_FILE:\\0>")
  list(JOIN first "," first)
  target_link_options(${program} PRIVATE "LINKER:--whole-archive,${first},--no-whole-archive")
endfunction()

function(grapevine_fit_in_memory variable mebibytes)
  execute_process(COMMAND sh ${CMAKE_SOURCE_DIR}/tools/fit_in_memory.sh ${mebibytes}
                  OUTPUT_VARIABLE count OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${variable} ${count} PARENT_SCOPE)
endfunction()

# Large units are the default if clang compiles them, and if the memory holds two at once. With
# units of any size, ninja runs only as many compilers as the memory holds.
function(grapevine_choose_unity)
  set(module_mebibytes 2400)  # The peak of either compiler for the largest module.
  set(large_mebibytes 4000)  # The peak of clang for the largest unit.
  if(GRAPEVINE_SANITIZE)
    set(large_mebibytes 6000)
  endif()
  grapevine_fit_in_memory(room ${large_mebibytes})
  set(unity module)
  if(GRAPEVINE_ONE_LIBRARY AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND room GREATER 1)
    set(unity large)
  endif()
  set(GRAPEVINE_UNITY ${unity} CACHE STRING "What compiles together: large, module, folder or OFF")
  if(GRAPEVINE_UNITY AND NOT GRAPEVINE_UNITY MATCHES "^(large|module|folder|ON)$")
    message(FATAL_ERROR "GRAPEVINE_UNITY is '${GRAPEVINE_UNITY}': use large, module, folder or OFF")
  endif()
  if(NOT GRAPEVINE_UNITY STREQUAL "large")
    grapevine_fit_in_memory(room ${module_mebibytes})
  endif()
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${room})
  set(CMAKE_JOB_POOL_COMPILE compilers PARENT_SCOPE)
endfunction()
grapevine_choose_unity()

# grapevine_unity(VARIABLE TARGET SOURCE...): sources are compiled together, in files of includes in
# the build folder, because four fifths of the time to compile one alone go into headers and
# templates that all use. VARIABLE becomes what TARGET is to be made of. GRAPEVINE_UNITY is
#   large   all sources at once: the least work for a whole build, and the most memory
#   module  up to 64 sources of one module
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
    elseif(GRAPEVINE_UNITY STREQUAL "large")
      set(folder ${CMAKE_SOURCE_DIR}/src/${target})
      set(most ${count})
    else()
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE path)
      string(REGEX MATCH "^[^/]+/[^/]+" module ${path})
      set(folder ${CMAKE_SOURCE_DIR}/${module})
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
