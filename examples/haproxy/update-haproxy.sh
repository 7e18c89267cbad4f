#!/bin/sh
# usage: update-haproxy.sh CONFIGURATION SOCKET RELOAD-COMMAND...
#
# Gives the addresses, weights and states of the servers s1, s2, ... to the running HAProxy. Reloads
# it only if something else in the configuration has changed, or if it refuses.
#
# A server whose line ends with `weight 1 # registered N` gets the weight N. If the largest N of a
# backend is above HAProxy's limit of 256, all are scaled down, but none below 1.
set -eu
configuration=$1 socket=$2
shift 2

weight=' weight [0-9]+ # registered [0-9]+$'
scaled=$(awk -v weight="$weight" '
    $1 == "backend" || $1 == "listen" { backend = $2 }
    NR == FNR { if ($0 ~ weight && $NF > largest[backend]) largest[backend] = $NF; next }
    $0 ~ weight {
        share = largest[backend] > 256 ? int($NF * 256 / largest[backend] + 0.5) : $NF
        sub(weight, " weight " (share < 1 ? 1 : share) " # registered " $NF)
    }
    { print }' "$configuration" "$configuration")
# Into the file too, or HAProxy would lose the weights at its next start.
if [ "$scaled" != "$(cat "$configuration")" ]; then
    cp -a "$configuration" "$configuration.scaled"
    printf '%s\n' "$scaled" > "$configuration.scaled"
    sync "$configuration.scaled"
    mv "$configuration.scaled" "$configuration"
fi

commands=$(awk -v weight="$weight" '
    $1 == "backend" || $1 == "listen" { backend = $2 }
    $1 == "server" && $2 ~ /^s[0-9]+$/ {
        set = "set server " backend "/" $2
        if ($NF == "disabled") { print set " state maint;"; next }
        address = port = $3
        sub(/.*:/, "", port)
        gsub(/^\[|\]?:[0-9]+$/, "", address)
        print set " addr " address " port " port ";"
        if ($0 ~ weight) print set " weight " $(NF - 3) ";"
        print set " state ready;"
    }' "$configuration")
rest=$(sed -E "/^\s*server s[0-9]+ /{s/(server \S+) \S+/\1/; s/ disabled\$|$weight//}" \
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
