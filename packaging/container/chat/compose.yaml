# A daemon and two replicas of a web application. See docs/guide/run-in-containers.md.
services:
  grapevine:
    image: localhost/grapevine:0.9.0
    hostname: grapevine
    environment:
      GRAPEVINE_OVERLAY_NAME: chat
      # No other daemon joins this one.
      GRAPEVINE_OVERLAY_BIND: 127.0.0.1:9471
      GRAPEVINE_HTTP_SOCKET: /run/grapevine/api.sock
      GRAPEVINE_HTTP_SOCKET_GROUP: "9470"
      GRAPEVINE_HTTP_SOCKET_ADMINS: container
    volumes: ["socket:/run/grapevine", "state:/var/lib/grapevine"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges"]
    restart: unless-stopped
  web: &web
    # Replace this with your application.
    image: localhost/chat:1
    group_add: ["9470"]
    # The folder, because a daemon that restarts makes a new socket. Read-only, so that no
    # application can replace it.
    volumes: ["socket:/run/grapevine:ro"]
    # Compose then stops the daemon last, so that it gets the last broadcasts.
    depends_on: [grapevine]
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped
  # The second replica is its own service, because Docker Desktop fails on a range of ports.
  web2:
    <<: *web
    ports: ["127.0.0.1:3001:3000"]
volumes:
  socket: {}
  state: {}
