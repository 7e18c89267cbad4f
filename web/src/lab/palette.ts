// The colours of the lab's pictures and charts, for light and dark pages. The colours are those of
// Okabe and Ito, which colour-blind people can distinguish. Each state also has its own shape.

import type { PlotColours } from "../charts/plot";
import { themeColor } from "../common/theme";
import type { Shape } from "./marks";
import { MemberState, PacketKind } from "./protocol";

export interface Palette extends PlotColours {
  selection: string;
  /** The ring around a member that has the newest rumor. */
  informed: string;
  states: readonly string[];
  packets: readonly string[];
  /** Least, middle and greatest value. */
  scale: readonly [string, string, string];
}

const kSky = "#56b4e9";
const kOrange = "#e69f00";
const kBlue = "#0072b2";
const kVermilion = "#d55e00";
const kPurple = "#cc79a7";
const kGreen = "#009e73";

export const kLightPalette: Palette = {
  paper: "#ffffff",
  ink: "#1c2430",
  faint: "#5d6875",
  grid: "#dfe4ea",
  selection: "#111111",
  informed: kGreen,
  states: ["#8a94a0", kOrange, kBlue, "#3a4350", "#b8860b", kVermilion, kPurple, kVermilion],
  packets: [kOrange, kSky, kBlue, "#8a94a0", kGreen, kVermilion],
  series: [kBlue, kVermilion, kGreen, kPurple],
  theory: "#9aa4af",
  scale: [kBlue, "#c9ced4", kVermilion],
};

const kDarkPalette: Palette = {
  paper: "#12171d",
  ink: "#e6eaef",
  faint: "#9ba6b2",
  grid: "#2a323b",
  selection: "#ffffff",
  informed: "#2fd0a2",
  states: ["#76818d", kOrange, kSky, "#c3cad2", "#f0e442", "#ff7a2f", kPurple, "#ff7a2f"],
  packets: [kOrange, kSky, "#7fc4ff", "#76818d", "#2fd0a2", "#ff7a2f"],
  series: [kSky, "#ff7a2f", "#2fd0a2", kPurple],
  theory: "#6d7884",
  scale: [kSky, "#59636e", "#ff7a2f"],
};

export const kStateShapes: readonly Shape[] = ["ring", "halo", "disc", "cross", "triangle", "square", "diamond", "box"];

/** Two states have another meaning in each experiment. */
const kWellTitles: Record<string, readonly [string, string]> = {
  rumor: ["knows the rumor, no longer sends it", "does not know the rumor"],
  group: ["alive and up to date", "does not know the rumor"],
  sync: ["has all entries", "lacks entries"],
  average: ["at the mean", "not at the mean"],
  detection: ["alive", "alive"],
};

export const kInformedTitle = "has the newest rumor";

export function stateTitle(state: number, experiment: string): string {
  const [known, unknown] = kWellTitles[experiment] ?? ["alive", "not started"];
  const titles: Record<number, string> = {
    [MemberState.unaware]: unknown,
    [MemberState.spreading]: "sends the rumor",
    [MemberState.removed]: known,
    [MemberState.down]: "down",
    [MemberState.suspected]: "suspect",
    [MemberState.deadToSome]: "dead to some",
    [MemberState.dead]: "dead to all",
    [MemberState.joining]: "joining",
  };
  return titles[state] ?? "unknown";
}

export function packetTitle(kind: number): string {
  const titles: Record<number, string> = {
    [PacketKind.push]: "push",
    [PacketKind.question]: "question",
    [PacketKind.answer]: "answer",
    [PacketKind.probe]: "probe",
    [PacketKind.repair]: "repair",
    [PacketKind.lost]: "lost",
  };
  return titles[kind] ?? "other message";
}

/** Red, green and blue, 0 to 255. */
type Channels = [number, number, number];

export function channels(colour: string): Channels {
  const number = Number.parseInt(colour.slice(1), 16);
  return [(number >> 16) & 255, (number >> 8) & 255, number & 255];
}

/** `share` of the colour `to`, the rest of `from`. */
export function mixed(from: Channels, to: Channels, share: number): Channels {
  return from.map((channel, index) => Math.round(channel + (to[index]! - channel) * share)) as Channels;
}

/** The colour at `share` (0 to 1) of a scale. */
export function scaleColour(scale: Palette["scale"], share: number): string {
  const bounded = Math.max(0, Math.min(1, Number.isFinite(share) ? share : 0));
  const [from, to] = bounded < 0.5 ? [scale[0], scale[1]] : [scale[1], scale[2]];
  const part = bounded < 0.5 ? bounded * 2 : bounded * 2 - 1;
  const colour = mixed(channels(from), channels(to), part);
  return `#${colour.map((channel) => channel.toString(16).padStart(2, "0")).join("")}`;
}

/** The palette for the current colours of the page. */
export function pagePalette(): Palette {
  if (typeof document === "undefined") return kLightPalette;
  const surface = themeColor("--surface");
  if (!/^#[0-9a-f]{6}$/i.test(surface)) return kLightPalette;
  const [red, green, blue] = channels(surface);
  // Weights of perceived brightness. 110 of 255 lies between the light and the dark surface.
  const isDark = red * 0.3 + green * 0.59 + blue * 0.11 < 110;
  return { ...(isDark ? kDarkPalette : kLightPalette), paper: surface };
}
