# What `cmake --install` installs. The package and the tarball are made of the same tree.
install(TARGETS grapevine DESTINATION bin)
install(FILES packaging/grapevine.sysusers DESTINATION lib/sysusers.d RENAME grapevine.conf)
install(FILES packaging/grapevine.toml DESTINATION share/grapevine)
install(FILES packaging/prometheus/rules.yml DESTINATION share/grapevine/prometheus)
install(PROGRAMS packaging/setup.sh packaging/uninstall.sh DESTINATION share/grapevine)
install(FILES README.md CHANGELOG.md GLOSSARY.md LICENSE SECURITY.md
        DESTINATION share/doc/grapevine)
install(FILES packaging/README.md DESTINATION share/doc/grapevine/packaging)
# Without the screenshots: the daemon serves the page that they show.
install(DIRECTORY docs DESTINATION share/doc/grapevine PATTERN "*.png" EXCLUDE)
install(CODE "
  set(program \"${CMAKE_CROSSCOMPILING_EMULATOR};$<TARGET_FILE:grapevine>\")
  set(source \"${CMAKE_SOURCE_DIR}\")")
install(SCRIPT cmake/install_generated.cmake)
