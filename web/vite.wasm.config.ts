import { existsSync, readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Plugin } from "vite";
import { defineConfig, mergeConfig } from "vitest/config";
import page from "./vite.config.ts";

/** The Debian packages whose code is in lab.wasm. The licences of Boost and LLVM ask for no notice there. */
const kLinkedIn = ["wasi-libc", "libfmt-dev"];

/** The site is published, so it has the licences of what it contains. */
function licences(): string {
  const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8")) as { packages: Record<string, { dev?: true }> };
  const files = [
    ["grapevine", "../LICENSE"] as const,
    ...kLinkedIn.map((name) => [name, `/usr/share/doc/${name}/copyright`] as const).filter(([, file]) => existsSync(file)),
    ...Object.keys(packages).filter((path) => path !== "" && packages[path]!.dev !== true).flatMap((path) => readdirSync(path)
      .filter((name) => name.startsWith("LICEN")).map((name) => [path.replace("node_modules/", ""), `${path}/${name}`] as const)),
  ];
  return files.map(([name, file]) => `==== ${name} ====\n\n${readFileSync(file, "utf8")}`).join("\n");
}

// The builds that play runs in the browser: the daemon's page, or with `--mode site` the static
// site. GRAPEVINE_WASM names lab.wasm. See docs/internals/site.md.
export default defineConfig(({ mode }) => {
  const wasm = resolve(process.env["GRAPEVINE_WASM"] ?? "../build/wasm/lab.wasm");
  const entry = mode === "site" ? "src/site.tsx" : "src/main_wasm.ts";
  return mergeConfig(page, {
    ...(mode === "site" ? { base: "./" } : {}),
    resolve: { alias: [{ find: /^lab\.wasm/, replacement: wasm }] },
    worker: { format: "es" },
    plugins: [{
      name: "entry",
      transformIndexHtml: { order: "pre", handler: (html: string) => html.replace("src/main.tsx", entry) },
      generateBundle() {
        if (mode === "site") this.emitFile({ type: "asset", fileName: "licenses.txt", source: licences() });
      },
    } satisfies Plugin],
  });
});
