import type { Locator, Page } from "playwright-core";

/** More presses than any page has controls. */
const kTabsMax = 150;
const kControls = "a[href], button, input, select, textarea, summary, [tabindex='0']";

/** Descriptions of the visible controls that the Tab key does not reach. */
export async function unreached(page: Page): Promise<string[]> {
  await page.evaluate((selector) => {
    document.body.tabIndex = -1;
    document.body.focus();
    document.querySelectorAll(selector).forEach((element) => element.removeAttribute("data-reached"));
    document.addEventListener("focusin", (event) => (event.target as Element).setAttribute("data-reached", ""));
  }, kControls);
  for (let press = 0; press < kTabsMax; press += 1) {
    await page.keyboard.press("Tab");
    if (press % 10 === 9 && (await notYetReached(page)).length === 0) break;
  }
  return notYetReached(page);
}

function notYetReached(page: Page): Promise<string[]> {
  return page.evaluate((selector) => [...document.querySelectorAll<HTMLElement>(selector)]
    .filter((element) => element.offsetParent !== null && !element.hasAttribute("data-reached") &&
      !(element as HTMLButtonElement).disabled && element.tabIndex >= 0)
    // Tab reaches only the checked one of several radio buttons.
    .filter((element) => !(element instanceof HTMLInputElement && element.type === "radio" && !element.checked))
    .map((element) => `${element.tagName} ${element.getAttribute("aria-label") ?? element.textContent}`), kControls);
}

/** Presses Tab until the control has the focus. */
export async function tabTo(control: Locator): Promise<void> {
  const handle = await control.elementHandle();
  for (let press = 0; press < kTabsMax; press += 1) {
    if (await handle?.evaluate((element) => element === document.activeElement) === true) return;
    await control.page().keyboard.press("Tab");
  }
  throw new Error(`Tab does not reach ${await control.textContent() ?? ""}`);
}
