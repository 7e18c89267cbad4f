// The chart of the residue for each k, and the button that measures it.

import { useEffect, useRef, useState } from "preact/hooks";

import { Plot, type PlotModel } from "../charts/plot";
import { shortNumber } from "../charts/scale";
import { useAction } from "../common/requests";
import type { Bench } from "./bench";
import { settingOf } from "./link";
import { pagePalette } from "./palette";
import type { OpenSocket } from "./player";
import { residueOf, residueOfCopies } from "./theory";
import { sweepResidue, type Sweep, kSweepSeeds, kSweepValues } from "./sweep";

/** `expected` is the theory of the run on the page. It is used until the sweep has its own. */
export function sweepModel(sweep: Sweep, expected: Sweep["theory"]): PlotModel {
  const theory = (sweep.theory.length > 0 ? sweep.theory : expected).filter(([k]) => kSweepValues.includes(k));
  // Some settings have no theory in the daemon. The curve of push then gives a scale, under its own name.
  const name = theory.length > 0 ? "theory" : "theory of push";
  const points = theory.length > 0 ? theory : kSweepValues.map((k): [number, number] => [k, residueOf(k)]);
  return {
    title: "Residue: members that the rumor never reaches",
    xTitle: "k",
    yTitle: "share of members",
    isLog: true,
    xRange: [0, Math.max(...kSweepValues) + 1],
    curves: [
      { name, points, kind: "theory", colour: 0 },
      {
        name: "measured", kind: "measured", colour: 0, isDots: true,
        points: sweep.points.filter((point) => point.runs > 0).map((point) => [point.k, point.residue]),
      },
    ],
  };
}

function Table({ sweep }: { sweep: Sweep }) {
  return (
    <table class="lab-table">
      <thead><tr><th>k</th><th>measured</th><th>theory</th><th>copies per member, m</th><th>e<sup>−m</sup></th></tr></thead>
      <tbody>
        {sweep.points.map((point) => (
          <tr key={point.k}>
            <td class="number">{point.k}</td>
            <td class="number">{shortNumber(point.residue)}</td>
            <td class="number">{shortNumber(sweep.theory.find(([k]) => k === point.k)?.[1] ?? NaN)}</td>
            <td class="number">{shortNumber(point.copies)}</td>
            <td class="number">{shortNumber(residueOfCopies(point.copies))}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Measurement({ bench, open }: { bench: Bench; open: OpenSocket }) {
  const [sweep, setSweep] = useState<Sweep>({ points: [], theory: [] });
  const { isRunning, problem, run } = useAction();
  const stopper = useRef<AbortController | null>(null);
  useEffect(() => () => stopper.current?.abort(), []);
  const measure = async (): Promise<void> => {
    const { signal } = stopper.current = new AbortController();
    try {
      await sweepResidue(open, bench.link.value.settings, setSweep, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  };
  void bench.first?.drawn.value;
  const expected = bench.first?.store.started?.theory.residues ?? [];
  const isComplete = sweep.points.length === kSweepValues.length && !isRunning;
  return (
    <figure class="card lab-chart lab-sweep" data-complete={isComplete ? "yes" : "no"}>
      <Plot model={sweepModel(sweep, expected)} colours={pagePalette()} />
      <figcaption class="stack">
        {sweep.points.length > 0 && <Table sweep={sweep} />}
        <div class="row">
          {isRunning ? (
            <button type="button" onClick={() => stopper.current?.abort()}>Stop</button>
          ) : (
            <button type="button" onClick={() => void run(measure)}>Measure k = 1 to 5</button>
          )}
          <span class="quiet" role="status">
            {isRunning ? `k = ${sweep.points.length || 1}, ${kSweepSeeds} runs each …`
              : `Runs these settings ${kSweepSeeds} times for each k, with different random numbers.`}
          </span>
        </div>
        <p class="problem" role="alert">{problem}</p>
      </figcaption>
    </figure>
  );
}

/** A change of any setting but k stops the measurement and removes its numbers. */
export function ResidueSweep({ bench, open }: { bench: Bench; open: OpenSocket }) {
  const values = bench.experiment.value?.settings.filter((setting) => setting.name !== "k")
    .map((setting) => settingOf(setting, bench.link.value.settings));
  return <Measurement key={JSON.stringify(values)} bench={bench} open={open} />;
}
