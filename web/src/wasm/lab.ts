// The lab in this browser: each run has a worker with an instance of lab.wasm, behind the interface
// of the daemon's WebSocket.
import labUrl from "lab.wasm?url";
import sodiumUrl from "sodium.wasm?url";

import { asMessage } from "../daemon/client";
import type { LabSource } from "../lab/catalogue";
import type { LabSocket } from "../lab/player";
import type { Catalogue } from "../lab/protocol";
import type { FromWorker, Modules, ToWorker } from "./messages";

const kLoadCure = "check the connection, and load this page again";
const kRunCure = "start it again, with fewer members if memory was short";

let compiled: Promise<Modules> | null = null;

async function compile(url: string): Promise<WebAssembly.Module> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${response.url} answered ${response.status}`);
  // Not compileStreaming: that needs a media type which some file servers do not know.
  return WebAssembly.compile(await response.arrayBuffer());
}

/** Compiles once per page; after a failure, the next run tries again. */
function loadModules(): Promise<Modules> {
  return compiled ??= Promise.all([compile(labUrl), compile(sodiumUrl)])
    .then(([lab, sodium]) => ({ lab, sodium }), (error: unknown) => {
      compiled = null;
      throw error;
    });
}

class WorkerSocket implements LabSocket {
  onopen: (() => unknown) | null = null;
  onmessage: ((event: { data: string }) => unknown) | null = null;
  onclose: ((event: { reason: string }) => unknown) | null = null;
  /** Why the worker has ended, if it failed. */
  problem = "";

  private readonly worker_ = new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });
  private state_: "loading" | "open" | "closed" = "loading";

  constructor() {
    this.worker_.onmessage = ({ data }: MessageEvent<FromWorker>) => this.take(data);
    // A script that cannot be fetched gives an event without a message.
    this.worker_.onerror = (event) => this.fail(event.message || "its script is not available");
    loadModules().then((modules) => this.post({ type: "load", modules }))
      .catch((error: unknown) => this.fail(asMessage(error)));
  }

  send(text: string): void {
    this.post({ type: "request", text });
  }

  close(): void {
    this.state_ = "closed";
    this.worker_.terminate();
  }

  post(message: ToWorker): void {
    this.worker_.postMessage(message);
  }

  private take(message: FromWorker): void {
    if (this.state_ === "closed") return;
    switch (message.type) {
      case "loaded":
        this.state_ = "open";
        this.onopen?.();
        return;
      case "message":
        this.onmessage?.({ data: message.text });
        return this.post({ type: "ready" });
      case "failed":
        return this.fail(message.cause);
    }
  }

  /** Reports the failure like a refusal of the daemon, and closes. */
  private fail(cause: string): void {
    if (this.state_ === "closed") return;
    const problem = this.state_ === "loading"
      ? { detail: `The simulator could not be loaded: ${cause}`, cure: kLoadCure }
      : { detail: `The run has stopped: ${cause}`, cure: kRunCure };
    this.problem = `${problem.detail}; ${problem.cure}`;
    this.close();
    this.onmessage?.({ data: JSON.stringify({ type: "error", problem }) });
    this.onclose?.({ reason: "" });
  }
}

function readCatalogue(): Promise<Catalogue> {
  return new Promise((resolve, reject) => {
    const socket = new WorkerSocket();
    socket.onopen = () => socket.post({ type: "catalogue" });
    socket.onmessage = ({ data }) => {
      socket.close();
      if (socket.problem === "") resolve(JSON.parse(data) as Catalogue);
      else reject(new Error(socket.problem));
    };
  });
}

export const browserLab: LabSource = { needsLogin: false, readCatalogue, open: () => new WorkerSocket() };
