// The groups of workers on the overview and on the page Events.
import { once } from "node:events";
import { expect, test } from "vitest";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut } from "./support/browser.ts";
import type { Daemon } from "./support/daemons.ts";

const kPhone = { width: 360, height: 740 };

let alpha: Daemon;
const bed = new Bed(async (daemons) => {
  [alpha] = await daemons.group(["alpha"]) as [Daemon];
});

test("a group appears with its first worker, and shows its failing and waiting jobs @smoke", async () => {
  const seen = await openPage(bed.browser, bed.server.url, alpha.token, "#/o/demo");
  const { page } = seen;
  const card = page.getByRole("region", { name: "Groups of workers" });
  await page.waitForResponse("**/groups");
  expect(await card.count()).toBe(0);

  const worker = alpha.run("work", "order.*", "mailers", "--", "false");
  const row = card.getByRole("row", { name: "mailers" });
  await row.getByRole("cell", { name: "1 on alpha" }).waitFor();
  await alpha.ask("POST", "/v1/overlays/demo/events", { topic: "order.created", payload: "" });
  await row.getByRole("cell", { name: /^1 job, up to \d+ times$/ }).waitFor();
  await picture(page, "groups");

  worker.kill();
  await once(worker, "exit");
  await page.getByRole("link", { name: "Events", exact: true }).click();
  await page.getByRole("heading", { name: "Events" }).waitFor();
  await expect.poll(async () => (await row.getByRole("cell").allTextContents()).slice(0, 5))
    .toEqual(["mailers", "order.*", " none", "1", "0"]);
  expect(await violations(page)).toEqual([]);
  await picture(page, "groups-events", 0, { fullPage: true });
  await page.setViewportSize(kPhone);
  await expect.poll(() => sticksOut(page, kPhone.width)).toEqual([]);
  await closeClean(seen);
});
