# The same file on every host. See README.md.
services:
  web:
    image: busybox
    command:
      - sh
      - -c
      - mkdir -p /www; hostname > /www/index.html; trap 'exit 0' TERM; httpd -f -h /www & wait
    ports: ["80"]  # The engine chooses a port of the host.
    labels:
      grapevine.name: web
      grapevine.check: /
      grapevine.meta.version: "${VERSION:-1}"
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(`web.example.com`)

  proxy:
    profiles: [proxy]
    image: traefik:v3.7
    network_mode: host  # It asks the daemon of its host, on loopback.
    volumes: ["./traefik.yml:/etc/traefik/traefik.yml:ro"]
