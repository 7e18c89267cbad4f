import { expect, test } from "vitest";
import { placeLabels } from "./labels";
import {
  kCircleMembersMax, kDrawnLinksMax, kDrawnMembersMax, kLayoutStepsMax, kSimulatedMembersMax, Layout, placeGroups,
  spiralPlace, type LayoutMember,
} from "./layout";

function membersOf(count: number, groups = 1): LayoutMember[] {
  return Array.from({ length: count }, (_, index) => ({
    id: `m${index}`, name: `member ${index}`, status: "alive", isSelf: index === 0, group: `g${index % groups}`,
  }));
}

/** Runs until the layout stands still; gives the number of frames. */
function settle(layout: Layout): number {
  let frames = 0;
  let now = 0;
  while (layout.isMoving && frames < 10_000) {
    // A clock that jumps: one step of the forces per frame.
    layout.advance(() => (now += 100));
    frames += 1;
  }
  return frames;
}

test("the layout stops after a limited number of steps", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(100, 4));
  expect(settle(layout)).toBeLessThanOrEqual(kLayoutStepsMax);
  expect(layout.advance(() => 0)).toBe(false);
});

test("members of one group are closer to each other than to others", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(60, 2));
  settle(layout);
  const middle = (group: number) => {
    const own = layout.ids.map((_, index) => index).filter((index) => index % 2 === group);
    return own.reduce((sum, index) => sum + (layout.x[index] ?? 0), 0) / own.length;
  };
  const between = Math.abs(middle(0) - middle(1));
  for (let index = 0; index < 60; index += 1) {
    expect(Math.abs((layout.x[index] ?? 0) - middle(index % 2))).toBeLessThan(between);
  }
});

test("a new member does not move the others", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(30));
  settle(layout);
  const before = Array.from(layout.x);
  layout.setMembers(membersOf(31));
  for (let index = 0; index < 30; index += 1) expect(layout.x[index]).toBeCloseTo(before[index] ?? 0, 3);
});

test("a change of status does not move members", () => {
  const layout = new Layout();
  const members = membersOf(30);
  layout.setMembers(members);
  settle(layout);
  layout.setMembers(members.map((member) => ({ ...member, status: "dead" })));
  expect(layout.isMoving).toBe(false);
  expect(layout.status[3]).toBe(2);
});

test("there are no forces above the limit of members", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(kSimulatedMembersMax));
  expect(layout.isMoving).toBe(true);
  layout.setMembers(membersOf(kSimulatedMembersMax + 1));
  expect(layout.isMoving).toBe(false);
});

test("one member more than the limit is not drawn", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(kDrawnMembersMax + 1));
  expect(layout.x.length).toBe(kDrawnMembersMax);
});

test("one link more than the limit is not drawn, nor are links of unknown members", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(3));
  layout.setLinks(Array.from({ length: kDrawnLinksMax + 1 }, () => ["m0", "m1"] as const));
  expect(layout.links.length).toBe(2 * kDrawnLinksMax);
  layout.setLinks([["m0", "nobody"], ["m1", "m1"], ["m1", "m2"]]);
  expect(Array.from(layout.links)).toEqual([1, 2]);
});

test("coordinates decide the places; members without them are in a separate row", () => {
  const layout = new Layout();
  const members = membersOf(3).map((member, index) => ({
    ...member, x_us: index === 2 ? null : index * 1_000, y_us: index === 2 ? null : 0,
  }));
  layout.setMembers(members);
  layout.placeByCoordinates(members);
  expect(layout.isMoving).toBe(false);
  expect(layout.x[1]).toBeGreaterThan(layout.x[0] ?? 0);
  expect(layout.y[2]).toBeGreaterThan(layout.y[0] ?? 0);
});

test("arrow keys choose the next member in their direction, if there is one", () => {
  const layout = new Layout();
  const members = membersOf(3).map((member, index) => ({ ...member, x_us: index * 1_000, y_us: 0 }));
  layout.setMembers(members);
  layout.placeByCoordinates(members);
  expect(layout.nextInDirection(0, [1, 0])).toBe(1);
  expect(layout.nextInDirection(2, [1, 0])).toBe(2);
  expect(layout.nextInDirection(-1, [1, 0])).toBe(0);
  expect(new Layout().nextInDirection(-1, [1, 0])).toBe(-1);
});

test("groups do not overlap", () => {
  const groups = [...placeGroups(new Map([["a", 300], ["b", 10], ["c", 50], ["d", 1], ["e", 700]])).values()];
  for (const one of groups) {
    for (const other of groups) {
      if (one === other) continue;
      expect(Math.hypot(one.x - other.x, one.y - other.y)).toBeGreaterThan(one.radius + other.radius);
    }
  }
});

test("places of the spiral do not overlap", () => {
  const places = Array.from({ length: 200 }, (_, index) => spiralPlace(index, 26));
  places.forEach(([x, y], index) => places.slice(index + 1).forEach(([otherX, otherY]) => {
    expect(Math.hypot(x - otherX, y - otherY)).toBeGreaterThan(10);
  }));
});

test("small groups are circles, and one member more needs forces", () => {
  const layout = new Layout();
  layout.setMembers(membersOf(kCircleMembersMax));
  expect(layout.isMoving).toBe(false);
  layout.setMembers(membersOf(kCircleMembersMax + 1));
  expect(layout.isMoving).toBe(true);
});

test.each([1, 2])("eight members in %i groups all have a name that covers no member and no other name", (groups) => {
  const layout = new Layout();
  layout.setMembers(membersOf(8, groups));
  const [scale, radius, labelWidth] = [2, 16, 60];
  const dots = layout.ids.map((_, index) => {
    const [x, y, middle] = [layout.x[index]!, layout.y[index]!, layout.groups[index % groups]!];
    return { x: 400 + x * scale, y: y * scale, outward: [x - middle.x, y - middle.y] as const, labelWidth };
  });
  const labels = placeLabels(dots, radius, 800).filter((box) => box !== null);
  expect(labels.length).toBe(8);
  const boxes = [...labels, ...dots.map(({ x, y }) => ({ x, y, width: 2 * radius, height: 2 * radius }))];
  for (const label of labels) {
    const covered = boxes.filter((box) => Math.abs(box.x - label.x) * 2 < box.width + label.width - 0.01 &&
      Math.abs(box.y - label.y) * 2 < box.height + label.height - 0.01);
    expect(covered).toEqual([label]);
  }
});

test("a name moves away from a member and from the edge, and is left out if it has no room", () => {
  const dot = (x: number, y: number) => ({ x, y, outward: [0, 1] as const, labelWidth: 40 });
  expect(placeLabels([dot(100, 0)], 10, 200)[0]?.y).toBeGreaterThan(0);
  expect(placeLabels([dot(100, 0), dot(100, 25)], 10, 200)[0]?.y).toBeLessThanOrEqual(0);
  expect(placeLabels([dot(195, 0)], 10, 200)[0]?.x).toBe(165);
  expect(placeLabels([dot(100, 0), dot(100, 25), dot(100, -25), dot(70, 0), dot(130, 0)], 10, 200)[0]).toBeNull();
});
