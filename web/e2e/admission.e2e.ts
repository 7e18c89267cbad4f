// The dashboard of an overlay that `grapevine init` has made.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { MemberList } from "../src/daemon/openapi.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { closeClean, openPage, picture } from "./support/browser.ts";
import { programPath } from "./support/daemons.ts";

// With a second overlay, the command must name the right one.
const bed: Bed = new Bed((daemons) => daemons.start("alpha", ["--overlay", "other"]),
  () => run("grapevine init prod --bind 127.0.0.1:0"));

/** The operator's key stays in the folder of the test. */
async function run(command: string): Promise<string> {
  const { url, token, folder } = bed.daemon;
  const env = { ...process.env, GRAPEVINE_URL: url, GRAPEVINE_TOKEN: token, HOME: folder, XDG_CONFIG_HOME: folder };
  return (await promisify(execFile)(programPath(), command.split(" ").slice(1), { env })).stdout.trim();
}

test("the command of the dialog Invite admits a host, which is then listed with its version and role @smoke", async () => {
  const seen = await openPage(bed.browser, bed.server.url, bed.daemon.token, "#/o/prod/gossip");
  const { page } = seen;
  await page.getByRole("button", { name: "Invite …" }).click();
  const invitation = await run(await page.getByRole("dialog").locator("pre").innerText());
  expect(await violations(page)).toEqual([]);
  await picture(page, "invitation-signed");
  await page.getByRole("button", { name: "Done" }).click();
  const beta = await bed.daemons.start("beta", ["--join", invitation]);
  await page.getByText("2 alive").waitFor();
  await page.getByRole("link", { name: "Members", exact: true }).click();

  const { version } = await beta.ask<{ version: string }>("GET", "/v1/info");
  const cells = () => page.getByRole("row", { name: /beta/ }).getByRole("gridcell").allTextContents();
  await expect.poll(cells).toContain(version);
  const { members } = await bed.daemon.ask<MemberList>("GET", "/v1/overlays/prod/members");
  await expect.poll(cells).toContain(members.find(({ name }) => name === "beta")?.role);

  await run("grapevine admission role web --service web --overlay prod");
  await run("grapevine admit beta --role web --overlay prod");
  // The stream does not report a new role, and the page reads the list only once a minute.
  await page.reload();
  await expect.poll(cells).toContain("web");
  await picture(page, "members");
  await closeClean(seen);
});
