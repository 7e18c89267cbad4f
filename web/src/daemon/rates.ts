// Rates per second, computed from the counters of the daemon.
import { Ring } from "./ring";

/** Five minutes of samples, one a second. */
export const kSamplesMax = 300;

/** The counter of each rate. */
const kRates = {
  received_bytes: "received_bytes_total",
  sent_bytes: "sent_bytes_total",
  received_packets: "datagrams_received_total",
  sent_packets: "datagrams_sent_total",
  events_published: "events_published_total",
  events_delivered: "events_delivered_total",
  event_duplicates: "event_duplicates_total",
  syncs: "syncs_begun_total",
} as const;
export type RateName = keyof typeof kRates;
const kRateNames = Object.keys(kRates) as RateName[];

interface Sample {
  at_ms: number;
  /** Per second; null across a restart of the daemon or a gap. */
  rates: Record<RateName, number | null>;
}

/** A longer pause is a gap in the chart: the page was hidden, or the daemon did not answer. */
const kGapMs = 3_500;

export class Rates {
  readonly samples = new Ring<Sample>(kSamplesMax);
  private before: { at_ms: number; counters: Record<string, number> } | null = null;

  add(at_ms: number, counters: Record<string, number>): void {
    const { before } = this;
    this.before = { at_ms, counters };
    if (before === null || at_ms <= before.at_ms) return;
    const seconds = (at_ms - before.at_ms) / 1_000;
    const rates = {} as Record<RateName, number | null>;
    for (const name of kRateNames) {
      const grown = (counters[kRates[name]] ?? 0) - (before.counters[kRates[name]] ?? 0);
      rates[name] = grown < 0 || at_ms - before.at_ms > kGapMs ? null : grown / seconds;
    }
    this.samples.push({ at_ms, rates });
  }

  /** The mean of the newest `count` samples; null if none of them is known. */
  recent(name: RateName, count: number): number | null {
    const known = this.samples.toArray().slice(-count).flatMap((sample) => sample.rates[name] ?? []);
    return known.length === 0 ? null : known.reduce((sum, rate) => sum + rate) / known.length;
  }

  /** For uPlot: a row of seconds since 1970, then one row per name. */
  columns(names: readonly RateName[]): (number | null)[][] {
    const rows = this.samples.toArray();
    return [
      rows.map((sample) => sample.at_ms / 1_000),
      ...names.map((name) => rows.map((sample) => sample.rates[name])),
    ];
  }
}
