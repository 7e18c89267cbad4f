#!/bin/bash
# deploy.sh SERVICE: replaces the containers of a Compose service on this host, without a failed
# request. Run it where you would run `docker compose up -d`. It needs jq.
#
#   ENGINE=podman            another command than docker
#   COMPOSE=docker-compose   another command than `$ENGINE compose`
#   START_SECONDS=60         how long the new containers may need to pass their checks
set -euo pipefail
service=${1:?usage: deploy.sh SERVICE}
engine=${ENGINE:-docker}
read -ra compose <<<"${COMPOSE:-$engine compose}"

fail() { echo "error: $1" >&2; exit 1; }

# instances FIELD CONTAINER...: prints that field of each instance of these containers.
instances() {
    grapevine service list --here --json | jq -r --args "[\$ARGS.positional[][:12]] as \$ids
        | .services[] | select(.service.metadata.container | IN(\$ids[])) | $1" "${@:2}"
}

drain() { instances .service.id "$@" | xargs -r -n 1 -P 0 grapevine service drain --reason deploy; }
remove() { "$engine" stop "$@" && "$engine" rm "$@"; }

roll_back() {
    if ((${#new[@]} > 0)); then
        drain "${new[@]}" || echo "removing the new containers without a drain" >&2
        remove "${new[@]}"
    fi
    fail "$1; the old containers go on"
}

grapevine service list --here >/dev/null || fail "a deploy needs the daemon; nothing was changed"

# Compose would start stopped containers again, with the old version.
"${compose[@]}" rm -f "$service"
mapfile -t old < <("${compose[@]}" ps -q "$service" | grep .)
((${#old[@]} > 0)) || fail "$service does not run; start it with: ${compose[*]} up -d"

has_started=true
"${compose[@]}" up -d --no-deps --no-recreate --scale "$service=$((2 * ${#old[@]}))" "$service" ||
    has_started=false
# Also those that have crashed already, but none of `compose run`.
label=com.docker.compose
project=$("$engine" inspect --format "{{index .Config.Labels \"$label.project\"}}" "${old[0]}")
mapfile -t new < <("$engine" ps -aq --no-trunc --filter "label=$label.project=$project" \
    --filter "label=$label.service=$service" --filter "label=$label.oneoff=False" |
    grep -vFf <(printf '%s\n' "${old[@]}"))
if ! $has_started || ((${#new[@]} == 0)); then roll_back "Compose could not add containers"; fi

deadline=$((SECONDS + ${START_SECONDS:-60}))
for container in "${new[@]}"; do
    until [[ $(instances .status "$container" | sort -u) == passing ]]; do
        if ((SECONDS >= deadline)); then
            "$engine" logs --tail 20 "$container" >&2 || true
            roll_back "the new container ${container:0:12} does not pass its checks"
        fi
        sleep 0.2
    done
done

# A drain returns when the readers have a list with the new containers and without the old ones.
drain "${old[@]}" || fail "the old containers may still get requests; remove them later: ${old[*]}"
remove "${old[@]}"
