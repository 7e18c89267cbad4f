import { expect, test } from "vitest";
import { kAnnouncedTextMax, kReconfigurationsMax, reconfigurationOf, withItems } from "./reconfigurations";
import type { EventItem } from "./openapi";

const announced = (action: string): string => JSON.stringify({ host: "a", action, cause: "" });
const event = (at: number, payload = announced("wrote")): EventItem =>
  ({ type: "event", id: String(at), published_at_ms: at, topic: "render.template.web", payload }) as EventItem;

test("only announcements are listed", () => {
  expect(reconfigurationOf(event(1, announced("x".repeat(kAnnouncedTextMax))))?.name).toBe("web");
  for (const payload of ["", "null", "3", `{"host":{}}`, announced("x".repeat(kAnnouncedTextMax + 1))]) {
    expect(reconfigurationOf(event(1, payload))).toBeNull();
  }
});

test("the newest stay, each once, and a loss is noted", () => {
  const events = Array.from({ length: kReconfigurationsMax }, (_, index) => event(index));
  const full = withItems({ rows: [], isComplete: true }, [...events, event(0)], 0);
  expect(full.isComplete).toBe(true);
  const { rows, isComplete } = withItems(full, [event(999)], 0);
  expect([rows[0]?.id, rows.at(-1)?.id, isComplete]).toEqual(["999", "1", false]);
});
