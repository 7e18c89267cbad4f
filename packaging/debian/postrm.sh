#!/bin/sh
set -e
config=/etc/grapevine/grapevine.toml

# The user stays, so that no later user inherits its files or its group's members.
if [ "$1" = purge ]; then
    deb-systemd-helper purge grapevine.service grapevine-render.service \
        grapevine-containers.service >/dev/null
    rm -f $config $config.dpkg-*
    # The packages of 0.2.0 and 0.3.0 added it.
    if dpkg-statoverride --list $config >/dev/null; then dpkg-statoverride --remove $config; fi
    for folder in /var/lib/grapevine /var/lib/grapevine-render; do
        if mountpoint -q $folder; then find $folder -mindepth 1 -delete; else rm -rf $folder; fi
    done
fi
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
    systemctl --system daemon-reload
fi
