// "Try it yourself": the parts of the lab that matter in a chapter.

import { useEffect, useMemo } from "preact/hooks";

import { ActPanel } from "../lab/act_panel";
import { Bench } from "../lab/bench";
import { askCatalogue, catalogue, catalogueProblem, openLab } from "../lab/catalogue";
import { Charts } from "../lab/charts_view";
import { Exports } from "../lab/exports_view";
import type { Catalogue } from "../lab/protocol";
import { SettingsForm } from "../lab/settings_form";
import { Stage } from "../lab/stage";
import { Notes, Summary } from "../lab/summary";
import { ResidueSweep } from "../lab/sweep_view";
import { Transport } from "../lab/transport";
import type { Playground } from "./chapter";

function Parts({ playground, things }: { playground: Playground; things: Catalogue }) {
  const bench = useMemo(() => new Bench(things, openLab), [things]);
  useEffect(() => {
    bench.openLink(playground.link);
    return () => bench.dispose();
  }, [bench, playground]);
  return (
    <>
      <Transport bench={bench} />
      <div class="walk-parts">
        <div class="stack">
          <Stage bench={bench} />
          <ActPanel bench={bench} />
          <Exports bench={bench} />
        </div>
        <div class="stack">
          <div class="card"><SettingsForm bench={bench} only={playground.settings} /></div>
          <Charts bench={bench} names={playground.charts} />
          {playground.hasNotes === true && bench.first !== undefined && <Notes player={bench.first} />}
          {playground.hasSweep === true && <ResidueSweep bench={bench} open={openLab} />}
          <Summary bench={bench} />
        </div>
      </div>
      <p><a href={`#/lab?${bench.address.value}`}>Open this run in the lab</a> for all settings.</p>
    </>
  );
}

export function PlaygroundView({ playground }: { playground: Playground }) {
  useEffect(() => void askCatalogue(), []);
  return (
    <div class="stack">
      <ul class="walk-text">{playground.tries.map((each) => <li key={each}>{each}</li>)}</ul>
      {catalogue.value !== null ? <Parts playground={playground} things={catalogue.value} />
        : <p role="status">{catalogueProblem.value || "Loading the run …"}</p>}
    </div>
  );
}
