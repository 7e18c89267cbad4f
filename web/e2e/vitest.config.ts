import { defineConfig } from "vitest/config";

// Real daemons and browsers. No retries, because they would hide failures.
export default defineConfig({
  test: {
    include: ["e2e/**/*.e2e.ts"],
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000 } },
    retry: 0,
  },
});
