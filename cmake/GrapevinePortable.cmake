# The programs of the packages (docs/internals/releases.md). They have the objects of `grapevine`.
# packaging/package.py moves their symbols to files of their own.
add_library(gv_portable OBJECT EXCLUDE_FROM_ALL src/cli/main.cpp cmake/portable_libraries.cpp)
target_link_libraries(gv_portable PRIVATE gv_cli)
set(link_options "LINKER:--build-id,--as-needed,--gc-sections,--exclude-libs,ALL,-z,relro,-z,now")

# The libraries that differ between distributions are linked in. They come first, so nothing needs
# the shared ones.
add_executable(grapevine-portable EXCLUDE_FROM_ALL $<TARGET_OBJECTS:gv_portable>
               cmake/older_glibc.cpp)
target_link_libraries(grapevine-portable PRIVATE
  "-Wl,--whole-archive,-l:libboost_json.a,-l:libboost_url.a,-l:libsqlite3.a,--no-whole-archive"
  gv_cli)
target_link_options(grapevine-portable PRIVATE -static-libstdc++ ${link_options})

# Needs no library. Our archives are named as files, because their targets add shared libraries.
add_executable(grapevine-static EXCLUDE_FROM_ALL $<TARGET_OBJECTS:gv_portable>
               cmake/static_program.cpp)
get_property(ours GLOBAL PROPERTY GRAPEVINE_LIBRARIES)
list(APPEND ours gv_page gv_commit gv_scenarios)
add_dependencies(grapevine-static ${ours})
list(TRANSFORM ours REPLACE ".+" "$<TARGET_FILE:\\0>")
pkg_check_modules(OPENSSL_ARCHIVES REQUIRED openssl)
target_link_libraries(grapevine-static PRIVATE gv_flags -Wl,--start-group ${ours}
  boost_json boost_url sqlite3 ${OPENSSL_ARCHIVES_STATIC_LIBRARIES} ${THRIFT_LIBRARIES}
  ${RE2_STATIC_LIBRARIES} ${YAML_LIBRARIES} ${NGHTTP2_LIBRARIES} ${SODIUM_LIBRARIES}
  -Wl,--end-group)
target_link_options(grapevine-static PRIVATE -static-pie ${link_options}
  LINKER:--wrap=X509_get_default_cert_file)

set_target_properties(grapevine-portable grapevine-static PROPERTIES SKIP_BUILD_RPATH ON)

add_custom_target(gv_packaged DEPENDS grapevine grapevine-portable)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # The static program is tested only there.
  add_dependencies(gv_packaged grapevine-static)
endif()
