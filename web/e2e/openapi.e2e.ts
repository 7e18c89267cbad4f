// The daemon contains the page, so the build cannot ask it for the types. They are a file of the
// repository, and this test compares it with the daemon. `npm run types` rewrites the file.
import openapiTS, { astToString, type OpenAPI3 } from "openapi-typescript";
import { afterAll, expect, test } from "vitest";
import { Daemons } from "./support/daemons.ts";

const kHead = "// Generated from /v1/openapi.json by `npm run types`. Do not edit.\n";

const daemons = new Daemons();
afterAll(() => daemons.stop());

test("the types of the page are those of the daemon; if not, run: npm run types @smoke", async () => {
  const daemon = await daemons.start("alpha", ["--overlay", "demo"]);
  const text = JSON.stringify(await daemon.ask("GET", "/v1/openapi.json"));
  // A type named Record would hide TypeScript's own.
  const renamed = text.replace(/(?<=\/schemas\/)Record"|(?<=")Record"(?=:)/g, 'MemberRecord"');
  const nodes = await openapiTS({ ...(JSON.parse(renamed) as OpenAPI3), paths: {} },
    { rootTypes: true, rootTypesNoSchemaPrefix: true, defaultNonNullable: false });
  // Without the descriptions, a better wording in the daemon does not change this file.
  const types = astToString(nodes, { formatOptions: { removeComments: true } });
  await expect(kHead + types).toMatchFileSnapshot("../src/daemon/openapi.ts");
});
