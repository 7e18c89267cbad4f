import { expect, test } from "vitest";
import { rootOf } from "./root";

test.each([
  ["/ui/", ""], ["/ui/index.html", ""], ["/", ""],
  ["/gossip/ui/", "/gossip"], ["/ui/a/ui/index.html", "/ui/a"],
])("the page at %s finds its daemon at '%s'", (page, root) => {
  expect(rootOf(page)).toBe(root);
});
