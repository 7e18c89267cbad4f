# Defines grapevine::cli::source_commit() and build_name() in a library of its own, so that a new
# commit compiles these lines and nothing else.
function(grapevine_commit)
  set(commit "")
  if(EXISTS ${CMAKE_SOURCE_DIR}/.git)
    set(in_clone WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_STRIP_TRAILING_WHITESPACE)
    execute_process(COMMAND git rev-parse --short HEAD OUTPUT_VARIABLE commit ${in_clone})
    # This file grows with each commit and checkout.
    execute_process(COMMAND git rev-parse --path-format=absolute --git-path logs/HEAD
                    OUTPUT_VARIABLE log ${in_clone})
    if(EXISTS "${log}")
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${log})
    endif()
  endif()
  set(build release)
  if(GRAPEVINE_SANITIZE)
    set(build sanitized)
  elseif(CMAKE_BUILD_TYPE MATCHES "^(Develop|Debug)$")
    set(build development)
  elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Release")
    set(build custom)
  endif()
  set(made ${CMAKE_CURRENT_BINARY_DIR}/source_commit.cpp)
  file(CONFIGURE OUTPUT ${made} @ONLY CONTENT [[
#include "cli/source_commit.hpp"

std::string_view grapevine::cli::source_commit() {
    return "@commit@";
}

std::string_view grapevine::cli::build_name() {
    return "@build@";
}
]])
  add_library(gv_commit STATIC ${made})
  target_link_libraries(gv_commit PUBLIC gv_flags)
endfunction()
grapevine_commit()
