// The number of problems in the title and the icon of the tab, for readers who look at another tab.
import { signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { silentSince } from "../daemon/presence";
import type { OverlayStatus } from "../daemon/openapi";
import { escapeDirection } from "./direction";

type Level = "well" | "warning" | "error";

const kIconColors = { well: "", warning: "#9a5b00", error: "#c62f22", silent: "#6b7280" };
/** An icon has room for two digits. */
const kIconCountMax = 99;

export function levelOf(statuses: readonly OverlayStatus[]): Level {
  if (statuses.some(({ problems }) => problems.some(({ severity }) => severity === "error"))) return "error";
  return statuses.every(({ is_ok }) => is_ok) ? "well" : "warning";
}

const kNone = { count: 0, level: levelOf([]) };
const problems = signal(kNone);

/** Counts the problems of these overlays while the component is shown. */
export function useTabProblems(statuses: readonly OverlayStatus[]): void {
  const count = statuses.reduce((sum, status) => sum + status.problem_count, 0);
  const level = levelOf(statuses);
  // Other effects wait for a frame, and a hidden tab draws none.
  useLayoutEffect(() => {
    problems.value = { count, level };
    return () => {
      problems.value = kNone;
    };
  }, [count, level]);
}

function iconOf(text: string, color: string): string {
  return `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="8" fill="${color}"/><text x="16" y="24" text-anchor="middle" fill="#fff"
font-family="sans-serif" font-weight="700" font-size="22">${text}</text></svg>`)}`;
}

/** Sets the title and the icon. A silent daemon has a question mark in place of the number. */
export function Tab({ title }: { title: string }) {
  const { count, level } = problems.value;
  const isSilent = silentSince.value !== null;
  useLayoutEffect(() => {
    const mark = isSilent ? "?" : count === 0 ? "" : String(count);
    document.title = escapeDirection(mark === "" ? title : `(${mark}) ${title}`);
    document.querySelector("link[rel=icon]")?.setAttribute("href", mark === "" ? `${import.meta.env.BASE_URL}icon.svg`
      : iconOf(!isSilent && count > kIconCountMax ? "!" : mark, kIconColors[isSilent ? "silent" : level]));
  }, [title, count, level, isSilent]);
  return null;
}
