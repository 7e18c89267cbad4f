#!/bin/sh
# usage: post-problems.sh CURL-CONFIG <INPUT-OF-THE-HANDLER
#
# Posts {"text": ...} with each alert or problem that has begun, changed or ended. The URL is a
# secret, so it is in a file and not among the arguments, which every user can see.
set -eu
message=$(jq -c '
    def headline:
        "\(.severity | ascii_upcase): \(.text), since \(.since_ms / 1000 | floor | todate)";
    # The alerts of one incident have one explanation. Its effects are those alerts.
    def explanation:
        (if .cause == .text then null else .cause end), .reason,
        (if .alert then empty else .consequences[]? end), .cure
        | select(. != null and . != "") | "  " + .;
    # Chat services cut long messages.
    def at_most($count): .[:$count][], (select(length > $count) | "and \(length - $count) more");
    # Slack and its likes take <...> for a link or a mention, and other hosts choose these texts.
    def escaped: gsub("&"; "&amp;") | gsub("<"; "&lt;") | gsub(">"; "&gt;");
    # An incident that is no longer critical needs no message before it is over.
    del(.changes[] | select(.old.is_critical and .new.is_critical == false))
    | select(.changes != [])
    | [([.changes[].new | values] | group_by(.incident // .id)[]
        | (map(headline) | at_most(50)), (first | explanation)),
       ([.changes[] | select(.kind == "removed") | "Over: \(.old.text)"] | at_most(50)),
       "Problems now: \(.new.problems | length)"]
    | {text: (join("\n") | escaped)}')
[ -n "$message" ] || exit 0
# A redirect is no delivery: curl would follow most of them with a GET, without the message.
status=$(printf '%s' "$message" | curl --config "$1" --no-location --silent --show-error \
    --max-time 20 --header 'Content-Type: application/json' --data-binary @- \
    --output /dev/null --write-out '%{http_code}')
case $status in
    2??) exit 0 ;;
    3??) echo "the webhook redirects with $status: write its final URL into $1" >&2 ;;
    *) echo "the webhook answers with $status" >&2 ;;
esac
exit 1
