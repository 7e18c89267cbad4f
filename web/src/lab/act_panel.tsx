// Actions on the members: the tool for clicks in the picture, and the same actions as buttons.

import { useState } from "preact/hooks";

import { counted } from "../common/words";
import { actionsOfLink, actionWords } from "./actions";
import { kClogMs, type Bench, type Tool } from "./bench";
import { memberWords } from "./keys";
import { runLink } from "./link";

const kTools: Record<Tool, readonly [title: string, hint: string]> = {
  select: ["Look", "Click a member to see its state."],
  rumor: ["Start a rumor", "Click a member: it starts a rumor."],
  kill: ["Kill", "Click a member: it stops without telling the others."],
  restart: ["Restart", "Click a member: it starts again with an empty memory."],
  partition: ["Cut", "Draw a line: the members on its smaller side are cut off from the others."],
  clog: ["Clog", `Drag from one member to another: messages in this direction wait for ${kClogMs / 1000} s.`],
};

/** A round number. */
const kAddedByDefault = 10;

function Tools({ bench }: { bench: Bench }) {
  return (
    <fieldset class="lab-tools">
      <legend>What a click does</legend>
      {(Object.keys(kTools) as Tool[]).filter((tool) => tool === "select" || bench.allows(tool)).map((tool) => (
        <label key={tool} class="lab-tool">
          <input type="radio" name="lab-tool" checked={bench.tool.value === tool}
            onChange={() => { bench.tool.value = tool; }} />
          {kTools[tool][0]}
        </label>
      ))}
      <p class="quiet">{kTools[bench.tool.value][1]}</p>
    </fieldset>
  );
}

function NumberBox({ label, value, onInput }: {
  label: string; value: number; onInput: (value: number) => void;
}) {
  return (
    <label class="lab-number">
      {label}
      <input type="number" min={0} step={1} value={value}
        onInput={(event) => {
          const number = Number(event.currentTarget.value);
          if (Number.isInteger(number) && number >= 0) onInput(number);
        }} />
    </label>
  );
}

function OneMember({ bench }: { bench: Bench }) {
  const player = bench.first;
  const member = Math.max(0, bench.selected.value);
  if (player === undefined) return null;
  void player.drawn.value;
  return (
    <div class="row">
      <NumberBox label="Member" value={member} onInput={(value) => { bench.selected.value = value; }} />
      {(["rumor", "kill", "restart"] as const).filter((name) => bench.allows(name)).map((name) => (
        <button key={name} type="button" onClick={() => bench.controls.act({ do: name, member })}>{kTools[name][0]}</button>
      ))}
      <span class="quiet">{memberWords(bench, player, member)}</span>
    </div>
  );
}

function CutOff({ bench }: { bench: Bench }) {
  const count = bench.first?.store.memberCount ?? 0;
  const [from, setFrom] = useState(0);
  const [to, setTo] = useState<number | null>(null);
  void bench.first?.drawn.value;
  // Half of the members by default.
  const last = Math.min(to ?? Math.floor(count / 2) - 1, count - 1);
  const members = Array.from({ length: Math.max(0, last - from + 1) }, (_, index) => from + index);
  return (
    <div class="row">
      <NumberBox label="Members" value={from} onInput={setFrom} />
      <NumberBox label="to" value={last} onInput={setTo} />
      <button type="button" disabled={members.length === 0}
        onClick={() => bench.controls.act({ do: "partition", members })}>Cut off</button>
    </div>
  );
}

function SeveralMembers({ bench }: { bench: Bench }) {
  const [from, setFrom] = useState(0);
  const [to, setTo] = useState(1);
  const [count, setCount] = useState(kAddedByDefault);
  return (
    <>
      {bench.allows("partition") && <CutOff bench={bench} />}
      <div class="row">
        {bench.allows("heal") && <button type="button" onClick={() => bench.controls.act({ do: "heal" })}>Heal all</button>}
        {bench.allows("add") && (
          <>
            <NumberBox label="Add" value={count} onInput={setCount} />
            <button type="button" onClick={() => bench.controls.act({ do: "add", count })}>Add members</button>
          </>
        )}
      </div>
      {bench.allows("clog") && (
        <div class="row">
          <NumberBox label="Link from" value={from} onInput={setFrom} />
          <NumberBox label="to" value={to} onInput={setTo} />
          <button type="button" onClick={() => bench.controls.act({ do: "clog", from, to, for_ms: kClogMs })}>{kTools.clog[0]}</button>
        </div>
      )}
    </>
  );
}

/** The actions so far. They are part of the link. */
function Done({ bench }: { bench: Bench }) {
  const actions = actionsOfLink(runLink(bench.link.value.settings));
  if (actions.length === 0) return null;
  return (
    <details class="lab-done">
      <summary>{counted(actions.length, "action")} in this run</summary>
      <ol>
        {actions.slice(-50).map((action, index) => (
          <li key={index}>{(action.at_ms / 1000).toFixed(2)} s: {actionWords(action)}</li>
        ))}
      </ol>
      <button type="button" onClick={() => bench.forgetActions()}>Start again without actions</button>
    </details>
  );
}

export function ActPanel({ bench }: { bench: Bench }) {
  return (
    <section class="card stack" aria-label="Actions on members">
      {bench.isDrawn && <Tools bench={bench} />}
      <OneMember bench={bench} />
      <SeveralMembers bench={bench} />
      <Done bench={bench} />
    </section>
  );
}
