// The lab: runs the simulator with the real protocols and shows what happens.
import { useEffect, useMemo } from "preact/hooks";

import { Fold } from "../common/fold";
import { ActPanel } from "./act_panel";
import { Bench } from "./bench";
import { askCatalogue, catalogue, catalogueProblem, openLab } from "./catalogue";
import { chartNamesOf } from "./charts";
import { Charts } from "./charts_view";
import { Exports } from "./exports_view";
import "./lab.css";
import type { Catalogue } from "./protocol";
import { ExperimentChoice, SettingsForm } from "./settings_form";
import { Stage } from "./stage";
import { Notes, Summary } from "./summary";
import { ResidueSweep } from "./sweep_view";
import { Transport } from "./transport";

/** Keeps the run in the address, for reload and bookmarks. */
function followAddress(link: string): void {
  history.replaceState(null, "", `${location.pathname}${location.search}#/lab?${link}`);
}

function Page({ link, things }: { link: string; things: Catalogue }) {
  const bench = useMemo(() => new Bench(things, openLab), [things]);
  useEffect(() => {
    bench.onAddress = followAddress;
    return () => bench.dispose();
  }, [bench]);
  useEffect(() => {
    bench.openLink(link);
    // The link of a certain run waits at its start, so that a class can predict or interfere first.
    if (link === "") bench.playUnasked();
  }, [bench, link]);
  const hasResidue = bench.experiment.value?.settings.some((each) => each.name === "k") ?? false;
  const charts = chartNamesOf(bench.experimentName);
  return (
    <div class="lab-page">
      <section class="lab-left stack">
        <ExperimentChoice bench={bench} />
        <Fold class="card lab-fold" title="Settings"><SettingsForm bench={bench} only={null} /></Fold>
        <Fold class="card lab-fold" title="Interfere"><ActPanel bench={bench} /></Fold>
        <Fold class="card lab-fold" title="Share and save"><Exports bench={bench} /></Fold>
      </section>
      <section class="lab-middle stack">
        <Transport bench={bench} />
        <Stage bench={bench} />
      </section>
      <section class="lab-right stack" aria-label="Charts">
        <Charts bench={bench} names={charts.slice(0, 1)} />
        <Summary bench={bench} />
        <Charts bench={bench} names={charts.slice(1)} />
        {bench.first !== undefined && <Notes player={bench.first} />}
        {hasResidue && <ResidueSweep bench={bench} open={openLab} />}
      </section>
    </div>
  );
}

/** `link` is the part of the address after `?`. */
export default function Lab({ link }: { link: string }) {
  useEffect(() => void askCatalogue(), []);
  return (
    <main id="content" tabIndex={-1}>
      <h1 class="visually-hidden">Lab</h1>
      {catalogue.value !== null && <Page link={link} things={catalogue.value} />}
      {catalogue.value === null && catalogueProblem.value === "" && <p role="status">Loading …</p>}
      <p class="problem" role="alert">{catalogueProblem.value}</p>
    </main>
  );
}
