import type { Abortable } from "./values.js";

declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

// Node before 18.18 and some browsers lack the symbol, and compiled `await using` needs it.
(Symbol as { asyncDispose?: symbol }).asyncDispose ??= Symbol.for("Symbol.asyncDispose");

/** `await using` closes it at the end of the block. */
export abstract class Closable {
  abstract close(): Promise<void>;

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** `close` is often a listener of events, whose argument can have another kind of `signal`. */
export function signalOfClose(options?: Abortable): AbortSignal | undefined {
  return options?.signal instanceof AbortSignal ? options.signal : undefined;
}
