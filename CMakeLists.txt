cmake_minimum_required(VERSION 3.25)
project(grapevine VERSION 0.9.0 LANGUAGES CXX)

option(GRAPEVINE_TESTS "Build unit tests and simulations" ON)
option(GRAPEVINE_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(GRAPEVINE_MUTANTS "Build the planted bugs that the mutation test must catch" OFF)
option(GRAPEVINE_WEB "Build the page in the browser, with npm, and put it into the program" ON)
option(GRAPEVINE_BENCH "Build the micro benchmarks" OFF)
option(GRAPEVINE_DEVELOPER "For the presets: -Werror, ccache, mold, and shorter builds" OFF)
option(GRAPEVINE_ARCHIVES "Link Thrift, RE2, libyaml, libsodium and libnghttp2 statically" OFF)
set(GRAPEVINE_WASM "" CACHE FILEPATH "lab.wasm of the preset wasm: the page then plays runs itself")
set(GRAPEVINE_SANITIZE "" CACHE STRING "As for -fsanitize=: address,undefined or thread")

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# The flags of a build type come last, so they would replace an optimization that the user chose.
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES AND NOT CMAKE_CXX_FLAGS MATCHES "(^| )-O")
  set(CMAKE_BUILD_TYPE Release)
endif()
set(CMAKE_CXX_FLAGS_DEVELOP "-O0")  # cmake/GrapevineUnits.cmake names what is optimized.
set(CMAKE_CXX_FLAGS_SANITIZE "-O1 -g1")

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(GrapevineUnits)
include(GrapevineFlags)
include(GrapevineModule)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "wasm32")
  include(GrapevineWasm)
  return()
endif()
include(CheckCXXSourceCompiles)
check_cxx_source_compiles("#include <expected>
  int main() { return *std::expected<int, int>(0); }" GRAPEVINE_HAS_EXPECTED)
if(NOT GRAPEVINE_HAS_EXPECTED)
  unset(GRAPEVINE_HAS_EXPECTED CACHE)
  message(FATAL_ERROR "${CMAKE_CXX_COMPILER} cannot compile std::expected, which libstdc++ hides "
                      "from clang 18 and older. Use g++ 12 or clang 19, or a later version.")
endif()
include(GrapevinePage)
include(GrapevineThrift)

find_package(PkgConfig REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json url)
find_package(OpenSSL 3 REQUIRED)
find_package(fmt REQUIRED)
if(fmt_VERSION VERSION_GREATER_EQUAL 12)
  # Keeps fmt::format in <fmt/core.h>, which compiles faster than <fmt/format.h> in older versions.
  target_compile_definitions(gv_flags INTERFACE FMT_DEPRECATED_HEAVY_CORE)
endif()
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
# 0.14 has TConfiguration, which bounds what a reader follows.
pkg_check_modules(THRIFT REQUIRED IMPORTED_TARGET thrift>=0.14)
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)
# We use a dozen functions of libthrift. The static archive links only these; the shared library
# adds its servers and sockets, and 1.1 MB, to every daemon.
grapevine_prefer_archives(THRIFT)
# Its shared library has another name in each release of Debian, so the package needs the archive.
grapevine_prefer_archives(RE2)
pkg_check_modules(TOMLPLUSPLUS IMPORTED_TARGET tomlplusplus)
if(NOT TOMLPLUSPLUS_FOUND)
  # Its build with CMake installs no file for pkg-config.
  find_package(tomlplusplus REQUIRED)
  add_library(PkgConfig::TOMLPLUSPLUS ALIAS tomlplusplus::tomlplusplus)
endif()
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
# Linked in, so that the package gets no further dependency.
grapevine_prefer_archives(YAML)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
grapevine_prefer_archives(NGHTTP2)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium>=1.0.18)
grapevine_prefer_archives(SODIUM)
# Only headers, without a file for pkg-config.
find_path(PROTOZERO_HEADERS protozero/pbf_reader.hpp REQUIRED)
find_path(CLI11_HEADERS CLI/CLI.hpp REQUIRED)
target_include_directories(gv_flags SYSTEM INTERFACE ${PROTOZERO_HEADERS} ${CLI11_HEADERS})
find_package(Threads REQUIRED)
enable_testing()
if(GRAPEVINE_TESTS OR GRAPEVINE_MUTANTS)
  find_package(GTest REQUIRED)
  include(GoogleTest)
  add_custom_target(gv_tests)
  # What the default steps of `./dev test` run. The commands of the manual need the last two.
  add_custom_target(gv_everyday)
  add_dependencies(gv_everyday grapevine grapevine-maelstrom example_rumor)
  add_custom_target(gv_tests_heavy)
  add_custom_target(gv_tests_threads)
  add_subdirectory(tests/support)
endif()

# First, because ninja starts targets in this order, and npm occupies a core for a long time.
if(GRAPEVINE_WEB)
  enable_language(ASM)  # For .incbin.
endif()
grapevine_page()

# The modules, highest first: these take longest to compile, and no core should be idle at the end.
# tools/check_layers.py checks which module may include which.
# No source in cli/commands includes CLI11, so only the other unit compiles that library.
grapevine_module(cli TESTS shell APART commands LINKS gv_daemon gv_sim gv_render gv_containers
                 gv_commit gv_scenarios)
grapevine_module(containers TESTS shell LINKS gv_control Boost::json)
grapevine_module(render TESTS machines LINKS gv_control gv_toml Boost::json PkgConfig::YAML)
# Only the programs link the page, so that no library waits for npm.
grapevine_module(daemon TESTS shell LINKS gv_overlay gv_api gv_client gv_runtime gv_sql gv_dns
                 gv_xds gv_keeper gv_sim gv_toml
                 $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:gv_page>)
grapevine_module(sim LABELS simulated soak LINKS gv_overlay gv_client gv_keeper gv_toml)
add_library(gv_asio INTERFACE)
target_link_libraries(gv_asio INTERFACE Boost::headers)
target_compile_definitions(gv_asio INTERFACE
  BOOST_ASIO_CUSTOM_HANDLER_TRACKING="runtime/asio_hooks.hpp")
grapevine_module(runtime LABELS threads LINKS gv_base gv_asio Boost::url OpenSSL::SSL
                 OpenSSL::Crypto PkgConfig::NGHTTP2 PkgConfig::SQLITE Threads::Threads)
grapevine_module(api TESTS shell LINKS gv_control gv_client Boost::json Boost::url PkgConfig::RE2)
grapevine_module(overlay TESTS sim LABELS simulated soak LINKS gv_protocol gv_gossiperl gv_crypto
                 gv_discovery gv_storage gv_control gv_service gv_admission)
grapevine_module(admission TESTS machines LINKS gv_control gv_crypto gv_storage)
grapevine_module(gossiperl TESTS sim LABELS simulated LINKS gv_wire gv_client)
grapevine_module(client TESTS machines LINKS gv_control gv_wire gv_crypto)
grapevine_module(storage TESTS machines LINKS gv_wire)
grapevine_module(sql TESTS machines LINKS gv_control PkgConfig::SQLITE)
grapevine_module(xds TESTS machines LINKS gv_dns)
grapevine_module(dns TESTS machines LINKS gv_control)
grapevine_module(keeper TESTS machines LINKS gv_status Boost::json)
grapevine_module(status TESTS machines LINKS gv_service)
grapevine_module(service TESTS machines LINKS gv_control gv_crypto gv_storage)
grapevine_module(control TESTS machines LINKS gv_base)
grapevine_module(discovery TESTS machines LINKS gv_base)
grapevine_module(protocol TESTS sim LABELS simulated soak LINKS gv_wire)
grapevine_module(crypto TESTS machines LINKS gv_base OpenSSL::Crypto PkgConfig::SODIUM)
grapevine_thrift(gv_wire_thrift wire/gossiperl/gossiperl.thrift)
grapevine_module(wire TESTS machines LINKS gv_base gv_wire_thrift)
grapevine_module(toml TESTS machines LINKS gv_base PkgConfig::TOMLPLUSPLUS)
grapevine_module(base TESTS machines LINKS fmt::fmt)
grapevine_module(maelstrom IN tests LABELS soak LINKS gv_protocol gv_runtime Boost::json)
grapevine_finish_modules()

add_executable(grapevine src/cli/main.cpp)
target_link_libraries(grapevine PRIVATE gv_cli)
if(GRAPEVINE_ONE_LIBRARY)
  grapevine_link_first(grapevine)
endif()

target_include_directories(gv_maelstrom PUBLIC tests)
add_executable(grapevine-maelstrom tests/maelstrom/main.cpp)
target_link_libraries(grapevine-maelstrom PRIVATE gv_maelstrom)

if(GRAPEVINE_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(GRAPEVINE_MUTANTS)
  add_subdirectory(tests/mutations)
endif()
if(GRAPEVINE_BENCH AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench)
elseif(GRAPEVINE_TESTS)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
include(GrapevineCommit)
include(GrapevineScenarios)
include(GrapevineInstall)
if(GRAPEVINE_ARCHIVES)
  include(GrapevinePortable)
endif()
include(GrapevineArm)
add_subdirectory(examples)
if(GRAPEVINE_TESTS)
  add_subdirectory(tests)
endif()
