// As flags.py.
import { OpenFeature, ProviderEvents } from "@openfeature/server-sdk";
import { Client } from "grapevine-client";
import { GrapevineProvider } from "grapevine-client/openfeature";
import { serve } from "./commands.js";

const KINDS = {
  boolean: ["Boolean", false],
  string: ["String", "default"],
  integer: ["Number", -1],
  float: ["Number", -1],
  object: ["Object", {}],
};
const events = [];

async function follow() {
  const client = new Client();
  try {
    await client.follow("flags/", { saved: true });
    return 0;
  } catch (error) {
    return error.status;
  } finally {
    await client.close();
  }
}

for (const name of Object.values(ProviderEvents))
  OpenFeature.addHandler(name, (it) => events.push([name, ...(it.flagsChanged ?? [])].join(" ")));
await OpenFeature.setProviderAndWait(new GrapevineProvider());
await serve(async (command) => {
  if (command === "events") return events;
  if (command === "follow") return follow();
  const [kind, flag] = command.split(" ");
  if (kind === "why")
    return (await OpenFeature.getClient().getBooleanDetails(flag, false)).errorMessage;
  const [name, fallback] = KINDS[kind];
  const found = await OpenFeature.getClient()[`get${name}Details`](flag, fallback);
  return [found.value, found.reason, found.errorCode];
});
await OpenFeature.close();
