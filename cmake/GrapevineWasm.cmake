# The lab for browsers, lab.wasm: docs/internals/site.md. The preset `wasm` builds nothing else.

# The compiler must not see the headers of this machine's C library, which lie beside these.
set(headers ${CMAKE_BINARY_DIR}/include)
file(MAKE_DIRECTORY ${headers})
foreach(header boost/json.hpp fmt/core.h)
  cmake_path(GET header PARENT_PATH library)
  find_path(HEADERS_OF_${library} ${header} PATHS /usr/include /usr/local/include REQUIRED)
  file(CREATE_LINK ${HEADERS_OF_${library}}/${library} ${headers}/${library} SYMBOLIC)
endforeach()
target_include_directories(gv_flags SYSTEM INTERFACE ${headers})
target_compile_definitions(gv_flags INTERFACE BOOST_DISABLE_THREADS BOOST_SYSTEM_DISABLE_THREADS)
# For size, because every visitor downloads it: -Os alone gives a third more.
target_compile_options(gv_flags INTERFACE -Oz -flto -fomit-frame-pointer -fno-c++-static-destructors
  -fvirtual-function-elimination -fwhole-program-vtables -fvisibility=hidden -fno-rtti
  -fno-threadsafe-statics
  -mbulk-memory -mnontrapping-fptoint
  "SHELL:-include browser/missing_std.hpp"
  # Asserts name their file, and the site is published.
  -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)

# Both libraries offer their sources as headers.
set(sources ${CMAKE_BINARY_DIR}/libraries.cpp)
file(CONFIGURE OUTPUT ${sources} CONTENT "#include <boost/json/src.hpp>\n")
target_compile_definitions(gv_flags INTERFACE FMT_HEADER_ONLY FMT_STATIC_THOUSANDS_SEPARATOR=','
  FMT_USE_LONG_DOUBLE=0 FMT_USE_FLOAT=0 FMT_USE_INT128=0)

# Whole modules: the linker drops what the lab does not call. Left out are tests, the old protocol,
# what needs toml++, and what needs OpenSSL, for which src/browser/sodium.cpp stands in.
set(left_out "_test\\.cpp$|/testing/|/gossiperl/|^sim/(scenario_parse|year/)")
string(APPEND left_out "|^crypto/(aead|boot_key|hash|identity|keyed_hash)\\.cpp")
foreach(module protocol sim overlay keeper status service control wire storage discovery crypto
               admission base browser)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/src
       ${CMAKE_SOURCE_DIR}/src/${module}/*.cpp)
  list(FILTER found EXCLUDE REGEX ${left_out})
  list(TRANSFORM found PREPEND src/)
  grapevine_unity(found gv_${module} ${found})
  list(APPEND sources ${found})
endforeach()
# Of the API, only what reads and writes the messages of the lab.
grapevine_unity(found gv_api src/api/streams/lab_messages.cpp src/api/problem.cpp src/api/text.cpp
  src/api/json/answer_fields.cpp src/api/json/body_fields.cpp src/api/json/json_reader.cpp
  src/api/json/json_value.cpp src/api/json/schema.cpp)
list(APPEND sources ${found})

add_executable(lab ${sources})
set_target_properties(lab PROPERTIES SUFFIX .wasm POSITION_INDEPENDENT_CODE OFF)
target_link_libraries(lab PRIVATE gv_flags)
# A reactor has no main(). The stack comes first, so that its overflow traps and overwrites no data.
target_link_options(lab PRIVATE -flto -mexec-model=reactor
  LINKER:--stack-first,-z,stack-size=1048576,--strip-all,--compress-relocations)
# Those that clang 19 uses with our options.
set(features --enable-bulk-memory --enable-nontrapping-float-to-int --enable-sign-ext
  --enable-mutable-globals --enable-reference-types --enable-multivalue)
find_program(WASM_OPT wasm-opt REQUIRED)
add_custom_command(TARGET lab POST_BUILD
  COMMAND ${WASM_OPT} -Oz $<TARGET_FILE:lab> -o $<TARGET_FILE:lab> ${features})
