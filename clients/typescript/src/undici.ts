// The interface between Node's fetch and its connections, which the package undici documents.
// Up to undici 7, fetch has the older of two forms of callbacks. This file hides the difference.

export interface DispatchOptions {
  origin: string;
  method: string;
  headers: Record<string, string>;
  body?: AsyncIterable<Uint8Array> | Uint8Array | null;
}

export interface Dispatcher {
  dispatch(options: DispatchOptions, handler: DispatchHandler): boolean;
}

export type Abort = (reason: Error) => void;
type Controller = { abort: Abort };

export interface DispatchHandler {
  onConnect?(abort: Abort): void;
  onHeaders?(status: number, ...rest: unknown[]): unknown;
  onData?(chunk: Uint8Array): unknown;
  onComplete?(trailers: unknown): void;
  onError?(error: Error): void;

  onRequestStart?(controller: Controller): void;
  onResponseStart?(controller: Controller, status: number, ...rest: unknown[]): void;
  onResponseData?(controller: Controller, chunk: Uint8Array): void;
  onResponseEnd?(controller: Controller, trailers: unknown): void;
  onResponseError?(controller: Controller | undefined, error: Error): void;
}

/** Follows one attempt. */
export interface Observer {
  /** The request will be written next, unless this function aborts it. */
  connected(abort: Abort): void;
  /** Returns whether fetch gets this answer. */
  answered(status: number): boolean;
  failed(error: Error): void;
}

const OLDER_KEY = Symbol.for("undici.globalDispatcher.1");
const NEWER_KEY = Symbol.for("undici.globalDispatcher.2");

/** What `setGlobalDispatcher` has set. Fetch has made the default before it calls a dispatcher. */
export function globalDispatcher(handler: DispatchHandler): Dispatcher {
  return Reflect.get(globalThis, handler.onConnect ? OLDER_KEY : NEWER_KEY) as Dispatcher;
}

/** Makes fetch call `abort` when its signal aborts, or when the answer is cancelled. */
export function onCancel(handler: DispatchHandler, abort: Abort): void {
  if (handler.onConnect) handler.onConnect(abort);
  else handler.onRequestStart?.({ abort });
}

export function reject(handler: DispatchHandler, error: Error): void {
  if (handler.onConnect) handler.onError?.(error);
  else handler.onResponseError?.(undefined, error);
}

/** A handler for one attempt, which streams an accepted answer to the handler of fetch. */
export function observe(handler: DispatchHandler, observer: Observer): DispatchHandler {
  let target: DispatchHandler | undefined;
  const accept = (status: number) => {
    if (status >= 200 && observer.answered(status)) target = handler;
    return target;
  };
  if (handler.onConnect) {
    return {
      onConnect: (abort) => observer.connected(abort),
      onHeaders: (status, ...rest) => accept(status)?.onHeaders?.(status, ...rest),
      onData: (chunk) => target?.onData?.(chunk),
      onComplete: (trailers) => target?.onComplete?.(trailers),
      onError: (error) => observer.failed(error),
    };
  }
  return {
    onRequestStart: (controller) => observer.connected((reason) => controller.abort(reason)),
    onResponseStart: (controller, status, ...rest) =>
      accept(status)?.onResponseStart?.(controller, status, ...rest),
    onResponseData: (controller, chunk) => target?.onResponseData?.(controller, chunk),
    onResponseEnd: (controller, trailers) => target?.onResponseEnd?.(controller, trailers),
    onResponseError: (_controller, error) => observer.failed(error),
  };
}
