#!/bin/sh
# usage: without_capabilities.sh COMMAND...
# Runs the command without root's capabilities, as an ordinary user and the packaged daemon run.
set -eu
[ "$(id -u)" = 0 ] || exec "$@"
kept=-all
# After sudo in a user's checkout, root needs this one to reach the files.
[ "$(stat -c %u "$0")" = 0 ] || kept=-all,+dac_override
exec setpriv --inh-caps -all --bounding-set $kept "$@"
