#!/bin/sh
# usage: reload-nginx.sh PID-FILE
#
# Reloads nginx, and returns when only the new workers accept connections. `nginx -s reload` returns
# earlier, and a drained instance would stop while the old workers still send requests to it.
set -eu
master=$(cat "$1")
[ -d "/proc/$master/task/$master" ] || {
    echo "nginx is not running: $1 names no process. Start it." >&2
    exit 1
}
old_workers=$(cat "/proc/$master/task/$master/children")
kill -HUP "$master"
# If nginx refuses the configuration, its workers stay, and the renderer's timeout ends this wait.
for worker in $old_workers; do
    while [ -e "/proc/$worker" ] && ! grep -qs 'is shutting down' "/proc/$worker/cmdline"; do
        sleep 0.02
    done
done
