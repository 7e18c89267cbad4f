#!/bin/sh
# usage: post-problems.sh CURL-CONFIG <INPUT-OF-THE-HANDLER
#
# Posts {"text": ...} with each problem that has begun, changed or ended. The URL is a
# secret, so it is in a file and not among the arguments, which every user can see.
set -eu
message=$(jq -c '
    def lines:
        if .kind == "removed" then "Over: \(.old.text)"
        else .new
            | "\(.severity | ascii_upcase): \(.text), since \(.since_ms / 1000 | floor | todate)",
              "  " + (.reason, .consequences[], .cure | select(. != null and . != ""))
        end;
    # Slack and its likes take <...> for a link or a mention, and other hosts choose these texts.
    def escaped: gsub("&"; "&amp;") | gsub("<"; "&lt;") | gsub(">"; "&gt;");
    # An incident that is no longer critical needs no message before it is over.
    del(.changes[] | select(.old.is_critical and .new.is_critical == false))
    | select(.changes != [])
    | [.changes[] | lines] + ["Problems now: \(.new.problems | length)"]
    | {text: (join("\n") | escaped)}')
[ -n "$message" ] || exit 0
printf '%s' "$message" | curl --config "$1" --fail --silent --show-error --max-time 20 \
    --header 'Content-Type: application/json' --data-binary @- --output /dev/null
