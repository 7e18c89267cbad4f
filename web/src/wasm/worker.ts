// The thread of one run: gives the machine its inputs and the time.
import { startMachine, type Machine } from "./machine";
import type { FromWorker, Modules, ToWorker } from "./messages";

/** How long a request may wait while the run is busy. */
const kSliceMs = 10;

let machine: Machine | null = null;
let timer: ReturnType<typeof setTimeout> | undefined;
/** For a turn without delay: browsers let repeated timers wait at least 4 ms. */
const soon = new MessageChannel();
let isTurnPosted = false;

function post(message: FromWorker): void {
  postMessage(message);
}

function fail(error: unknown): void {
  machine = null;
  post({ type: "failed", cause: error instanceof Error ? error.message : String(error) });
}

/** Gives one input, and plans the next turn. */
function drive(input: (machine: Machine) => void): void {
  if (machine === null) return;
  try {
    input(machine);
  } catch (error) {
    return fail(error);
  }
  clearTimeout(timer);
  const waitMs = machine.deadline() - performance.now();
  if (waitMs === Infinity || isTurnPosted) return;
  if (waitMs > 0) {
    timer = setTimeout(() => drive(turn), Math.ceil(waitMs));
  } else {
    isTurnPosted = true;
    soon.port2.postMessage(null);
  }
}

function turn({ deadline, advance }: Machine): void {
  const began = performance.now();
  for (let now = began; deadline() <= now && now - began < kSliceMs; now = performance.now()) advance(now);
}

async function load(modules: Modules): Promise<void> {
  machine = await startMachine(modules, (text) => post({ type: "message", text }));
  post({ type: "loaded" });
}

soon.port1.onmessage = () => {
  isTurnPosted = false;
  drive(turn);
};

onmessage = ({ data }: MessageEvent<ToWorker>) => {
  switch (data.type) {
    case "load": return void load(data.modules).catch(fail);
    case "catalogue": return drive(({ catalogue }) => catalogue());
    case "request": return drive(({ obey }) => obey(performance.now(), data.text));
    case "ready": return machine?.ready();
  }
};
