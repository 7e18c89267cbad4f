import { defineConfig } from "vite";
// Only the types of Vitest are imported, because the page is built without it.
import type {} from "vitest/config";

// The daemon serves the page below /ui/, and a proxy may put a path before that, so all links are relative.
// Its policy forbids inline scripts and styles. For `npm run dev`, GRAPEVINE_URL names the daemon that answers /v1.
export default defineConfig({
  base: "./",
  build: {
    target: "es2022",
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // The page is one script, so that all its parts open while the daemon is silent.
    chunkSizeWarningLimit: 550,
  },
  server: {
    // The walk shows a program of ../examples.
    fs: { allow: [".."] },
    proxy: {
      "/v1": { target: process.env["GRAPEVINE_URL"] ?? "http://127.0.0.1:9470", ws: true },
    },
  },
  test: { include: ["src/**/*.test.ts"] },
});
