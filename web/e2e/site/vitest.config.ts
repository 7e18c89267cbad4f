import { defineConfig } from "vitest/config";
import base from "../vitest.config.ts";

// These need what `./dev site` builds. Their measurement runs only with GRAPEVINE_TIMED=1.
export default defineConfig({
  test: { ...base.test, include: [process.env["GRAPEVINE_TIMED"] === "1" ? "e2e/site/*.timed.ts" : "e2e/site/*.site.ts"] },
});
