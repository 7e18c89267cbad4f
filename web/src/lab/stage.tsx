// The pictures of the runs, with the choice of their layout.

import { Choice } from "../common/form";
import type { Bench } from "./bench";
import { kLayouts, type LayoutName } from "./layout";
import { comparedSettings, differencesOf, settingOf } from "./link";
import { PictureView } from "./picture_view";
import { Bars, Legend } from "./summary";

export function Stage({ bench }: { bench: Bench }) {
  const players = bench.players.value;
  const isDrawn = bench.isDrawn;
  for (const player of players) void player.link.value;
  return (
    <section class="lab-stage card" aria-label="Members">
      <div class="lab-pictures">
        {players.map((player, index) => {
          const name = bench.runName(index) || "The run";
          return (
            <figure key={index} class="lab-picture">
              {players.length > 1 && <figcaption>{name}{index === 1 && `: ${differences(bench)}`}</figcaption>}
              {isDrawn ? (
                <>
                  <PictureView bench={bench} player={player} name={name} />
                  <Legend bench={bench} player={player} />
                </>
              ) : <Bars bench={bench} player={player} />}
            </figure>
          );
        })}
      </div>
      {isDrawn && (
        <Choice label="Layout" class="lab-layout quiet" value={bench.layout.value}
          onChoose={(name) => { bench.layout.value = name; }}
          options={Object.entries(kLayouts) as [LayoutName, string][]} />
      )}
      <p class="visually-hidden" role="status" aria-live="polite">{bench.said.value}</p>
    </section>
  );
}

function differences({ experiment: { value: experiment }, link: { value: link } }: Bench): string {
  const pairs = (experiment === undefined ? [] : differencesOf(experiment, link))
    .map((setting) => `${setting.title} ${settingOf(setting, comparedSettings(link))}`);
  return pairs.length === 0 ? "no difference" : pairs.join(", ");
}
