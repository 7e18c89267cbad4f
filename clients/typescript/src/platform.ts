// What differs between Node and browsers: finding the daemon, sending a request, saving lists.
import { Unavailable } from "./errors.js";
import type { LazyAbortController } from "./waiting.js";

/** `owner` is the user of the daemon, if the token is from its state folder. */
export type Endpoint = { url: string; token?: string; owner?: number; overlay?: string };
export type Outgoing = {
  method: string;
  headers: Record<string, string>;
  body?: string | Uint8Array;
  /** A stream has an AbortController. */
  abort: LazyAbortController | AbortController;
};
export type Written = "nothing" | "some" | "all";
export type HeaderName = "content-type" | "retry-after";
export type PieceHandler = (piece: Uint8Array) => Promise<void> | void;

export type Deletion = { to: Endpoint; path: string; headers: Record<string, string> };

export interface Incoming {
  status: number;
  header(name: HeaderName): string;
  /** Passes on each piece of the body, and waits for the promise that `onPiece` may return. */
  read(onPiece: PieceHandler): Promise<void>;
}

/** Keeps the lists of one configuration for other clients. All functions can throw. */
export interface ListStore {
  /** Undefined if it is missing or too old. */
  read(key: string): string | undefined;
  write(key: string, content: string): void;
  /** Sets its age to zero, or writes it if it is gone. */
  renew(key: string, content: string): void;
  delete(key: string): void;
  has(key: string): boolean;
  /** Says that a process has followed the list until the daemon went. */
  markFollowed(key: string): void;
  isFollowed(key: string): boolean;
  /** Says that a process has begun the full wait for a restart. It renews no mark. */
  markWaited(key: string): void;
  /** The age of that mark, or 0 without one. */
  waitedMs(key: string): number;
  unmarkWaited(key: string): void;
  /** The store for followed keys, whose files do not expire. */
  readonly copies: CopyStore;
}

export type CopyStore = Pick<ListStore, "read" | "write" | "delete">;

export interface Platform {
  /** It depends on the token, so `find` sets it, even if that finds no daemon. */
  listStore?: ListStore;
  find(token: string | undefined): Promise<Endpoint>;
  send(to: Endpoint, path: string, request: Outgoing): Promise<Incoming>;
  /** A browser has none, because it delays the timers of a hidden page. */
  nextTurn?(): Promise<void>;
  closeIdle(): void;
  /** Sends these if the process exits without a failure. Returns a function that undoes it. */
  deleteAtCleanExit?(source: () => Deletion[]): () => void;
}

/** The error of a request without a response, which says whether the daemon may have got it. */
export function unanswered(
  url: string,
  cause: Error,
  written: Written,
  signal: AbortSignal,
): Error {
  // With TLS or after an abort, the error can precede the callback of a complete write.
  const isInDoubt = written === "some" && (url.startsWith("https:") || signal.aborted);
  const message = `no answer from the daemon at ${url}: ${cause.message}`;
  return new Unavailable(message, written === "all" || isInDoubt);
}

export function checkUrl(url: string | undefined): void {
  if (!url || /^(https?:\/\/|unix:)./.test(url)) return;
  throw new TypeError(`'${url}' is no URL of a daemon; write http://HOST:PORT or unix:PATH`);
}
