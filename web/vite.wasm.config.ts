import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { defineConfig, mergeConfig, type Plugin } from "vite";
import page from "./vite.config.ts";

/** The Debian packages whose code is in lab.wasm or the manual. The licences of Boost and LLVM ask for no notice there. */
const kLinkedIn = ["wasi-libc", "libfmt-dev", "mkdocs", "mkdocs-material"];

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

/** libsodium has its WebAssembly in its script, as base64. As a file it compresses better, and a page compiles it once. */
const kSodiumScript = "node_modules/libsodium-sumo/dist/modules-sumo-esm/libsodium-sumo.mjs";
const kInlineModule = /"(AGFzbQ[\w+/=]+)"/;

function writeSodiumModule(): string {
  const inline = kInlineModule.exec(readFileSync(kSodiumScript, "utf8"))?.[1];
  if (inline === undefined) throw new Error(`${kSodiumScript} has no module as base64: adapt vite.wasm.config.ts to its version`);
  mkdirSync("build", { recursive: true });
  writeFileSync("build/sodium.wasm", Buffer.from(inline, "base64"));
  return resolve("build/sodium.wasm");
}

const withoutInlineModule = (): Plugin => ({
  name: "sodium",
  transform: (code, id) => (id.endsWith(kSodiumScript) ? code.replace(kInlineModule, '""') : null),
});

// The builds that play runs in the browser: the daemon's page, or with `--mode site` the static
// site. GRAPEVINE_WASM names lab.wasm. See docs/internals/site.md.
export default defineConfig(({ mode }) => {
  const wasm = resolve(process.env["GRAPEVINE_WASM"] ?? "../build/wasm/lab.wasm");
  const entry = mode === "site" ? "src/site.tsx" : "src/main_wasm.ts";
  return mergeConfig(page, {
    ...(mode === "site" ? { base: "./" } : {}),
    resolve: {
      alias: [{ find: /^lab\.wasm/, replacement: wasm }, { find: /^sodium\.wasm/, replacement: writeSodiumModule() }],
    },
    worker: { format: "es", plugins: () => [withoutInlineModule()] },
    plugins: [{
      name: "entry",
      transformIndexHtml: { order: "pre", handler: (html: string) => html.replace("src/main.tsx", entry) },
      generateBundle() {
        if (mode === "site") this.emitFile({ type: "asset", fileName: "licenses.txt", source: licences() });
      },
    } satisfies Plugin],
  });
});
