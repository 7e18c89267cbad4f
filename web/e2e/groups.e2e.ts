// The groups of workers on the overview and on the page Events, and the jobs of a group.
import { once } from "node:events";
import { expect, test } from "vitest";
import type { JobList } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture, sticksOut } from "./support/browser.ts";
import { kPatienceMs, until, type Daemon } from "./support/daemons.ts";
import { tabTo, unreached } from "./support/keyboard.ts";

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

const kThumbs = "/v1/overlays/demo/groups/thumbs";

/** Publishes jobs that fail, and ends their back-offs until the group has `total` parked ones. */
async function park(payloads: string[], total: number): Promise<void> {
  for (const payload of payloads) await alpha.ask("POST", "/v1/overlays/demo/events", { topic: "picture", payload });
  await until("the jobs to be parked", kPatienceMs, async () => {
    const { jobs } = await alpha.ask<JobList>("GET", `${kThumbs}/jobs`);
    const ids = jobs.filter(({ state }) => state === "waiting").map(({ id }) => id);
    if (ids.length > 0) await alpha.ask("POST", `${kThumbs}/retries`, { ids });
    return jobs.filter(({ state }) => state === "parked").length === total;
  });
}

test("a parked job is found with its error, tried again and deleted, and so are all that the reader has seen", async () => {
  await alpha.ask("PUT", kThumbs, { topic: "picture" });
  alpha.run("work", "picture", "thumbs", "--", "false");
  const long = `<b>cat.png</b> ${"x".repeat(300)} end`;
  await park([long, "dog.png", "eel.png"], 3);
  const seen = await openPage(bed.browser, bed.server.url, alpha.token, "#/o/demo");
  const { page } = seen;
  const jobs = page.getByRole("region", { name: "Jobs" }).getByRole("listitem");
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "3 jobs", exact: true }).click();
  const cat = jobs.filter({ hasText: "<b>cat.png</b>" });
  await cat.getByText("5 attempts · failed on alpha").waitFor();
  expect(await cat.locator("samp").textContent()).toBe("exit code 1");
  await cat.getByRole("button", { name: "Retry" }).click();
  await page.getByText("1 job is due now.").waitFor();
  await park([], 3);
  await page.setViewportSize(kPhone);
  await page.reload();
  await cat.getByText("6 attempts").waitFor();
  expect([await sticksOut(page, kPhone.width), await violations(page), await unreached(page)]).toEqual([[], [], []]);
  await picture(page, "jobs-phone");

  await tabTo(cat.getByTitle("Show the whole payload"));
  await page.keyboard.press("Enter");
  await dialog.getByText(long).waitFor();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await dialog.getByText("this job of the group thumbs in the overlay demo").waitFor();
  await page.goBack();
  await dialog.waitFor({ state: "detached" });
  await page.goForward();
  await cat.getByRole("button", { name: "Delete" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await cat.waitFor({ state: "detached" });

  await expect.poll(async () => (await alpha.ask<JobList>("GET", `${kThumbs}/jobs`)).is_catching_up).toBe(false);
  await page.getByLabel("Search").fill("dog");
  await page.getByText("1 job matches. The group has 2 parked jobs").waitFor();
  await page.getByRole("button", { name: "Delete all parked" }).click();
  await park(["fox.png"], 3);
  await page.getByRole("dialog", { name: "Delete 2 parked jobs?" }).getByRole("button", { name: "Delete" }).click();
  await dialog.getByText("these are now 3 jobs, not 2 (look at the jobs again").waitFor();
  await page.keyboard.press("Escape");
  await page.getByText("The group has 3 parked jobs").waitFor();
  await page.getByRole("button", { name: "Delete all parked" }).click();
  await dialog.getByRole("button", { name: "Delete" }).click();
  await page.getByText("3 jobs are deleted from thumbs.").waitFor();
  expect((await alpha.ask<JobList>("GET", `${kThumbs}/jobs`)).jobs).toEqual([]);
  await closeClean(seen, /409/);
});
