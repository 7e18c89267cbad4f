// A provider for OpenFeature's server SDK: see docs/guide/frameworks.md.
import { createHash } from "node:crypto";
import {
  ErrorCode,
  type JsonValue,
  OpenFeatureEventEmitter,
  type Provider,
  ProviderEvents,
  type ResolutionDetails,
} from "@openfeature/server-sdk";
import { Client } from "./client.js";
import { Refused, toError } from "./errors.js";
import type { FollowedKeys } from "./keys.js";
import { refuseNamespace } from "./namespace.js";
import type { Entry } from "./values.js";

const CHECK_MS = 500; // Followed keys do not signal that they have become stale.
const RETRY_MS = 5000;
const BOOLEANS = new Map([
  ...["true", "on", "yes", "1"].map((word) => [word, true] as const),
  ...["false", "off", "no", "0"].map((word) => [word, false] as const),
]);
// The log shows only a short word or number, because any other value may be a secret.
const HARMLESS = /^([A-Za-z]{0,8}|[0-9.,-]{1,3})$/;
// As many as a prefix can have keys. At the limit all are forgotten, and may be logged once more.
const LOGGED_MAX = 10_000;

type State = ProviderEvents.Ready | ProviderEvents.Stale | ProviderEvents.Error;
type Resolution<T> = Promise<ResolutionDetails<T>>;

/** Reads the flag NAME from a local copy of the key `prefix` + NAME. */
export class GrapevineProvider implements Provider {
  readonly metadata = { name: "Grapevine" };
  readonly runsOn = "server";
  readonly events = new OpenFeatureEventEmitter();
  readonly #logged = new Set<string>(); // The hashes of keys with their unreadable values.
  #keys?: FollowedKeys;
  #close?: () => Promise<void>;

  /** Without `client` it has one of its own, which `OpenFeature.close()` closes. */
  constructor(
    private readonly client?: Client,
    private readonly prefix = "flags/",
  ) {
    refuseNamespace(); // The SDK can swallow an error of `initialize`.
  }

  /** Never fails: a program must start without its flags if the daemon is away. */
  async initialize(): Promise<void> {
    const client = this.client ?? new Client();
    const stop = new AbortController();
    this.#close = async () => {
      stop.abort();
      await (this.client ? this.#keys : client)?.close();
    };
    const keys = await this.#follow(client, stop.signal);
    // The first call returns all keys, which is no change.
    if (keys?.entries.length) await keys.changes();
    void this.#watch(client, keys, stop.signal);
  }

  async onClose(): Promise<void> {
    await this.#close?.();
  }

  resolveBooleanEvaluation(flag: string, fallback: boolean): Resolution<boolean> {
    return this.#resolve(flag, fallback, "true or false", (text) =>
      BOOLEANS.get(text.trim().toLowerCase()),
    );
  }

  resolveStringEvaluation(flag: string, fallback: string): Resolution<string> {
    return this.#resolve(flag, fallback, "a text", (text) => text);
  }

  resolveNumberEvaluation(flag: string, fallback: number): Resolution<number> {
    return this.#resolve(flag, fallback, "a number", (text) => {
      const isNumber = /^\s*-?\d+(\.\d+)?(e[+-]?\d+)?\s*$/i.test(text) && isFinite(Number(text));
      return isNumber ? Number(text) : undefined;
    });
  }

  resolveObjectEvaluation<T extends JsonValue>(flag: string, fallback: T): Resolution<T> {
    return this.#resolve(flag, fallback, "a JSON object or array", (text) => {
      const value: unknown = JSON.parse(text);
      return value && typeof value === "object" ? (value as T) : undefined;
    });
  }

  #resolve<T>(
    flag: string,
    fallback: T,
    kind: string,
    parse: (text: string) => T | undefined,
  ): Resolution<T> {
    const key = this.prefix + flag;
    const fail = (errorCode: ErrorCode, errorMessage: string) =>
      Promise.resolve({ value: fallback, reason: "ERROR", errorCode, errorMessage });
    if (!this.#keys?.hasCopy) return fail(ErrorCode.PROVIDER_NOT_READY, NO_COPY);
    const entry = this.#keys.get(key);
    if (!entry) return fail(ErrorCode.FLAG_NOT_FOUND, `there is no key '${key}'`);
    const text = textOf(entry);
    let value: T | undefined;
    try {
      value = parse(text);
    } catch (error) {
      this.#logUnreadable(key, text, kind);
      return fail(ErrorCode.PARSE_ERROR, `'${key}' is not JSON: ${toError(error).message}`);
    }
    if (value === undefined) {
      this.#logUnreadable(key, text, kind);
      return fail(ErrorCode.TYPE_MISMATCH, `'${key}' is not ${kind}`);
    }
    return Promise.resolve({ value, reason: this.#keys.isStale ? "STALE" : "STATIC" });
  }

  /** The SDK returns the default silently, so nobody else reports such a value. */
  #logUnreadable(key: string, text: string, kind: string): void {
    const pair = createHash("sha256").update(`${key}\0${text}`).digest("base64");
    if (this.#logged.has(pair)) return;
    if (this.#logged.size >= LOGGED_MAX) this.#logged.clear();
    this.#logged.add(pair);
    const shown = HARMLESS.test(text.trim()) ? ` '${text.trim()}'` : "";
    console.warn(
      `grapevine: the value${shown} of '${key}' is not ${kind}, so the program uses its default; ` +
        "correct it with 'grapevine state put', or read it as another type",
    );
  }

  /** After a refusal, the earlier copy stays in use. */
  async #follow(client: Client, signal: AbortSignal): Promise<FollowedKeys | undefined> {
    try {
      const options = { saved: true, toleratesOversize: true, signal };
      return (this.#keys = await client.follow(this.prefix, options));
    } catch (error) {
      if (!signal.aborted) console.warn(`grapevine: no flags: ${toError(error).message}`);
      return undefined;
    }
  }

  async #watch(client: Client, keys: FollowedKeys | undefined, stop: AbortSignal): Promise<void> {
    let reported: State = ProviderEvents.Ready; // The SDK reports that after `initialize`.
    let retryAt = performance.now() + RETRY_MS;
    while (!stop.aborted) {
      const signal = AbortSignal.timeout(CHECK_MS);
      const changes = await keys?.changes({ signal }).catch((error: unknown) => {
        if (error instanceof Refused) keys = undefined;
      });
      if (!changes?.length && !signal.aborted)
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
      if (!keys && performance.now() > retryAt) {
        keys = await this.#follow(client, stop);
        retryAt = performance.now() + RETRY_MS;
      }
      if (stop.aborted) return;
      const state = this.#state;
      const details = state === ProviderEvents.Error ? { message: NO_COPY } : {};
      if (state !== reported) this.events.emit((reported = state), details);
      const flagsChanged = changes?.map(({ key }) => key.slice(this.prefix.length));
      if (flagsChanged?.length)
        this.events.emit(ProviderEvents.ConfigurationChanged, { flagsChanged });
    }
  }

  get #state(): State {
    if (!this.#keys?.hasCopy) return ProviderEvents.Error;
    return this.#keys.isStale ? ProviderEvents.Stale : ProviderEvents.Ready;
  }
}

const NO_COPY = "the daemon has not sent the flags, and there is no saved copy";

/** A counter reads as its number, and a set as a JSON array. */
function textOf({ type, text, count, elements }: Entry): string {
  if (type === "value") return (text ?? "").replace(/^\uFEFF/, "");
  return JSON.stringify(type === "set" ? elements : count);
}
