// A response of Node's HTTP client. Browsers never load this file.
import type { IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { toError } from "./errors.js";
import type { Incoming, PieceHandler } from "./platform.js";

export function incomingOf(response: IncomingMessage): Incoming {
  const header = (name: string) => String(response.headers[name] ?? "");
  return { status: response.statusCode ?? 0, header, read: (onPiece) => read(response, onPiece) };
}

/** The iterator of a Node stream would delay each piece by a tick and several promises. */
async function read(response: IncomingMessage, onPiece: PieceHandler): Promise<void> {
  let handling: Promise<unknown> | undefined;
  let failure: Error | undefined;
  const fail = (error: unknown) => response.destroy((failure ??= toError(error)));
  response.on("data", (piece: Buffer) => {
    try {
      const pending = failure ? undefined : onPiece(piece);
      if (!pending) return;
      response.pause();
      handling = pending.then(() => response.resume(), fail);
    } catch (error) {
      fail(error);
    }
  });
  const cut = await finished(response).catch(toError);
  await handling;
  if ((failure ??= cut ?? undefined)) throw failure;
}
