#!/bin/sh
set -e
# During an upgrade the old daemon runs on, until postinst restarts it.
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
    deb-systemd-invoke stop grapevine-containers.service grapevine-render.service \
        grapevine-started.target grapevine.service
fi
