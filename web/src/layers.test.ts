import { expect, test } from "vitest";

/** The folders that each folder may import from. A page may not import from another page. */
const kMayImport: Record<string, string> = {
  daemon: "daemon",
  common: "common daemon",
  charts: "charts common daemon",
  drawing: "drawing common daemon",
  parts: "parts charts drawing common daemon",
  pages: "parts charts drawing common daemon",
  lab: "lab charts drawing common daemon",
  walk: "walk lab common daemon",
  wasm: "wasm lab daemon",
  shell: "shell pages lab walk common daemon",
};

const kSources = import.meta.glob<string>(["./*/**/*.{ts,tsx}", "!./**/*.test.ts"],
  { query: "?raw", import: "default", eager: true });

/** Names such as "/pages/sql", each with the names that it imports. */
const imports = new Map(Object.entries(kSources).map(([path, text]) => {
  const found = [...text.matchAll(/(?:from|import) ?\(?"(\.{1,2}\/[^"?]+)"/g)];
  return [path.slice(1).replace(/\.tsx?$/, ""), found.map((match) => new URL(match[1]!, `file://${path.slice(1)}`).pathname)];
}));
const folderOf = (name: string) => name.split("/")[1]!;

test("every folder imports only from the folders that it may use", () => {
  const wrong = [...imports].flatMap(([file, used]) => used
    .filter((each) => !kMayImport[folderOf(file)]?.split(" ").includes(folderOf(each)))
    .map((each) => `${file} imports ${each}`));
  expect(wrong).toEqual([]);
});

test("no files import each other in a circle", () => {
  const left = new Map(imports);
  let before = 0;
  // A file outside a circle has no imports or no importers left, after the removal of others like
  // it.
  while (left.size !== before) {
    before = left.size;
    for (const [file, used] of left) {
      const hasImporter = [...left.values()].some((each) => each.includes(file));
      if (!hasImporter || !used.some((each) => left.has(each))) left.delete(file);
    }
  }
  expect([...left.keys()]).toEqual([]);
});
