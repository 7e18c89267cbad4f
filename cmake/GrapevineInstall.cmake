# What `cmake --install` installs. The package and the tarball are made of the same tree.
install(TARGETS grapevine DESTINATION bin)
install(FILES packaging/grapevine.sysusers DESTINATION lib/sysusers.d RENAME grapevine.conf)
install(FILES packaging/grapevine.toml DESTINATION share/grapevine)
install(FILES packaging/prometheus/rules.yml DESTINATION share/grapevine/prometheus)
install(PROGRAMS packaging/setup.sh packaging/uninstall.sh DESTINATION share/grapevine)
install(FILES README.md CHANGELOG.md GLOSSARY.md LICENSE DESTINATION share/doc/grapevine)
install(FILES packaging/README.md DESTINATION share/doc/grapevine/packaging)
# Without the screenshots: the daemon serves the page that they show.
install(DIRECTORY docs DESTINATION share/doc/grapevine PATTERN "*.png" EXCLUDE)
install(CODE "
  set(program \"${CMAKE_CROSSCOMPILING_EMULATOR};$<TARGET_FILE:grapevine>\")
  set(source \"${CMAKE_SOURCE_DIR}\")")
install(SCRIPT cmake/install_generated.cmake)

# The program of the packages: the same objects, with the libraries linked in that differ between
# distributions (docs/decisions/0028). They come first, so nothing needs the shared ones.
# packaging/package.py moves its symbols to a file of their own.
add_executable(grapevine-portable EXCLUDE_FROM_ALL src/cli/main.cpp cmake/portable_libraries.cpp)
target_link_libraries(grapevine-portable PRIVATE
  "-Wl,--whole-archive,-l:libboost_json.a,-l:libboost_url.a,--no-whole-archive" gv_cli)
target_link_options(grapevine-portable PRIVATE -static-libstdc++
  "LINKER:--build-id,--as-needed,--gc-sections,--exclude-libs,ALL,-z,relro,-z,now")
# Templates make many equal functions, and we compare no addresses of functions. Saves 400 kB.
if(MOLD_PROGRAM AND NOT CMAKE_CROSSCOMPILING)
  target_link_options(grapevine-portable PRIVATE "LINKER:--icf=all")
endif()
set_target_properties(grapevine-portable PROPERTIES SKIP_BUILD_RPATH ON)
