// The availability of a service as a strip, and its outages in words.
import { counted, lengthText, momentText } from "../common/words";
import type { OverlayProblem, ServiceState } from "../daemon/openapi";
import { availabilityOf, lengthOf, loadOutageLog, type Availability, type Outage, type OutageLog, type Period } from "../daemon/outages";
import type { OverlayStore } from "../daemon/overlay_store";
import { chosenSpanMs, SpanChoice } from "./filters";
import { useFollowed } from "./follow";
import { problemsOf } from "./problems";
import { Mark } from "./status";

/** Older outages are only counted. */
const kListedMax = 10;
/** In the units of the picture. Without a least width, an outage of a minute would be invisible in a day. */
const kStripWidth = 1_000;
const kOutageWidthMin = 8;

export function serviceAvailability(log: OutageLog, { name, state }: ServiceState, problems: readonly OverlayProblem[],
                                    span_ms: number): Availability {
  const trouble_ms = state === "down" ? (problemsOf(problems, name)[0]?.since_ms ?? 0) : undefined;
  return availabilityOf(log, name, span_ms, trouble_ms);
}

/** "2 outages, 5 min 3 s". */
export function outagesText({ outages, down }: Availability): string {
  if (outages.length === 0) return "no outage seen";
  return `${counted(outages.length, "outage")}, ${down.length === 0 ? "length unknown" : lengthText(lengthOf(down))}`;
}

function summaryText(availability: Availability): string {
  const unknown_ms = lengthOf([availability]) - lengthOf(availability.up) - lengthOf(availability.down);
  return outagesText(availability) + (unknown_ms > 0 ? `; ${lengthText(unknown_ms)} unknown` : "");
}

export function Strip({ availability }: { availability: Availability }) {
  const scale = kStripWidth / lengthOf([availability]);
  const pathOf = (periods: Period[], widthMin: number, top: number, bottom: number) => periods.map((period) => {
    const width = Math.max(widthMin, lengthOf([period]) * scale);
    return `M${Math.min((period.from_ms - availability.from_ms) * scale, kStripWidth - width)} ${top}h${width}V${bottom}h${-width}z`;
  }).join("");
  return (
    <svg class="strip" viewBox={`0 0 ${kStripWidth} 4`} preserveAspectRatio="none" role="img">
      <title>{summaryText(availability)}</title>
      <path class="up" d={pathOf(availability.up, 0, 1, 3)} />
      <path class="down" d={pathOf(availability.down, kOutageWidthMin, 0, 4)} />
    </svg>
  );
}

export function StripLegend() {
  return <span class="strip-legend quiet" aria-hidden="true"><i class="up" />no outage<i class="down" />down<i class="strip" />unknown</span>;
}

function OutageItem({ outage: { from_ms, to_ms, seen_ms, isPartlyUnknown } }: { outage: Outage }) {
  const length = !isPartlyUnknown ? lengthText(seen_ms) : seen_ms > 0 ? `at least ${lengthText(seen_ms)}` : "length unknown";
  return (
    <li>
      <Mark tone="error" /> <strong>{length}</strong>{" "}
      <span class="quiet">
        {from_ms > 0 && `from ${momentText(from_ms)} `}until {to_ms === Infinity ? "now" : momentText(to_ms)}
      </span>
    </li>
  );
}

export function AvailabilityCard({ store, service }: { store: OverlayStore; service: ServiceState }) {
  const { value: log, problem } = useFollowed(store, (signal) => loadOutageLog(store, service.name, signal), [service.name]);
  const availability = log && serviceAvailability(log, service, store.status.value?.problems ?? [], chosenSpanMs());
  return (
    <section class="card availability" aria-labelledby="availability-title">
      <div class="row title">
        <h2 id="availability-title">Availability</h2>
        {availability !== null && <span>{summaryText(availability)}</span>}
        <span class="spring" />
        <StripLegend />
        <SpanChoice />
      </div>
      <p class="problem" role="alert">{problem}</p>
      {availability !== null && (
        <>
          <Strip availability={availability} />
          <div class="row quiet">{momentText(availability.from_ms)}<span class="spring" />{momentText(availability.to_ms)}</div>
          <ol aria-label="Outages">
            {availability.outages.slice(0, kListedMax).map((outage) => <OutageItem key={outage.to_ms} outage={outage} />)}
            {availability.outages.length > kListedMax && (
              <li class="quiet">and {counted(availability.outages.length - kListedMax, "earlier outage")}</li>
            )}
          </ol>
        </>
      )}
    </section>
  );
}
