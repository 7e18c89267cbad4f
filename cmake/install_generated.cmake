# Runs during `cmake --install`, when the prefix is known. Needs `program` and `source`.
cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX NORMALIZE OUTPUT_VARIABLE prefix)

# Writes to the destination directly: with sudo, files in the build folder would belong to root.
function(install_text path text)
  set(file "$ENV{DESTDIR}${prefix}/${path}")
  cmake_path(GET file PARENT_PATH folder)
  file(MAKE_DIRECTORY "${folder}")
  file(WRITE "${file}" "${text}")
  file(CHMOD "${file}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${prefix}/${path}")
  set(CMAKE_INSTALL_MANIFEST_FILES "${CMAKE_INSTALL_MANIFEST_FILES}" PARENT_SCOPE)
endfunction()

# install_output(PATH ARGUMENT...): what the program prints. It stays in `output`.
macro(install_output path)
  execute_process(COMMAND ${program} ${ARGN} OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
  install_text(${path} "${output}")
endmacro()

foreach(unit grapevine.service grapevine-render.service grapevine-containers.service
             grapevine-started.target)
  file(READ "${source}/packaging/${unit}" text)
  string(REPLACE "=/usr/bin/grapevine" "=${prefix}/bin/grapevine" text "${text}")
  install_text(lib/systemd/system/${unit} "${text}")
endforeach()

install_output(share/bash-completion/completions/grapevine completion bash)
install_output(share/zsh/site-functions/_grapevine completion zsh)
install_output(share/fish/vendor_completions.d/grapevine.fish completion fish)

install_output(share/man/man1/grapevine.1 help manual)
string(REGEX MATCHALL "BR grapevine-[a-z-]+" commands "${output}")
list(TRANSFORM commands REPLACE "BR grapevine-" "")
foreach(command ${commands})
  install_output(share/man/man1/grapevine-${command}.1 help manual ${command})
endforeach()

# For uninstall.sh.
set(files "")
foreach(file ${CMAKE_INSTALL_MANIFEST_FILES})
  file(RELATIVE_PATH file "${prefix}" "${file}")
  string(APPEND files "${file}\n")
endforeach()
install_text(share/grapevine/files "${files}")
