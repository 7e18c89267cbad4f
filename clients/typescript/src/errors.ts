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

/** The application has closed the client, or this part of it. */
export class Closed extends Error {
  override name = "Closed";
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
