// The buttons that copy the link of a run and save the run as files.

import { useState } from "preact/hooks";

import { plotNode, svgText } from "../charts/plot";
import { useAction } from "../common/requests";
import type { Bench } from "./bench";
import { chartModel, chartNamesOf } from "./charts";
import { animationGif, download, fileName, kAnimationPixels, pointsCsv, runJson } from "./exports";
import { pagePalette } from "./palette";
import { pictureSvg } from "./picture";
import type { LabPlayer } from "./player";
import { SceneMaker } from "./scene";

/** Pixels of an exported picture. */
const kSvgPixels = 800;

function CopyLink({ bench }: { bench: Bench }) {
  const [said, setSaid] = useState("");
  const copy = async (): Promise<void> => {
    const address = `${location.origin}${location.pathname}#/lab?${bench.address.value}`;
    try {
      await navigator.clipboard.writeText(address);
      setSaid("Copied.");
    } catch {
      // Browsers allow the clipboard only on https and localhost. The reader can copy the text.
      setSaid(address);
    }
  };
  return (
    <>
      <button type="button" onClick={() => void copy()} disabled={bench.address.value === ""}>
        Copy the link of this run
      </button>
      <span class="lab-link quiet" role="status">{said}</span>
    </>
  );
}

function fileNameOf(bench: Bench, player: LabPlayer, ending: string): string {
  return fileName(player, bench.runName(bench.players.value.indexOf(player)), ending);
}

function saveCharts(bench: Bench, player: LabPlayer): void {
  const { experimentName, players } = bench;
  for (const name of chartNamesOf(experimentName)) {
    const node = plotNode(chartModel(name, players.value, experimentName), pagePalette());
    download(fileNameOf(bench, player, `${name}.svg`), "image/svg+xml", svgText(node));
  }
}

async function saveAnimation(bench: Bench, player: LabPlayer): Promise<void> {
  const canvas = document.createElement("canvas");
  canvas.width = kAnimationPixels;
  canvas.height = kAnimationPixels;
  const context = canvas.getContext("2d", { willReadFrequently: true });
  if (context === null) throw new Error("This browser cannot draw the animation.");
  bench.controls.pause();
  const maker = new SceneMaker(player);
  const file = await animationGif(player, () => maker.scene(bench.layout.value), context);
  download(fileNameOf(bench, player, "gif"), "image/gif", file);
}

function ExportButtons({ bench, player }: { bench: Bench; player: LabPlayer }) {
  const { isRunning, problem, run } = useAction();
  void player.drawn.value;
  const hasFrames = player.store.frameCount > 0;
  const button = (title: string, onClick: () => void, isPossible = true) => (
    <button type="button" disabled={!hasFrames || !isPossible} onClick={onClick}>{title}</button>
  );
  return (
    <>
      {button("JSON", () => download(fileNameOf(bench, player, "json"), "application/json", runJson(player)))}
      {button("CSV", () => download(fileNameOf(bench, player, "csv"), "text/csv", pointsCsv(player.store.samples)))}
      {button("Picture (SVG)", () => download(fileNameOf(bench, player, "svg"), "image/svg+xml",
        pictureSvg(new SceneMaker(player).scene(bench.layout.value), kSvgPixels, player.link.value)), bench.isDrawn)}
      {button("Charts (SVG)", () => saveCharts(bench, player))}
      {button(isRunning ? "Drawing …" : "Animation (GIF)", () => void run(() => saveAnimation(bench, player)),
        bench.isDrawn && !isRunning)}
      <span class="problem" role="alert">{problem}</span>
    </>
  );
}

export function Exports({ bench }: { bench: Bench }) {
  return (
    <section class="card stack" aria-label="Save this run">
      <div class="row"><CopyLink bench={bench} /></div>
      {bench.players.value.map((player, index) => (
        <div key={index} class="row" role="group" aria-label="Save as a file">
          <span class="quiet">{bench.runName(index) || "Save"}:</span>
          <ExportButtons bench={bench} player={player} />
        </div>
      ))}
    </section>
  );
}
