// The charts of the runs.

import { Plot, type PlotModel } from "../charts/plot";
import { themeVersion } from "../common/theme";
import type { Bench } from "./bench";
import { chartModel, type ChartName } from "./charts";
import { pagePalette } from "./palette";

export function Chart({ model }: { model: PlotModel }) {
  void themeVersion.value;
  return <figure class="card lab-chart"><Plot model={model} colours={pagePalette()} /></figure>;
}

export function Charts({ bench, names }: { bench: Bench; names: readonly ChartName[] }) {
  const players = bench.players.value;
  for (const player of players) void player.drawn.value;
  return <>{names.map((name) => <Chart key={name} model={chartModel(name, players, bench.experimentName)} />)}</>;
}
