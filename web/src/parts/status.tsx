// States by shape, word and colour, and the times at which they began.
import type { ComponentChildren } from "preact";
import { kShapes, type Tone } from "../common/shapes";
import { ageText, momentText } from "../common/words";
import type { Status } from "../daemon/members";
import type { InstanceState, ServiceInstance, ServiceState } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";

export type State = Status | ServiceInstance["status"] | InstanceState["state"] | ServiceState["state"];

export const kTones: Record<State, Tone> = {
  alive: "well", passing: "well", ok: "well",
  suspect: "warning", warning: "warning", flapping: "warning", degraded: "warning",
  dead: "error", critical: "error", failing: "error", crashed: "error", lost: "error", short: "error", down: "error",
  drained: "paused", maintenance: "paused",
  left: "info", starting: "info", stopping: "info", stopped: "info", standby: "info", idle: "info",
};

/** `label` is for a mark that has no word beside it. */
export function Mark({ tone, label }: { tone: Tone; label?: string }) {
  return (
    <svg class={`mark tone-${tone}`} viewBox="-6 -6 12 12"
      {...(label === undefined ? { "aria-hidden": true } : { role: "img", "aria-label": label })}>
      <path d={kShapes[tone]} />
    </svg>
  );
}

/** A state, or the number of things that have it. None of a bad kind is no warning. */
export function StatusBadge({ status, count }: { status: State; count?: ComponentChildren }) {
  const tone = count === 0 ? "info" : kTones[status];
  return (
    <span class={`status tone-${tone}`}>
      <Mark tone={tone} /> {count !== undefined && <><strong>{count}</strong> </>}{status}
    </span>
  );
}

/** `at_ms` is in the time of the overlay. */
export function Since({ store, at_ms }: { store: OverlayStore; at_ms: number }) {
  void store.samplesVersion.value; // Once a second, for the age.
  return (
    <span class="since">
      since <time dateTime={new Date(at_ms).toISOString()}>{momentText(at_ms)}</time>{" "}
      <strong>{ageText(store.now() - at_ms)}</strong>
    </span>
  );
}
