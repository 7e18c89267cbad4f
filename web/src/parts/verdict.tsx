// The answer to "is anything wrong?", in one line.
import { overlayAddress } from "../common/router";
import { levelOf } from "../common/tab";
import { counted, countText } from "../common/words";
import { silentSince } from "../daemon/presence";
import type { OverlayStatus } from "../daemon/openapi";
import type { OverlayStore } from "../daemon/overlay_store";

/** The rate of events is the mean of this many samples, one per second, so that it can be read. */
const kRateSamples = 5;

export function verdictText({ is_ok, problem_count }: OverlayStatus): string {
  return is_ok ? "All is well" : counted(problem_count, "problem");
}

function Figure({ address, part, whole, words }: { address: string; part: number; whole: number; words: string }) {
  return (
    <a href={address}>
      <span><strong>{part.toLocaleString("en")}</strong> of {whole.toLocaleString("en")}</span> {words}
    </a>
  );
}

/** A component of its own, because it is drawn again every second. */
function EventsAndKeys({ store }: { store: OverlayStore }) {
  void store.samplesVersion.value;
  const rate = store.rates.recent("events_delivered", kRateSamples);
  const keys = store.overlay.value?.counters["state_keys"] ?? 0;
  return (
    <>
      <a href={overlayAddress(store.name, "events")}>
        <span><strong>{rate === null ? "…" : countText(rate)}</strong></span> events per second
      </a>
      <a href={overlayAddress(store.name, "state")}>
        <span><strong>{keys.toLocaleString("en")}</strong></span> {keys === 1 ? "key" : "keys"}
      </a>
    </>
  );
}

export function Verdict({ store, status }: { store: OverlayStore; status: OverlayStatus }) {
  const { overlay, members, instances, zones } = status;
  const level = levelOf([status]);
  return (
    <div class={`verdict tone-${level}`}>
      <svg viewBox="0 0 48 48" aria-hidden="true">
        <circle cx="24" cy="24" r="24" />
        <path d={level === "well" ? "M14 25l7 7 13-15" : "M24 13v14M24 35v.1"} />
      </svg>
      <div aria-live="polite">
        <h1>{silentSince.value !== null && <span>Last known: </span>}{verdictText(status)} <span>in {overlay}</span></h1>
        <p>{zones > 1 ? `${zones} zones, as seen` : "As seen"} from {status.host}</p>
      </div>
      <p class="figures">
        <Figure address={overlayAddress(overlay, "members")} part={members} whole={members + status.members_dead}
          words="members alive" />
        {instances > 0 && (
          <Figure address={overlayAddress(overlay, "services")} part={status.available} whole={instances}
            words="instances available" />
        )}
        <EventsAndKeys store={store} />
      </p>
    </div>
  );
}
