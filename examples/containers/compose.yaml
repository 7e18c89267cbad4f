# The same file on every host. See README.md.
services:
  web:
    image: busybox
    command: sh -c "mkdir -p /www && hostname > /www/index.html && exec httpd -f -h /www"
    stop_signal: SIGKILL  # This server ignores SIGTERM.
    ports: ["80"]  # The engine chooses a port of the host.
    labels:
      grapevine.name: web
      grapevine.check: /
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(`web.example.com`)

  proxy:
    profiles: [proxy]
    image: traefik:v3.7
    network_mode: host  # It asks the daemon of its host, on loopback.
    volumes: ["./traefik.yml:/etc/traefik/traefik.yml:ro"]
