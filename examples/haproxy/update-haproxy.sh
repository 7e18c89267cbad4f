#!/bin/sh
# usage: update-haproxy.sh CONFIGURATION SOCKET RELOAD-COMMAND...
#
# Gives the addresses, weights and states of the servers s1, s2, ... to the running HAProxy. Reloads
# it only if something else in the configuration has changed, or if it refuses.
set -eu
configuration=$1 socket=$2
shift 2

commands=$(awk '
    $1 == "backend" || $1 == "listen" { backend = $2 }
    $1 == "server" && $2 ~ /^s[0-9]+$/ {
        set = "set server " backend "/" $2
        if ($NF == "disabled") { print set " state maint;"; next }
        address = port = $3
        sub(/.*:/, "", port)
        gsub(/^\[|\]?:[0-9]+$/, "", address)
        print set " addr " address " port " port ";"
        if ($4 == "weight") print set " weight " $5 ";"
        print set " state ready;"
    }' "$configuration")
rest=$(sed -E '/^\s*server s[0-9]+ /{s/(server \S+) \S+( weight [0-9]+)?/\1/; s/ disabled$//}' \
    "$configuration" | cksum)

# HAProxy takes one line of limited length for each connection.
send() {
    echo "$commands" | xargs -L 100 | while read -r line; do
        echo "${line%;}" | socat -t 5 - "UNIX-CONNECT:$socket" || exit 1
    done
}

if [ -f "$socket.loaded" ] && [ "$(cat "$socket.loaded")" = "$rest" ] && answers=$(send); then
    echo "$answers" | grep -Ev '^$|^(IP|port|nothing) changed|^no need to change' || exit 0
fi
rm -f "$socket.loaded"
"$@"
echo "$rest" > "$socket.loaded"
