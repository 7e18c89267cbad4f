# Run `npm install` first, as docs/guide/run-in-containers.md shows.
FROM docker.io/library/node:22-slim
WORKDIR /app
COPY . .
# A number, so that Kubernetes can check that it is not root.
USER 1000
CMD ["node", "server.js"]
