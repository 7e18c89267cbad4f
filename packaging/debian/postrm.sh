#!/bin/sh
set -e
config=/etc/grapevine/grapevine.toml

# A resolver that fails must not stop apt.
try_systemctl() {
    [ ! -d /run/systemd/system ] || systemctl "$@" ||
        echo "grapevine: 'systemctl $*' has failed: see journalctl -n 50" >&2
}

# remove_from FOLDER VERB UNIT
remove_from() {
    [ -e "$1/grapevine.conf" ] || return 0
    rm "$1/grapevine.conf"
    if systemctl --quiet is-active "$3" 2>/dev/null; then
        try_systemctl reset-failed "$3"
        try_systemctl "$2" "$3"
    fi
}

# What `grapevine dns disable` does. The program is gone by now.
disable_dns() {
    for unit in grapevine-names.service grapevine-dns.service; do
        [ -e /etc/systemd/system/$unit ] || continue
        try_systemctl disable --now $unit
        rm -f /etc/systemd/system/$unit /etc/systemd/system/*.wants/$unit
        try_systemctl daemon-reload
    done
    remove_from /etc/systemd/resolved.conf.d restart systemd-resolved
    remove_from /etc/dnsmasq.d restart dnsmasq
    remove_from /etc/NetworkManager/dnsmasq.d reload NetworkManager
    remove_from /etc/unbound/unbound.conf.d restart unbound
    remove_from /etc/unbound/conf.d restart unbound
}

# The user stays, so that no later user inherits its files or its group's members.
if [ "$1" = purge ]; then
    disable_dns
    deb-systemd-helper purge grapevine.service grapevine-render.service \
        grapevine-containers.service >/dev/null
    rm -f $config $config.dpkg-*
    for folder in /var/lib/grapevine /var/lib/grapevine-render; do
        if mountpoint -q $folder; then find $folder -mindepth 1 -delete; else rm -rf $folder; fi
    done
fi
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
    systemctl --system daemon-reload
fi
