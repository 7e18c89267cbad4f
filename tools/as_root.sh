#!/bin/sh
# usage: as_root.sh COMMAND...
# Runs tests that need root. An ordinary user becomes the root of a user namespace, with a network
# and mounts of its own. It has further users if /etc/subuid has a range for it. If the kernel
# refuses, the command runs unchanged, and those tests are skipped.
set -eu
PATH=$PATH:/usr/sbin
[ "$(id -u)" != 0 ] || exec "$@"
for users in --map-auto ''; do
    unshare="unshare --map-root-user $users --net --mount"
    # shellcheck disable=SC2016  # The inner shell expands it.
    ! $unshare true 2>/dev/null || exec $unshare sh -ec 'ip link set lo up; exec "$@"' sh "$@"
done
exec "$@"
