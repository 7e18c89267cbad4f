/** The daemon has refused a request, which has changed nothing. */
export class Refused extends Error {
  override name = "Refused";
  constructor(
    readonly status: number,
    readonly detail: string,
    readonly cure = "",
    readonly field = "",
    readonly retryAfterMs = 0,
  ) {
    super(cure ? `${detail}; ${cure}` : detail);
  }
}

/** No daemon has answered. If `wasSent`, the request may have had its effect. */
export class Unavailable extends Error {
  override name = "Unavailable";
  constructor(
    message: string,
    readonly wasSent = false,
  ) {
    super(message);
  }
}

/** A response of 504 or an unreadable one, which is final. Applications see `Unavailable`. */
export class UnknownOutcome extends Unavailable {
  constructor(message: string) {
    super(message, true);
  }
}

/** The application has closed the client, or this part of it. */
export class Closed extends Error {
  override name = "Closed";
}

/** The daemon lists no available instance of the service. */
export class NoInstance extends Error {
  override name = "NoInstance";
}

/** The request has not reached the instance, so `call` may try another one. */
export class NotSent extends Error {
  override name = "NotSent";
}

/** The request may have had its effect, so `call` repeats it only if it is idempotent. */
export class NoAnswer extends Error {
  override name = "NoAnswer";
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

export function allowMissingKey(error: unknown): undefined {
  if (error instanceof Refused && error.status === 404 && error.field === "key") return undefined;
  throw error;
}

/** For a request about a session: neither waiting nor a new session would help. */
export function isFinalRefusal({ status, field }: Refused): boolean {
  return status < 500 && (![401, 404, 429].includes(status) || field === "path");
}
