// As flags.py.
import { OpenFeature, ProviderEvents } from "@openfeature/server-sdk";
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

for (const name of Object.values(ProviderEvents))
  OpenFeature.addHandler(name, (it) => events.push([name, ...(it.flagsChanged ?? [])].join(" ")));
await OpenFeature.setProviderAndWait(new GrapevineProvider());
await serve(async (command) => {
  if (command === "events") return events;
  const [kind, flag] = command.split(" ");
  const [name, fallback] = KINDS[kind];
  const found = await OpenFeature.getClient()[`get${name}Details`](flag, fallback);
  return [found.value, found.reason, found.errorCode];
});
await OpenFeature.close();
