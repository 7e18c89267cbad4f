// What the page and a worker send to each other. Texts are the JSON of the daemon's lab.

export type Modules = Record<"lab" | "sodium", WebAssembly.Module>;

/** `load` comes first, and the others after `loaded`. */
export type ToWorker =
  | { type: "load"; modules: Modules }
  | { type: "catalogue" }
  | { type: "request"; text: string }
  /** The page has taken a message, and has time for a frame. */
  | { type: "ready" };

export type FromWorker =
  | { type: "loaded" }
  | { type: "message"; text: string }
  | { type: "failed"; cause: string };
