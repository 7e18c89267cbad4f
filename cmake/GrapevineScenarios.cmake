# The scenarios of lab/scenarios become part of the program, so that `grapevine sim NAME` works
# wherever it is installed: the library gv_scenarios, which defines
# grapevine::cli::shipped_scenarios() for gv_cli.
function(grapevine_scenarios)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lab/scenarios/*.toml)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(rows "")
  foreach(file ${files})
    cmake_path(GET file STEM name)
    file(READ ${file} text)
    string(APPEND rows "    {\"${name}\", R\"toml(${text})toml\"},\n")
  endforeach()
  set(made ${CMAKE_CURRENT_BINARY_DIR}/shipped_scenarios.cpp)
  # Written only if it has changed, so that a new configuration compiles nothing.
  file(CONFIGURE OUTPUT ${made} @ONLY CONTENT [[
#include "cli/shipped_scenarios.hpp"

namespace grapevine::cli {

namespace {

constexpr ShippedScenario kScenarios[] = {
@rows@};

}  // namespace

std::span<const ShippedScenario> shipped_scenarios() {
    return kScenarios;
}

}  // namespace grapevine::cli
]])
  add_library(gv_scenarios STATIC ${made})
  target_link_libraries(gv_scenarios PUBLIC gv_flags)
endfunction()
grapevine_scenarios()
