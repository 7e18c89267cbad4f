// A run as files: JSON with all data, CSV with the points of the charts, and an animated GIF. They
// contain the data that the page has stored.

import { GIFEncoder, applyPalette } from "gifenc";

import { readLink } from "./link";
import { kFlightMs, drawPicture, type Scene } from "./picture";
import { channels, mixed, scaleColour, type Palette } from "./palette";
import type { LabPlayer } from "./player";
import type { PointSample } from "./run_store";

/** Frames of an animation: 12 seconds at 10 per second. */
export const kAnimationFramesMax = 120;
export const kAnimationPixels = 400;
const kAnimationDelayMs = 100;
/** The last picture stays longer before the animation starts again. */
const kAnimationEndMs = 2_000;
/** The limit of the GIF format. */
const kGifColoursMax = 256;

/** The whole run. Equal runs give equal text. */
export function runJson(player: LabPlayer): string {
  const { store } = player;
  const link = player.link.value;
  const document = {
    link,
    settings: store.started?.settings ?? {},
    actions: readLink(link).settings.actions?.split(";") ?? [],
    members: store.memberCount,
    interval_ms: store.started?.interval_ms ?? 0,
    points: store.samples.map(({ at_ms, round, points }) => ({ at_ms, round, ...points })),
    notes: store.notes,
    notes_left_out: store.notesLeftOut,
    summary: store.ended?.summary ?? null,
    trace_hash: store.ended?.trace_hash ?? null,
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/** One row per sample, and one column per name of a point, in alphabetical order. */
export function pointsCsv(samples: readonly PointSample[]): string {
  const names = [...new Set(samples.flatMap((sample) => Object.keys(sample.points)))].sort();
  const rows = samples.map(({ at_ms, round, points }) =>
    [at_ms, round, ...names.map((name) => points[name] ?? "")].join(","),
  );
  return [["at_ms", "round", ...names].join(","), ...rows, ""].join("\r\n");
}

/** `grapevine-rumor-seed7.svg`, or `grapevine-rumor-seed7-second-run.svg`. `runName` is empty for a single run. */
export function fileName(player: LabPlayer, runName: string, ending: string): string {
  const { experiment = "run", seed = "0" } = readLink(player.link.value).settings;
  const name = `grapevine ${experiment} seed${seed} ${runName.toLowerCase()}`.trim().replaceAll(" ", "-");
  return `${name}.${ending}`.replace(/[^\w.-]/g, "_");
}

/** The frames that an animation shows: the first, the last, and others at equal distances. */
export function animationIndexes(count: number): number[] {
  const shown = Math.min(count, kAnimationFramesMax);
  return Array.from({ length: shown }, (_, each) => Math.round((each * (count - 1)) / Math.max(1, shown - 1)));
}

/** All colours of a picture, and steps between them and the background for smooth edges. */
export function gifPalette(palette: Palette): [number, number, number][] {
  const own = [palette.ink, palette.grid, palette.selection, palette.informed, ...palette.states, ...palette.packets];
  for (let step = 0; step <= 20; step += 1) own.push(scaleColour(palette.scale, step / 20));
  const paper = channels(palette.paper);
  const colours = [...new Set(own)].flatMap((colour) => [1, 0.75, 0.5, 0.25].map((share) =>
    mixed(paper, channels(colour), share)));
  return [paper, ...colours].slice(0, kGifColoursMax);
}

/**
 * The stored frames as a GIF. `sceneNow` returns the scene of the shown frame. `context` belongs to
 * a canvas with a side of kAnimationPixels.
 */
export async function animationGif(player: LabPlayer, sceneNow: () => Scene, context: CanvasRenderingContext2D):
  Promise<Uint8Array<ArrayBuffer>> {
  const { store } = player;
  const encoder = GIFEncoder();
  const size = kAnimationPixels;
  let palette: [number, number, number][] | null = null;
  const indexes = animationIndexes(store.frameCount);
  for (const [position, index] of indexes.entries()) {
    const before = store.cursor;
    store.moveTo(index);
    const sent = store.shown?.sent ?? [];
    const packets = sent.map(([from, to, kind]) => ({ from, to, kind, left: 0, flight: kFlightMs }));
    const scene = { ...sceneNow(), packets };
    // Half of the flight: packets are half way.
    drawPicture(context, size, scene, kFlightMs / 2);
    store.moveTo(before);
    palette ??= gifPalette(scene.palette);
    const pixels = context.getImageData(0, 0, size, size).data;
    const isLast = position === indexes.length - 1;
    encoder.writeFrame(applyPalette(pixels, palette), size, size,
      { palette, delay: isLast ? kAnimationEndMs : kAnimationDelayMs });
    // The page can react between frames.
    if (position % 8 === 7) await new Promise((resolve) => setTimeout(resolve, 0));
  }
  encoder.finish();
  return new Uint8Array(encoder.bytes());
}

/** Saves a file on the computer of the reader. */
export function download(name: string, type: string, content: BlobPart): void {
  const url = URL.createObjectURL(new Blob([content], { type }));
  const anchor = document.createElement("a");
  anchor.href = url;
  anchor.download = name;
  anchor.click();
  // A minute is enough for every dialog that saves a file.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
