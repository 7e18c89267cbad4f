// Compiles the package as ES modules and as CommonJS. Both package.json files run it.
// Their `exports` give both forms the declarations of CommonJS, which any importer can read.
// With two sets, a program that uses both forms would have two incompatible classes `Client`.
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";

const cwd = new URL(".", import.meta.url);
const compiler = createRequire(import.meta.url).resolve("typescript/bin/tsc");
// The tests import the package by its name, and would get the declarations of the last build.
rmSync(new URL("dist", cwd), { recursive: true, force: true });
for (const project of ["tsconfig.json", "tsconfig.cjs.json"])
  execFileSync(process.execPath, [compiler, "--project", project], { cwd, stdio: "inherit" });
// Node and bundlers read the package.json that is nearest to a file.
const settings = { type: "commonjs", browser: { "./node.js": false } };
writeFileSync(new URL("dist/cjs/package.json", cwd), JSON.stringify(settings));
