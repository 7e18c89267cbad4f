// Code that was written for earlier releases must still compile and work.
import assert from "node:assert/strict";
import type { Client, DrainResult, Instance, Lookup, Registration } from "grapevine-client";
import { Group } from "grapevine-client/testing";

const literal: Instance = {
  ...{ name: "web", id: "web-1", address: "127.0.0.1", port: 1, tags: [], metadata: {}, weight: 1 },
  ...{ status: "passing", is_available: true, host: "a", host_id: "1", labels: {} },
};

async function codeOf02(client: Client): Promise<void> {
  const registration = await client.register({ name: "old" });
  const drained: Promise<void> = registration.drain();
  const stop = async (): Promise<void> => registration.drain(0);
  const hooks: (() => Promise<void>)[] = [stop, registration.drain.bind(registration)];
  const double: Pick<Registration, "drain"> = { drain: stop };
  await Promise.all([drained, double.drain(), ...hooks.map((hook) => hook())]);

  const lookup: Pick<Lookup, "random"> = { random: () => literal };
  assert.ok(!(await client.lookup("old")).instances.includes(lookup.random()!));

  const keys = ["a", "b"];
  for (const key of keys) await client.put(key, key);
  const entries = await Promise.all(keys.map(client.get.bind(client)));
  assert.equal(entries.map((entry) => entry?.text).join(), "a,b");
  await Promise.all(keys.map(client.delete.bind(client)));
  assert.deepEqual(await Promise.all(keys.map(client.entries.bind(client))), [[], []]);
  await Promise.resolve({ signal: "SIGTERM" }).then(client.close.bind(client));
}

async function codeOf03(client: Client): Promise<void> {
  const registration = await client.register({ name: "new", address: "127.0.0.1", port: 1 });
  const lookup = await client.lookup("new");
  await lookup.wait();
  const instance: Instance = lookup.random()!;
  const texts = [instance.url, instance.endpoint] satisfies string[];
  assert.deepEqual(texts, ["http://127.0.0.1:1", "127.0.0.1:1"]);
  const urls: string[] = lookup.instances.map(({ url }) => `${url}/a`);
  assert.equal(urls[lookup.instances.indexOf(instance)], `${instance.url}/a`);

  const { behind, ...rest } = await registration.drain();
  assert.equal(behind.map(({ host }) => host).join(), "");
  assert.ok(rest.is_confirmed);
  const result: Promise<DrainResult> = registration.drain(0);
  const double: Pick<Registration, "drain"> = { drain: () => result };
  assert.equal((await double.drain()).is_confirmed, false);

  const signal = AbortSignal.abort();
  await assert.rejects(client.get.bind(client)("a", { signal }), { name: "AbortError" });
  // @ts-expect-error A signal without the braces would have no effect.
  await client.get("a", signal);
}

await using group = await Group.start();
await codeOf02(group.client());
await codeOf03(group.client());
