# shellcheck shell=bash
# For clients/conformance/tool.sh. It reads CXXFLAGS, such as "-fsanitize=thread -Wno-tsan".

sources() { find include src examples conformance -name '*.[ch]pp'; }

task_missing() { absent g++ cmake ninja clang-format-19; }

task_format() { sources | xargs clang-format-19 -i; }

task_lint() {
    sources | xargs clang-format-19 --dry-run -Werror
    [[ ${GRAPEVINE_CLIENTS:-} == all ]] || return 0
    printf '#include "%s"  // NOLINT\n' "$LIBRARY"/src/*.cpp >"$OUTSIDE/library.cpp"
    clang-tidy-19 --quiet --config-file=../../.clang-tidy --header-filter="^$LIBRARY/" \
        "$OUTSIDE/library.cpp" conformance/*.cpp examples/chat/*.cpp -- \
        -std=c++20 "-I$LIBRARY/include"
}

# build SOURCE FOLDER OPTION...
build() {
    CXXFLAGS="-Wall -Wextra -Werror ${CXXFLAGS:-}" cmake -G Ninja -S "$1" -B "$2" "${@:3}"
    cmake --build "$2" -j 1
}

# application FOLDER N: a project with the Nth block of CMake in the README.
application() {
    mkdir "$1"
    readme_block cpp 1 >"$1/hello.cpp"
    printf '%s\n' 'cmake_minimum_required(VERSION 3.18)' 'project(application CXX)' \
        "$(readme_block cmake "$2")" >"$1/CMakeLists.txt"
}

install_from_git() {
    mkdir -p repository/clients
    cp -r "$LIBRARY" repository/clients/cpp
    cp "$LIBRARY/../../CMakeLists.txt" repository # The daemon's, which must not be used.
    git -C repository init --quiet --initial-branch=main
    git -C repository add .
    git -C repository -c user.name=test -c user.email=test@example.com \
        commit --quiet --no-gpg-sign -m copy
    application fetching 2
    build fetching fetching/build -DCMAKE_BUILD_TYPE=Release \
        "-DGRAPEVINE_GIT=file://$PWD/repository" -DGRAPEVINE_TAG=main
    cp fetching/build/hello "$OUT/readme-cpp"
}

# Without optimization, which would take three times as long.
task_install() {
    cd "$OUTSIDE" || exit
    build "$LIBRARY" library
    cmake --install library --prefix "$PWD/prefix"
    application installed 1
    readme_block cpp 2 >installed/server.cpp
    readme_block cpp 3 >installed/caller.cpp
    cp "$LIBRARY"/conformance/*.cpp installed
    ln -s "$LIBRARY/src" src # One test includes a private header.
    cp "$LIBRARY/examples/chat/main.cpp" installed/chat.cpp
    local name programs=(driver server caller chat)
    if [[ ${GRAPEVINE_CLIENTS:-} == all ]]; then programs+=(lifetime_test); fi
    for name in "${programs[@]}"; do
        echo "add_executable($name $name.cpp)"
        echo "target_link_libraries($name PRIVATE Grapevine::client Boost::json)"
    done >>installed/CMakeLists.txt
    build installed installed/build "-DCMAKE_PREFIX_PATH=$PWD/prefix" \
        "-DCMAKE_RUNTIME_OUTPUT_DIRECTORY=$OUT"
    mv "$OUT/driver" "$OUT/driver-cpp"
    mv "$OUT/caller" "$OUT/caller-cpp"
    mv "$OUT/hello" "$OUT/readme-cpp"
    program server-cpp "$OUT/server" 127.0.0.1 0
    [[ ${GRAPEVINE_CLIENTS:-} == all ]] || return 0
    mv "$OUT/lifetime_test" "$OUT/own-test"
    install_from_git
}
