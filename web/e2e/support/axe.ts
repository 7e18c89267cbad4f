import axe from "axe-core";
import type { Page } from "playwright-core";

/** What axe-core finds on the page, with all its default rules. */
export async function violations(page: Page): Promise<string[]> {
  // The policy of the page forbids a script element, but not this.
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  return page.evaluate(async () => {
    const found = await (window as unknown as { axe: typeof axe }).axe.run({ resultTypes: ["violations"] });
    return found.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary ?? ""}`));
  });
}
