# Three daemons on a bridge network. See packaging/README.md.
# The project has no `name`, because Debian 12's Compose 1.29 refuses that key.
x-daemon: &daemon
  image: localhost/grapevine:0.9.0
  environment:
    GRAPEVINE_OVERLAY_NAME: prod
    GRAPEVINE_OVERLAY_KEYS: ${OVERLAY_KEY:?set it to the output of grapevine keys generate}
    GRAPEVINE_OVERLAY_SEEDS: alpha:9471,beta:9471
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges"]
  restart: unless-stopped
services:
  alpha:
    <<: *daemon
    hostname: alpha
    volumes: ["alpha:/var/lib/grapevine"]
  beta:
    <<: *daemon
    hostname: beta
    volumes: ["beta:/var/lib/grapevine"]
  gamma:
    <<: *daemon
    hostname: gamma
    volumes: ["gamma:/var/lib/grapevine"]
volumes:
  alpha: {name: grapevine_alpha}
  beta: {name: grapevine_beta}
  gamma: {name: grapevine_gamma}
