// The axes of charts, and the round numbers beside them.
import { scaleLinear, scaleLog, type ScaleContinuousNumeric } from "d3-scale";

/** More numbers would overlap. */
export const kTicksMax = 6;

export type Axis = ScaleContinuousNumeric<number, number>;

/** An axis for all values. A linear axis contains 0; a logarithmic one has complete decades. */
export function axisFor(values: readonly number[], isLog: boolean): Axis {
  const usable = values.filter((value) => Number.isFinite(value) && (!isLog || value > 0));
  const most = usable.reduce((a, b) => Math.max(a, b), 0) || 1;
  const least = usable.reduce((a, b) => Math.min(a, b), isLog ? most : 0);
  return isLog ? scaleLog().domain([least < most ? least : most / 10, most]).nice() : scaleLinear().domain([least, most]);
}

/** Round numbers on an axis, at most kTicksMax. */
export function ticksOf(axis: Axis): number[] {
  // For d3 the count is only a hint, and it puts nine ticks into a decade.
  const all = axis.ticks(kTicksMax - 1).filter((tick) => !("base" in axis) || tick.toExponential(0).startsWith("1e"));
  const stride = Math.ceil(all.length / kTicksMax);
  return all.filter((_, index) => index % stride === 0);
}

/** A short number: 0.25, 1200, 1.5M, 3e-7. */
export function shortNumber(value: number): string {
  const size = Math.abs(value);
  if (value === 0) return "0";
  if (size >= 1e15 || size < 1e-4) return value.toExponential(0).replace("e+", "e");
  if (size >= 1e6) return `${Number((value / 1e6).toPrecision(3))}M`;
  if (size >= 1e4) return `${Number((value / 1e3).toPrecision(3))}k`;
  return String(Number(value.toPrecision(3)));
}
