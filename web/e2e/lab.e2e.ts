// The lab in a browser with a real daemon: replays, actions by mouse and keyboard, charts, exported
// files.

import { readFileSync } from "node:fs";
import type { Download, Page } from "playwright-core";
import { describe, expect, test } from "vitest";
import { channels, kLightPalette } from "../src/lab/palette.ts";
import { kTableOne } from "../src/lab/theory.ts";
import { violations } from "./support/axe.ts";
import { Bed } from "./support/bed.ts";
import { isTimed, picture } from "./support/browser.ts";
import { unreached } from "./support/keyboard.ts";
import { address, kRumor, labPages, playToEnd, setSpeed, unfold } from "./support/lab.ts";

const bed = new Bed((daemons) => daemons.start("lab", ["--overlay", "demo"]));
const { lab, labWith } = labPages(bed);

async function unfoldAll(page: Page): Promise<void> {
  for (const title of ["Settings", "Interfere", "Share and save"]) await unfold(page, title);
}

async function save(page: Page, button: string): Promise<Buffer> {
  await unfold(page, "Share and save");
  const [download]: [Download, void] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: button, exact: true }).first().click(),
  ]);
  return readFileSync(await download.path());
}

function pixels(page: Page): Promise<string> {
  return page.locator(".lab-canvas").first().evaluate((each) => (each as HTMLCanvasElement).toDataURL());
}

async function frame(page: Page): Promise<number> {
  return Number(await page.locator(".lab-canvas").first().getAttribute("data-frame"));
}

describe("opening", () => {
  test("the lab plays by itself with folded controls, and a new setting waits for Play @smoke", async () => {
    const page = await lab("");
    await expect.poll(() => frame(page)).toBeGreaterThan(3);
    expect(await page.locator("main :is(button, input, select):visible").count()).toBeLessThanOrEqual(10);
    await unfold(page, "Settings");
    await page.getByLabel("Members", { exact: true }).and(page.locator("input")).fill("30");
    await page.keyboard.press("Tab");
    await page.waitForURL(/members=30/);
    await page.getByText("0.00 s · paused").waitFor();
  });

  test("a chosen experiment plays its opening, and a link without actions gets none", async () => {
    const page = await lab("experiment=detection&members=12");
    await page.waitForURL(/seed=/);
    expect(await address(page)).not.toContain("actions");
    for (const [experiment, words] of [["group", "the network splits"], ["service", "crashes after"], ["story", "starts again"],
      ["detection", "Member 1 dies after 3 s"]] as const) {
      await page.getByRole("combobox", { name: "Experiment" }).selectOption(experiment);
      await page.waitForURL(new RegExp(`experiment=${experiment}.*seed=.*actions=`));
      await page.getByText(words).waitFor();
      await expect.poll(() => frame(page)).toBeGreaterThan(0);
    }
    await setSpeed(page, 1);
    await page.getByText(/member 1 .*dead/i).first().waitFor();
  });

  test("another experiment has its own number of members, and its opening follows that number", async () => {
    const page = await lab("experiment=detection&members=30");
    await page.getByRole("combobox", { name: "Experiment" }).selectOption("group");
    await page.waitForURL(/members=50&.*partition:0-16;/);
    await unfold(page, "Settings");
    await page.getByLabel("Members", { exact: true }).and(page.locator("input")).first().fill("6");
    await page.keyboard.press("Tab");
    await page.waitForURL(/members=6&.*partition:0-2;/);
  });

  test.each([[kRumor, "no-preference"], ["", "reduce"]] as const)("the link '%s' waits, with motion set to %s", async (link, reducedMotion) => {
    const page = await labWith(link, { reducedMotion });
    await page.getByText("0.00 s · paused").waitFor();
  });
});

describe("replay", () => {
  test("a link that is played again gives the same hash and the same picture", async () => {
    const page = await lab(kRumor);
    await page.getByRole("button", { name: "Step ▸" }).click();
    await page.locator(".lab-canvas").focus();
    await page.keyboard.press("ArrowRight");
    await page.keyboard.press("k");
    await page.waitForFunction(() => location.hash.includes("kill"));
    const hash = await playToEnd(page);
    expect(hash).toMatch(/^[0-9a-f]{16}$/);
    const saved = (await save(page, "Picture (SVG)")).toString();
    await page.locator(".lab-canvas").evaluate((each) => (each as HTMLElement).blur());
    await picture(page, "lab-rumor");

    const link = (await page.evaluate(() => location.hash)).replace("#/lab?", "");
    const again = await lab(link);
    expect(await playToEnd(again)).toBe(hash);
    expect((await save(again, "Picture (SVG)")).toString()).toBe(saved);
    expect(saved).toContain("<path");
    // The first page still has a member selected; without that the pixels are the same as well.
    const fresh = await lab(link);
    await playToEnd(fresh);
    await expect.poll(async () => await pixels(fresh) === await pixels(again)).toBe(true);
  });
});

describe("the course of a run", () => {
  test("keys step, step back, play and pause", async () => {
    const page = await lab(kRumor);
    const canvas = page.locator(".lab-canvas");
    await canvas.focus();
    const start = await frame(page);
    for (let step = 1; step <= 3; step += 1) {
      await page.keyboard.press(".");
      await page.waitForFunction((least) =>
        Number(document.querySelector<HTMLElement>(".lab-canvas")?.dataset["frame"]) >= least, start + step);
    }
    const before = await frame(page);
    await page.keyboard.press(",");
    await page.waitForFunction((number) =>
      Number(document.querySelector<HTMLElement>(".lab-canvas")?.dataset["frame"]) < number, before);
    await page.keyboard.press(" ");
    await page.getByRole("button", { name: "Pause" }).waitFor();
    await page.keyboard.press(" ");
    await page.getByRole("button", { name: "▶ Play" }).waitFor();
  });

  test("the timeline shows an earlier moment and the picture of that moment", async () => {
    const page = await lab(kRumor);
    await playToEnd(page);
    const last = await frame(page);
    const end = await pixels(page);
    const timeline = page.getByLabel("Moment of the run");
    await timeline.fill("1");
    await page.getByText("ended, an earlier moment is shown").waitFor();
    await page.waitForFunction(() =>
      document.querySelector<HTMLElement>(".lab-canvas")?.dataset["packets"] === "0");
    await expect.poll(() => frame(page)).toBeLessThan(last);
    await expect.poll(() => pixels(page)).not.toBe(end);
    await timeline.fill((await timeline.getAttribute("max")) ?? "0");
    await page.waitForFunction((number) =>
      Number(document.querySelector<HTMLElement>(".lab-canvas")?.dataset["frame"]) === number, last);
    await page.waitForFunction(() =>
      document.querySelector<HTMLElement>(".lab-canvas")?.dataset["packets"] === "0");
    await expect.poll(() => pixels(page)).toBe(end);
  });
});

describe("after a rewind", () => {
  /** Plays a run to the end of its duration, and shows the moment 2 s. */
  async function rewound(): Promise<{ page: Page; hash: string }> {
    const page = await lab("experiment=group&members=8&seed=3&duration_ms=5000");
    const hash = await playToEnd(page);
    await page.getByLabel("Moment of the run").fill("10");
    await page.getByText("round 10, 2.00 s").waitFor();
    return { page, hash };
  }

  test("an action lands at the shown moment, and the link replays the run", async () => {
    const { page } = await rewound();
    await unfold(page, "Interfere");
    await page.getByRole("button", { name: "Kill", exact: true }).click();
    await page.getByText("2.00 s: member 0 is killed").last().waitFor();
    expect(await address(page)).toContain("actions=2001:kill:0");
    expect(await page.locator(".lab-hash").count()).toBe(0);
    const hash = await playToEnd(page);
    expect(await playToEnd(await lab((await address(page)).replace("#/lab?", "")))).toBe(hash);
  });

  test("Play continues from the shown moment, to the same end", async () => {
    const { page, hash } = await rewound();
    await setSpeed(page, -2);
    await page.getByRole("button", { name: "▶ Play" }).click();
    await page.getByText(/round 1\d, 2\.\d\d s · playing/).waitFor();
    await setSpeed(page, 3);
    expect(await page.locator(".lab-hash").textContent()).toBe(hash);
  });
});

describe("acting on members", () => {
  test("a line cuts, a drag clogs, buttons heal and add; all of it is in the link", async () => {
    const page = await lab(kRumor);
    await unfold(page, "Interfere");
    /** The current position on the screen: the page may have scrolled. */
    const at = async (x: number, y: number): Promise<[number, number]> => {
      const box = (await page.locator(".lab-canvas").boundingBox())!;
      return [box.x + x * box.width, box.y + y * box.height];
    };
    const drag = async (from: [number, number], to: [number, number]): Promise<void> => {
      await page.mouse.move(...(await at(...from)));
      await page.mouse.down();
      await page.mouse.move(...(await at(...to)), { steps: 4 });
      await page.mouse.up();
    };
    await page.locator("select").filter({ hasText: "Grid" }).selectOption("grid");
    await page.getByLabel("Cut", { exact: true }).check();
    await drag([0.02, 0.3], [0.98, 0.3]);
    await page.waitForFunction(() => location.hash.includes("partition"));
    await page.getByLabel("Clog", { exact: true }).check();
    // The first member of the grid and the last one of its first row.
    await drag([0.066, 0.066], [0.934, 0.066]);
    await page.waitForFunction(() => location.hash.includes("clog"));
    await picture(page, "lab-cut");
    await page.getByRole("button", { name: "Heal all" }).click();
    await page.getByRole("button", { name: "Add members" }).click();
    await page.waitForFunction(() => location.hash.includes("heal") && location.hash.includes("add:10"));
    await page.getByLabel("Start a rumor", { exact: true }).check();
    await page.evaluate(() => window.scrollTo(0, 0));
    await page.mouse.click(...(await at(0.066, 0.066)));
    await page.waitForFunction(() => location.hash.includes("rumor:0"));
    expect(await address(page)).toMatch(/partition:.*;\d+:clog:0:\d+:5000;\d+:heal;\d+:add:10;\d+:rumor:0/);
  });

  test("a mistyped link is reported, and a button leads to a valid run", async () => {
    const page = await lab(kRumor);
    await page.evaluate(() => (location.hash = "#/lab?experiment=rumor&membrs=50"));
    await page.locator(".lab-transport .problem").filter({ hasText: "membrs" }).waitFor();
    await page.getByRole("button", { name: "Begin with a valid run" }).click();
    await page.waitForURL(/members=200/);
  });

  test("a setting that the daemon refuses leaves no old run to play", async () => {
    const page = await lab(`${kRumor}&actions=400:kill:250`);
    await playToEnd(page);
    await page.getByRole("button", { name: "To the beginning" }).click();
    await unfoldAll(page);
    await page.locator(".lab-fields").getByLabel("Members", { exact: true }).fill("30");
    await page.keyboard.press("Tab");
    await page.getByText("there is no member 250").waitFor();
    for (const name of ["▶ Play", "Step ▸", "Copy the link of this run"]) {
      expect(await page.getByRole("button", { name }).isDisabled(), name).toBe(true);
    }
    expect(await page.locator(".lab-hash, .lab-legend li, .lab-notes").count()).toBe(0);
    await page.getByText("1 action in this run").click();
    await page.getByRole("button", { name: "Start again without actions" }).click();
    await page.waitForURL(/members=30&/);
  });

  test("a refused action is reported, and the run continues", async () => {
    const page = await lab(kRumor);
    await unfold(page, "Interfere");
    await page.getByLabel("Member", { exact: true }).fill("9999");
    await page.getByRole("button", { name: "Kill", exact: true }).click();
    await page.locator(".lab-transport .problem").filter({ hasText: /\w+/ }).waitFor();
    await page.getByRole("button", { name: "Step ▸" }).click();
    await page.waitForFunction(() =>
      Number(document.querySelector<HTMLElement>(".lab-canvas")?.dataset["frame"]) > 0);
  });
});

test("in a partition, the log has one start of the rumor, and the picture marks the side that has it", async () => {
  const page = await lab("experiment=group&members=12&duration_ms=11000&actions=4000:partition:0-3;10000:rumor:0");
  await playToEnd(page);
  const notes = (await page.locator(".lab-notes li").allTextContents()).filter((note) => note.includes("rumor"));
  expect(notes.map((note) => note.replace(/.* s: /, "")).sort()).toEqual(
    ["member 0 starts a rumor", ...[1, 2, 3].map((member) => `member ${member} receives the rumor`)]);
  expect(await page.locator(".lab-legend").textContent()).toContain("has the newest rumor 4");
  const rings = (await save(page, "Picture (SVG)")).toString().split(`stroke="${kLightPalette.informed}"`).length - 1;
  expect(rings).toBe(4);
  const hasRingColour = await page.locator(".lab-canvas").evaluate((canvas: HTMLCanvasElement, colour) => {
    const { data } = canvas.getContext("2d")!.getImageData(0, 0, canvas.width, canvas.height);
    return data.some((_, at) => at % 4 === 0 && colour.every((channel, index) => data[at + index] === channel));
  }, channels(kLightPalette.informed));
  expect(hasRingColour).toBe(true);
  await picture(page, "lab-partition");
});

test("members that are declared dead without a suspicion are not called suspects", async () => {
  const page = await lab("experiment=detection&members=12&detector=rings&duration_ms=19000&actions=4000:partition:0-3");
  await playToEnd(page);
  expect(await page.getByRole("region", { name: "Summary" }).textContent()).toContain("Suspicions0");
  const legend = await page.locator(".lab-legend").textContent();
  expect(legend).toContain("dead to some 12");
  expect(legend).not.toContain("suspect");
});

test("the measured residue of the chart is that of table 1 for k = 1 to 5", async () => {
  const page = await lab("experiment=rumor&members=1000&seed=100&algorithm=push&k=2&latency_ms=4");
  await page.getByRole("button", { name: "Measure k = 1 to 5" }).click();
  await page.locator('.lab-sweep[data-complete="yes"]').waitFor();
  const rows = await page.locator(".lab-sweep tbody tr").allTextContents();
  const cells = await page.locator(".lab-sweep tbody td").allTextContents();
  expect(rows.length).toBe(5);
  // The deviation of one run of 1,000 members; four deviations of the mean of five runs.
  const deviations = [0.015, 0.0063, 0.0033, 0.0019, 0.0011];
  kTableOne.forEach(([k, expected], index) => {
    const deviation = deviations[index] ?? 0;
    const measured = Number(cells[index * 5 + 1]);
    expect(Number(cells[index * 5])).toBe(k);
    expect(Math.abs(measured - expected)).toBeLessThan((4 * deviation) / Math.sqrt(5));
  });
  await page.locator(".lab-sweep").scrollIntoViewIfNeeded();
  await picture(page, "lab-residue");
});

test("measured residues stay for another k, and go with another algorithm", async () => {
  const page = await lab("experiment=rumor&members=20");
  await page.getByRole("button", { name: "Measure k = 1 to 5" }).click();
  await page.locator('.lab-sweep[data-complete="yes"]').waitFor();
  await unfold(page, "Settings");
  await page.getByLabel("k", { exact: true }).fill("3");
  await page.keyboard.press("Tab");
  await page.waitForURL(/k=3/);
  expect(await page.locator(".lab-sweep tbody tr").count()).toBe(5);
  await page.getByRole("combobox", { name: "Algorithm" }).selectOption("pull");
  await page.waitForURL(/algorithm=pull/);
  expect(await page.locator(".lab-sweep :is(tbody tr, circle)").count()).toBe(0);
});

test("a field shows the setting of the run after each refused value", async () => {
  const page = await lab(kRumor);
  await unfold(page, "Settings");
  const members = page.getByLabel("Members", { exact: true }).and(page.locator("input"));
  for (const refused of ["1", "0"]) {
    await members.fill(refused);
    await page.keyboard.press("Tab");
    await page.getByText("Members: from 2 to 10000").waitFor();
    expect(await members.inputValue()).toBe("300");
  }
});

test("a run is kept as JSON, CSV, SVG and an animation", async () => {
  const page = await lab(kRumor);
  const hash = await playToEnd(page);
  const json = JSON.parse((await save(page, "JSON")).toString()) as Record<string, unknown>;
  expect(json["trace_hash"]).toBe(hash);
  expect(json["members"]).toBe(300);
  expect((json["points"] as unknown[]).length).toBeGreaterThan(1);
  const csv = (await save(page, "CSV")).toString();
  expect(csv.split("\r\n")[0]).toMatch(/^at_ms,round,.*infected/);
  const chart = (await save(page, "Charts (SVG)")).toString();
  expect(chart).toMatch(/^<svg xmlns/);
  const gif = await save(page, "Animation (GIF)");
  expect(gif.subarray(0, 6).toString()).toBe("GIF89a");
  expect(gif[gif.length - 1]).toBe(0x3b);
  expect(gif.length).toBeGreaterThan(2_000);
  // The picture is where it was.
  await page.getByText("· ended", { exact: false }).waitFor();
});

test("ten thousand members are shown as bars", async () => {
  const page = await lab("experiment=rumor&members=10000&seed=1");
  await page.locator(".lab-bars").waitFor();
  expect(await page.locator(".lab-canvas").count()).toBe(0);
  await setSpeed(page, 3);
  await page.locator(".lab-play").click();
  await page.locator(".lab-hash").waitFor();
  await picture(page, "lab-ten-thousand");
});

test("a thousand members are drawn while they play", async () => {
  const page = await lab("experiment=rumor&members=1000&seed=3&k=5");
  await page.locator(".lab-play").click();
  if (isTimed) await expectFrameRate(page);
  await expect.poll(() => frame(page)).toBeGreaterThan(3);
  await picture(page, "lab-thousand");
});

async function expectFrameRate(page: Page): Promise<void> {
  const rate = await page.evaluate(() => new Promise<number>((done) => {
    let count = 0;
    const start = performance.now();
    const next = (now: number): void => {
      count += 1;
      if (now - start < 2_000) requestAnimationFrame(next);
      else done((count * 1_000) / (now - start));
    };
    requestAnimationFrame(next);
  }));
  console.log(`1,000 members while playing: ${rate.toFixed(1)} frames per second`);
  // Software rendering on a shared machine; the figure itself is printed.
  expect(rate).toBeGreaterThan(15);
}

test("every control is reached by the Tab key", async () => {
  const page = await lab(`${kRumor}&compare=k:4`);
  await playToEnd(page);
  await unfoldAll(page);
  await expect.poll(() => unreached(page)).toEqual([]);
});

test("at 1280x720 the picture and its main chart are seen together, and the clock is not read aloud", async () => {
  const page = await lab(kRumor, 1280, 720);
  await playToEnd(page);
  for (const part of [".lab-transport", ".lab-canvas", ".lab-legend", ".lab-chart"]) {
    const box = (await page.locator(part).first().boundingBox())!;
    expect(box.y, part).toBeGreaterThan(0);
    expect(box.y + box.height, part).toBeLessThanOrEqual(720);
  }
  await unfoldAll(page);
  const spoken = await page.locator("[aria-live], [role=status], [role=alert]").allTextContents();
  expect(spoken).toContain("ended");
  expect(spoken.filter((text) => /\d/.test(text) && /round| s\b/.test(text))).toEqual([]);
  expect(await violations(page)).toEqual([]);
  await picture(page, "lab-laptop");
});

test("the other experiments run, each with its picture", async () => {
  const { experiments } = await bed.daemon.ask<{ experiments: { name: string; settings: { name: string; default: number }[] }[] }>("GET", "/v1/lab");
  expect(experiments.length).toBeGreaterThan(4);
  for (const { name: experiment, settings } of experiments.slice(1)) {
    const members = Math.min(30, settings.find((each) => each.name === "members")?.default ?? 30);
    const page = await lab(`experiment=${experiment}&members=${members}&seed=5`);
    await setSpeed(page, 1);
    await page.locator(".lab-play").click();
    await page.waitForFunction(() =>
      Number(document.querySelector<HTMLElement>(".lab-canvas")?.dataset["frame"]) > 5);
    await picture(page, `lab-${experiment}`, 500);
    await page.close(); // It would go on drawing.
  }
});

test("it is used on a small and on a dark screen", async () => {
  const page = await lab(kRumor, 360, 740);
  await unfoldAll(page);
  const width = await page.evaluate(() => document.documentElement.scrollWidth);
  expect(width).toBeLessThanOrEqual(360);
  await picture(page, "lab-small");
  const dark = await lab(`${kRumor}&compare=feedback:false`);
  await dark.emulateMedia({ colorScheme: "dark" });
  await playToEnd(dark);
  await picture(dark, "lab-dark");
});

test("on a phone, a finger on the picture cuts with that tool, and otherwise scrolls", async () => {
  const page = await labWith(kRumor, { viewport: { width: 360, height: 740 }, hasTouch: true, isMobile: true });
  const input = await page.context().newCDPSession(page);
  const swipeUpWith = async (tool: string): Promise<void> => {
    await page.getByLabel(tool, { exact: true }).check();
    // The compositor learns what a touch may do with the next frame.
    await page.evaluate(() => new Promise((drawn) => {
      window.scrollTo(0, 0);
      requestAnimationFrame(() => requestAnimationFrame(drawn));
    }));
    const box = (await page.locator(".lab-canvas").boundingBox())!;
    const at = (step: number) => [{ x: box.x + box.width / 3, y: box.y + box.height / 2 - step * 20 }];
    await input.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: at(0) });
    for (let step = 1; step <= 5; step += 1) await input.send("Input.dispatchTouchEvent", { type: "touchMove", touchPoints: at(step) });
    await input.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  };
  await unfold(page, "Interfere");
  await swipeUpWith("Cut");
  await page.waitForURL(/partition/);
  expect(await page.evaluate(() => scrollY)).toBe(0);
  await swipeUpWith("Look");
  await expect.poll(() => page.evaluate(() => scrollY)).toBeGreaterThan(0);
});
