// What tasks.sh puts into the server of the README to make shop-node.
import type { IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import type { Client } from "grapevine-client";
import { fetchByName } from "grapevine-client/fetch";

/** The handler waits, and then passes the body to the service stock. */
export function orders(client: Client) {
  const fetch = fetchByName(client);
  return async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await text(request);
    await setTimeout(Number(process.env.DELAY_MS));
    const answer = await fetch("http://stock/", { method: "POST", body });
    response.writeHead(answer.status).end(await answer.text());
  };
}
