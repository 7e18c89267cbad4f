// Quantities, times and values as short texts.

/** 12 B, 3.4 kB, 5.6 MB: powers of 1,000. */
export function bytesText(bytes: number): string {
  return scaled(bytes, ["B", "kB", "MB", "GB", "TB"]);
}

export function countText(count: number): string {
  return count < 10_000 ? String(Math.round(count * 10) / 10) : scaled(count, ["", "k", "M", "G"]).trim();
}

function scaled(value: number, units: string[]): string {
  let rest = value;
  let index = 0;
  while (Math.abs(rest) >= 1_000 && index < units.length - 1) {
    rest /= 1_000;
    index += 1;
  }
  const digits = index === 0 ? (Number.isInteger(rest) ? 0 : 1) : rest < 10 ? 2 : rest < 100 ? 1 : 0;
  return `${rest.toFixed(digits)} ${units[index] ?? ""}`;
}

/** 230 µs, 4.1 ms, 1.25 s. */
export function microsText(micros: number): string {
  const size = Math.abs(micros);
  if (size < 1_000) return `${Math.round(micros)} µs`;
  if (size < 1_000_000) return `${(micros / 1_000).toFixed(size < 10_000 ? 2 : size < 100_000 ? 1 : 0)} ms`;
  return `${(micros / 1_000_000).toFixed(2)} s`;
}

/** 12 s, 5 min, 3 h, 2 d. */
export function ageText(milliseconds: number): string {
  const seconds = Math.max(0, milliseconds) / 1_000;
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3_600)} h`;
  return `${Math.floor(seconds / 86_400)} d`;
}

/** More exact than an age: 12 s, 1 min 59 s, 3 h 20 min, 2 d 5 h. */
export function lengthText(milliseconds: number): string {
  const [unit_ms, next_ms] = milliseconds < 3_600_000 ? [60_000, 1_000]
    : milliseconds < 172_800_000 ? [3_600_000, 60_000] : [86_400_000, 3_600_000];
  const rest_ms = milliseconds % unit_ms;
  return ageText(milliseconds) + (milliseconds > unit_ms && rest_ms >= next_ms ? ` ${ageText(rest_ms)}` : "");
}

const kTime = { hour: "2-digit", minute: "2-digit", second: "2-digit" } as const;
const kDate = { day: "numeric", month: "short" } as const;
const kFormats = {
  moment: new Intl.DateTimeFormat("en-GB", { ...kDate, ...kTime, timeZoneName: "short" }),
  instant: new Intl.DateTimeFormat("en-GB", { ...kDate, ...kTime, fractionalSecondDigits: 3, timeZoneName: "short" }),
  day: new Intl.DateTimeFormat("en-GB", { weekday: "long", day: "numeric", month: "long", year: "numeric", timeZoneName: "short" }),
  date: new Intl.DateTimeFormat("en-GB", kDate),
  time: new Intl.DateTimeFormat("en-GB", kTime),
};

/** "26 Dec, 03:02:11 CET", in the zone of the reader. */
export function momentText(at_ms: number): string {
  return kFormats.moment.format(at_ms);
}

/** A moment with milliseconds, to compare events. */
export function instantText(at_ms: number): string {
  return kFormats.instant.format(at_ms);
}

/** "Saturday, 26 December 2026, CET": the heading of a list of `timeText`s. */
export function dayText(at_ms: number): string {
  return kFormats.day.format(at_ms).replace(" at ", ", ");
}

export function timeText(at_ms: number): string {
  return kFormats.time.format(at_ms);
}

/** The texts of an axis: the date at midnight, and seconds only if a tick has any. */
export function tickTexts(ticks: readonly Date[]): string[] {
  const length = ticks.some((tick) => tick.getSeconds() !== 0) ? "00:00:00".length : "00:00".length;
  return ticks.map((tick) => kFormats.time.format(tick))
    .map((time, index) => (time === "00:00:00" ? kFormats.date.format(ticks[index]) : time.slice(0, length)));
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString("en")} ${count === 1 ? one : many}`;
}

/** A value or payload; for bytes that are not text, their number. */
export function valueText({ value, value_base64, payload = value, payload_base64 = value_base64 }: {
  value?: string; value_base64?: string; payload?: string; payload_base64?: string;
}): string {
  if (payload !== undefined) return payload;
  return payload_base64 === undefined ? "" : `${bytesText(Math.floor((payload_base64.length * 3) / 4))}, no text`;
}

/** The parts of a list that the reader typed, separated by spaces or commas. */
export function listOf(text: string): string[] {
  return text.split(/[\s,]+/).filter((part) => part !== "");
}
