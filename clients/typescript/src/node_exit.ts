// Deregisters instances when Node exits with code 0. Browsers never load this file.
import type { RequestOptions } from "node:https";
import { Worker } from "node:worker_threads";

// It is shorter than the timeout of requests, because nothing can interrupt this wait.
const EXIT_WAIT_MS_MAX = 5000;
// The event loop has ended when "exit" is emitted, so a worker sends the requests while the main
// thread blocks. It is a text, because a bundler would not copy a file.
const SENDER = `
const { requests, state } = require("node:worker_threads").workerData;
const send = (options) => new Promise((resolve) => {
  const request = require("node:" + options.protocol.slice(0, -1)).request(options);
  request.on("response", ({ statusCode }) => resolve(statusCode < 300));
  request.on("error", () => resolve(false)).end();
});
Promise.all(requests.map(send)).then((results) => {
  Atomics.store(state, 0, results.every(Boolean) ? 1 : 2);
  Atomics.notify(state, 0);
});`;

const sources = new Set<() => RequestOptions[]>();

function onExit(code: number): void {
  // Handlers of signals often exit with the code that a shell reports for SIGINT or SIGTERM.
  if (![0, 130, 143].includes(Number(code))) return;
  const requests = [...sources].flatMap((source) => {
    try {
      return source();
    } catch (error) {
      console.warn(`grapevine: cannot deregister at the exit: ${String(error)}`);
      return [];
    }
  });
  if (!requests.length) return;
  const state = new Int32Array(new SharedArrayBuffer(4));
  let reason = "the daemon has not confirmed it";
  try {
    new Worker(SENDER, { eval: true, execArgv: [], workerData: { requests, state } });
    Atomics.wait(state, 0, 0, EXIT_WAIT_MS_MAX);
  } catch (error) {
    reason = String(error); // Throwing would change the exit code.
  }
  if (state[0] !== 1) console.warn(`grapevine: cannot deregister at the exit: ${reason}`);
}

/** Returns a function that undoes it. */
export function sendAtCleanExit(source: () => RequestOptions[]): () => void {
  if (!sources.size) process.on("exit", onExit);
  sources.add(source);
  return () => {
    sources.delete(source);
    if (!sources.size) process.off("exit", onExit);
  };
}
