#!/bin/sh
# Makes an installed Grapevine a system service: user, folders, configuration, start. After an
# upgrade it restarts the service. An existing configuration is kept.
set -eu
umask 022
prefix=$(cd "$(dirname "$0")/../.." && pwd)

fail() {
    echo "error: $1" >&2
    exit 1
}
[ $# = 0 ] || fail "setup.sh takes no arguments"
[ "$(id -u)" = 0 ] || fail "only root can set up a service: run it with sudo"
[ -f "$prefix/share/grapevine/files" ] || fail "run the installed PREFIX/share/grapevine/setup.sh"

if command -v systemd-sysusers >/dev/null; then
    systemd-sysusers "$prefix/lib/sysusers.d/grapevine.conf"
elif ! id grapevine >/dev/null 2>&1; then
    if command -v useradd >/dev/null; then
        useradd --system --user-group --home-dir /var/lib/grapevine --shell /bin/false grapevine
    else # BusyBox, as on Alpine.
        grep -q '^grapevine:' /etc/group || addgroup -S grapevine
        adduser -S -D -H -G grapevine -h /var/lib/grapevine -s /bin/false grapevine
    fi
fi
mkdir -p /etc/grapevine/services.d /etc/grapevine/render.d /var/lib
if [ ! -e /var/lib/grapevine ]; then
    mkdir -m 0700 /var/lib/grapevine
    chown grapevine:grapevine /var/lib/grapevine
fi
if [ ! -e /etc/grapevine/grapevine.toml ]; then
    (umask 077 && cp "$prefix/share/grapevine/grapevine.toml" /etc/grapevine)
    chown grapevine /etc/grapevine/grapevine.toml
fi
"$prefix/bin/grapevine" agent --check >/dev/null ||
    fail "the daemon was not started or restarted: correct the configuration, then run $0"

if command -v systemctl >/dev/null; then
    # By path, because systemd does not search every prefix.
    systemctl enable "$prefix/lib/systemd/system/grapevine.service"
    systemctl link "$prefix/lib/systemd/system/grapevine-render.service"
    systemctl link "$prefix/lib/systemd/system/grapevine-containers.service"
    systemctl link "$prefix/lib/systemd/system/grapevine-started.target"
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    systemctl restart grapevine
    systemctl try-restart grapevine-render grapevine-containers
    echo "Grapevine is running. Next: sudo $prefix/bin/grapevine info"
else
    echo "systemd is not running. At each boot, let your service manager run this as root:"
    echo "  mkdir -p -m 0755 /run/grapevine && chown grapevine /run/grapevine"
    echo "and then this as the user grapevine:"
    echo "  env XDG_CONFIG_HOME=/etc XDG_STATE_HOME=/var/lib RUNTIME_DIRECTORY=/run/grapevine" \
        "$prefix/bin/grapevine agent"
fi
