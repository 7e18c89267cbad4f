// Finds out whether a host answers. A dispatcher hides its sockets, so this opens its own.
import { connect } from "node:net";

export const CONNECT_MS = 2000; // TCP repeats a lost first packet after one second.
const PROBE_MS = 1250; // Callers wait for the verdict.
const INTERVAL_MS = 500;
const FAILURES_MAX = 2;
const UNREACHABLE = new Set(["EHOSTUNREACH", "ENETUNREACH", "ETIMEDOUT"]);

export type Target = { host: string; port: number };
type Result = "connected" | "refused" | "unreachable";

/** It sends nothing, and does not keep Node running. */
export function tryToConnect(target: Target, timeoutMs: number): Promise<Result> {
  return new Promise((resolve) => {
    const end = (result: Result) => {
      socket.destroy();
      resolve(result);
    };
    const socket = connect({ ...target, timeout: timeoutMs }).unref();
    socket.on("connect", () => end("connected"));
    // After a blocked event loop, timers run before the news of a connection.
    socket.on("timeout", () => setImmediate(end, "unreachable"));
    socket.on("error", ({ code = "" }: NodeJS.ErrnoException) =>
      end(UNREACHABLE.has(code) ? "unreachable" : "refused"),
    );
  });
}

/** By their targets, so that all attempts at one instance share their connections. */
const probes = new Map<string, Probe>();

class Probe {
  readonly listeners = new Set<() => void>();
  readonly timer = setInterval(() => void this.#connect(), INTERVAL_MS).unref();
  #failures = 0;

  constructor(private readonly target: Target) {
    void this.#connect();
  }

  async #connect(): Promise<void> {
    const result = await tryToConnect(this.target, PROBE_MS);
    this.#failures = result === "unreachable" ? this.#failures + 1 : 0;
    if (this.#failures >= FAILURES_MAX) for (const onLost of [...this.listeners]) onLost();
  }
}

/** Calls `onLost` when the host is lost. Returns a function that undoes it; call that once. */
export function watchHost(target: Target, onLost: () => void): () => void {
  const key = `${target.host} ${target.port}`;
  const probe = probes.get(key) ?? new Probe(target);
  probes.set(key, probe);
  probe.listeners.add(onLost);
  return () => {
    probe.listeners.delete(onLost);
    if (probe.listeners.size) return;
    clearInterval(probe.timer);
    probes.delete(key);
  };
}
