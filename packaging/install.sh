#!/bin/sh
# Installs or upgrades Grapevine in /usr/local from the unpacked tarball, and starts it.
# /usr/local/share/grapevine/uninstall.sh undoes it.
set -eu
umask 022
cd "$(dirname "$0")"
prefix=/usr/local
list=share/grapevine/files

fail() {
    echo "error: $1" >&2
    exit 1
}
[ $# = 0 ] || fail "install.sh takes no arguments; it installs into $prefix"
[ -f $list ] || fail "run the install.sh of an unpacked tarball; ./dev package makes one"
[ "$(id -u)" = 0 ] || fail "run it with sudo; bin/grapevine also works without an installation"
[ ! -e /usr/bin/grapevine ] || fail "/usr/bin/grapevine exists: remove it, or its package, first"
[ "$(pwd -P)" != $prefix ] || fail "the files are in place: run $prefix/share/grapevine/setup.sh"
bin/grapevine version ||
    fail "the program does not run here: see share/doc/grapevine/packaging/README.md for its needs"

# What only the installed version has.
if [ -f $prefix/$list ]; then
    grep -vxFf $list $prefix/$list | while IFS= read -r file; do rm -f "$prefix/$file"; done
fi
find bin lib share -type f | while IFS= read -r file; do
    if [ -x "$file" ]; then mode=0755; else mode=0644; fi
    # By renaming, so that a full disk leaves the old program whole.
    mkdir -p "$prefix/${file%/*}"
    cp -f "$file" "$prefix/$file.new"
    chmod $mode "$prefix/$file.new"
    mv -f "$prefix/$file.new" "$prefix/$file"
done
exec $prefix/share/grapevine/setup.sh
