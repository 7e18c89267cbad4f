// Filters that several pages have. Their values are in the address.
import { useMemo } from "preact/hooks";
import { Choice } from "../common/form";
import { choiceFilter, filter } from "../common/router";
import type { OverlayStore } from "../daemon/overlay_store";

const kSpansMs = { "24h": 86_400_000, "15m": 900_000, "1h": 3_600_000, "6h": 21_600_000, "7d": 604_800_000 };
const kSpans = [["15m", "15 minutes"], ["1h", "hour"], ["6h", "6 hours"], ["24h", "24 hours"], ["7d", "7 days"]] as const;

const spanFilter = () => choiceFilter("last", ["24h", ...kSpans.map(([key]) => key)]);

export function chosenSpanMs(): number {
  return kSpansMs[spanFilter()[0]];
}

export function SpanChoice() {
  const [span, setSpan] = spanFilter();
  return <Choice label="The last" class="quiet" value={span} onChoose={setSpan} options={kSpans} />;
}

/** Sets the filter `name` to one of `values`, which may repeat. The chosen value stays when nothing has it any more. */
export function ValueChoice({ label, name, values }: { label: string; name: string; values: readonly string[] }) {
  const [value, setValue] = filter(name);
  const offered = [...new Set([...values, value])].filter((each) => each !== "").sort();
  if (offered.length === 0) return null;
  return (
    <Choice label={label} class="quiet" value={value} onChoose={setValue}
      options={[["", "all"], ...offered.map((each) => [each, each] as const)]} />
  );
}

export function ZoneChoice({ store }: { store: OverlayStore }) {
  const { zoneLabel } = store;
  const zones = useMemo(() => [...new Set([...store.table.members.values()].map(({ labels }) => labels[zoneLabel] ?? ""))],
    [store.membersVersion.value, zoneLabel]);
  return <ValueChoice label="Zone" name="zone" values={zones} />;
}
