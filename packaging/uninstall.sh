#!/bin/sh
# Undoes install.sh, or `cmake --install` and setup.sh. With --purge it also deletes the
# configuration file and the state, which has this host's keys, and undoes `grapevine dns enable`.
set -eu
prefix=$(cd "$(dirname "$0")/../.." && pwd)

fail() {
    echo "error: $1" >&2
    exit 1
}
case $* in '' | --purge) ;; *) fail "usage: uninstall.sh [--purge]" ;; esac
[ "$(id -u)" = 0 ] || fail "only root can remove a service: run it with sudo"
# Also in an unpacked tarball, whose unit names another place.
grep -qsF "=$prefix/bin/grapevine " "$prefix/lib/systemd/system/grapevine.service" ||
    fail "nothing is installed in $prefix: run /usr/local/share/grapevine/uninstall.sh"

if [ "$*" = --purge ] && [ -d /run/systemd/system ]; then
    # With a stopped daemon it restores the resolver too, and then reports an error.
    "$prefix/bin/grapevine" dns disable || echo "The removal continues." >&2
fi
if command -v systemctl >/dev/null; then
    for unit in grapevine-containers grapevine-render grapevine-started.target grapevine; do
        if [ -d /run/systemd/system ] && systemctl cat $unit >/dev/null 2>&1; then
            systemctl stop $unit
        fi
        case $(systemctl is-enabled $unit 2>/dev/null) in
            enabled | linked) systemctl disable $unit ;;
        esac
    done
fi
while IFS= read -r file; do rm -f "$prefix/$file"; done <"$prefix/share/grapevine/files"
rm -rf "$prefix/share/grapevine" "$prefix/share/doc/grapevine"
[ ! -d /run/systemd/system ] || systemctl daemon-reload

if [ "$*" = --purge ]; then
    rm -rf /var/lib/grapevine /var/lib/grapevine-render /etc/grapevine/grapevine.toml
    [ ! -d /etc/grapevine ] || find /etc/grapevine -type d -empty -delete
else
    echo "Kept: /etc/grapevine and /var/lib/grapevine."
fi
