import { defineConfig } from "vitest/config";

// Real daemons and browsers. No retries, because they would hide failures.
export default defineConfig({
  test: {
    include: ["e2e/**/*.e2e.ts"],
    testTimeout: 30_000,
    hookTimeout: 40_000,
    retry: 0,
  },
});
