// Requests to the daemon. Bodies are JSON; every failure is a Problem.
import { parseExact } from "./json";
import type { Problem as Refusal } from "./openapi";
import { daemonUrl } from "./root";
import { forgetSession, session } from "./session";

/** Queries to all members take some seconds. */
const kRequestTimeoutMs = 20_000;

/** The body of a refusal (RFC 9457). That of a proxy may lack every field. */
type ProblemDocument = Partial<Refusal>;

/** The reason, and the cure if the daemon knows one. */
export function problemText({ title, detail, cure }: ProblemDocument): string {
  const reason = detail ?? title ?? "The daemon refused this without a reason.";
  return cure === undefined || cure === "" ? reason : `${reason} (${cure})`;
}

/** A refusal of the daemon. Status 0: the daemon did not answer. */
export class Problem extends Error {
  /** The part of the request that was refused; empty if the daemon names none. */
  readonly field: string;

  constructor(readonly status: number, document: ProblemDocument) {
    super(problemText(document));
    this.field = document.field ?? "";
  }
}

export function asMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export interface RequestOptions {
  /** An empty text is left out. Null sends the parameter without a value: `?version=`. */
  query?: Record<string, string | number | readonly string[] | null | undefined>;
  body?: unknown;
  signal?: AbortSignal;
  /** Sent in place of the token of the login; empty: none. */
  token?: string;
  /** For numbers that are only shown: an integer of 2^53 or more arrives as a string. */
  isExact?: boolean;
}

/**
 * A path below /v1/overlays; the parts are escaped: overlayPath("demo", "members", id). Throws a
 * Problem for "." and "..".
 */
export function overlayPath(...parts: string[]): string {
  // Browsers resolve these names before they send a request, even escaped ones, so that it would
  // reach another route.
  if (parts.includes(".") || parts.includes("..")) {
    throw new Problem(0, { detail: "A browser cannot send requests about the names . and ..", cure: "use the command line" });
  }
  return `/v1/overlays/${parts.map((part) => encodeURIComponent(part)).join("/")}`;
}

function targetOf(path: string, query: RequestOptions["query"]): string {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(query ?? {})) {
    if (value === null) search.append(key, "");
    for (const each of [value ?? ""].flat()) if (each !== "") search.append(key, String(each));
  }
  const text = search.toString();
  return text === "" ? path : `${path}?${text}`;
}

async function problemOf(response: Response): Promise<Problem> {
  try {
    return new Problem(response.status, (await response.json()) as ProblemDocument);
  } catch {
    // A proxy may answer in another format.
    return new Problem(response.status, { title: `${response.status} ${response.statusText}` });
  }
}

function unreachable(error: unknown, given: AbortSignal | undefined): unknown {
  if (given?.aborted === true) return error;
  const slow = error instanceof DOMException && error.name === "TimeoutError";
  return new Problem(0, {
    detail: slow ? "The daemon did not answer in time." : "The daemon cannot be reached.",
    cure: "is it running?",
  });
}

/**
 * Throws a Problem if the daemon refuses or does not answer. After status 401 the page shows the
 * login form.
 */
export async function request<T = unknown>(
  method: string, path: string, options: RequestOptions = {},
): Promise<T> {
  const headers: Record<string, string> = { Accept: "application/json" };
  const token = options.token ?? session.value?.token ?? "";
  if (token !== "") headers["Authorization"] = `Bearer ${token}`;
  const timeout = AbortSignal.timeout(kRequestTimeoutMs);
  const init: RequestInit = { method, headers, signal: timeout, cache: "no-store" };
  if (options.signal !== undefined) init.signal = anyOf(options.signal, timeout);
  if (options.body !== undefined) {
    headers["Content-Type"] = "application/json";
    init.body = JSON.stringify(options.body);
  }
  let response: Response;
  try {
    response = await fetch(daemonUrl(targetOf(path, options.query)), init);
  } catch (error) {
    throw unreachable(error, options.signal);
  }
  if (!response.ok) {
    const problem = await problemOf(response);
    // The refusal of another token says nothing about the present login.
    if (response.status === 401 && token === session.value?.token) forgetSession(problem.message);
    throw problem;
  }
  if (response.status === 204) return undefined as T;
  const text = await response.text();
  if (text === "") return undefined as T;
  return (options.isExact === true ? parseExact(text) : JSON.parse(text)) as T;
}

/** AbortSignal.any is missing in browsers of 2023. */
function anyOf(...signals: AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  for (const each of signals) {
    if (each.aborted) controller.abort(each.reason);
    else each.addEventListener("abort", () => controller.abort(each.reason), { once: true });
  }
  return controller.signal;
}

/**
 * Sends the token as a subprotocol, because addresses are logged. A browser may freeze a hidden tab,
 * so `grapevine.dashboard` tells the daemon not to warn of the events that this page loses.
 */
export function openSocket(path: string): WebSocket {
  return new WebSocket(daemonUrl(path).replace(/^http/, "ws"), [
    "grapevine.v1", "grapevine.dashboard", `grapevine.token.${session.value?.token ?? ""}`,
  ]);
}
