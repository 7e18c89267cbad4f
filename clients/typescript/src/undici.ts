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
type Controller = { abort: Abort; rawHeaders?: AnswerHeaders | null };
/** Names and values in turn, or the values by their names in lower case. */
type AnswerHeaders = (Buffer | string)[] | Record<string, string | string[]>;

export interface DispatchHandler {
  onConnect?(abort: Abort): void;
  onHeaders?(status: number, headers: AnswerHeaders, ...rest: unknown[]): unknown;
  onData?(chunk: Uint8Array): unknown;
  onComplete?(trailers: unknown): void;
  onError?(error: Error): void;

  onRequestStart?(controller: Controller): void;
  onResponseStart?(
    controller: Controller,
    status: number,
    headers: AnswerHeaders,
    ...rest: unknown[]
  ): void;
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
  /** Returns what fetch gets for this value of the header Location. */
  relocate(location: string): string;
  /** Fetch gets the end of its answer next. */
  completed(): void;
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
  const accept = (status: number, headers: AnswerHeaders, raw?: AnswerHeaders | null) => {
    if (status < 200 || !observer.answered(status)) return target;
    relocate(headers, observer);
    if (raw) relocate(raw, observer);
    target = handler;
    return target;
  };
  const complete = () => {
    if (target) observer.completed();
    return target;
  };
  if (handler.onConnect) {
    return {
      onConnect: (abort) => observer.connected(abort),
      onHeaders: (status, headers, ...rest) =>
        accept(status, headers)?.onHeaders?.(status, headers, ...rest),
      onData: (chunk) => target?.onData?.(chunk),
      onComplete: (trailers) => complete()?.onComplete?.(trailers),
      onError: (error) => observer.failed(error),
    };
  }
  return {
    onRequestStart: (controller) => observer.connected((reason) => controller.abort(reason)),
    onResponseStart: (controller, status, headers, ...rest) =>
      accept(status, headers, controller.rawHeaders)?.onResponseStart?.(
        controller,
        status,
        headers,
        ...rest,
      ),
    onResponseData: (controller, chunk) => target?.onResponseData?.(controller, chunk),
    onResponseEnd: (controller, trailers) => complete()?.onResponseEnd?.(controller, trailers),
    onResponseError: (_controller, error) => observer.failed(error),
  };
}

function relocate(headers: AnswerHeaders, observer: Observer): void {
  if (!Array.isArray(headers)) {
    if (typeof headers.location === "string")
      headers.location = observer.relocate(headers.location);
    return;
  }
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at]!;
    if (name.length !== "location".length || name.toString().toLowerCase() !== "location") continue;
    const location = observer.relocate(headers[at + 1]!.toString("latin1"));
    headers[at + 1] = Buffer.from(location, "latin1");
  }
}
