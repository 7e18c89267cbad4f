// What the declarations of the package let a program write. The compiler judges most of it.
import assert from "node:assert/strict";
import type { DrainResult, Instance, ListedInstance } from "grapevine-client";
import { Group } from "grapevine-client/testing";

await using group = await Group.start();

async function instancesAndDrainsHaveExactTypes(): Promise<void> {
  const client = group.client();
  const registration = await client.register({ name: "web", address: "127.0.0.1", port: 1 });
  const lookup = await client.lookup("web");
  await lookup.wait();
  const instance: Instance = lookup.random()!;
  const { url, endpoint }: ListedInstance = instance;
  assert.deepEqual([url, endpoint] satisfies string[], ["http://127.0.0.1:1", "127.0.0.1:1"]);
  // @ts-expect-error The type is `string`, and not `any`.
  assert.ok(instance.url satisfies number);

  const confirmed: DrainResult = await registration.drain();
  assert.deepEqual([confirmed.is_confirmed, confirmed.behind], [true, []]);
  assert.equal((await registration.drain(0)).is_confirmed, false);
}

async function methodsServeAsCallbacks(): Promise<void> {
  const client = group.client();
  const keys = ["a", "b"];
  for (const key of keys) await client.put(key, key);
  const entries = await Promise.all(keys.map(client.get.bind(client)));
  assert.equal(entries.map((entry) => entry?.text).join(), "a,b");
  await Promise.all(keys.map(client.delete.bind(client)));
  assert.deepEqual(await Promise.all(keys.map(client.entries.bind(client))), [[], []]);
  await Promise.resolve({ signal: "SIGTERM" }).then(client.close.bind(client));
}

async function aSignalNeedsItsBraces(): Promise<void> {
  const [client, signal] = [group.client(), AbortSignal.abort()];
  await assert.rejects(client.get.bind(client)("a", { signal }), { name: "AbortError" });
  // @ts-expect-error A signal without the braces would have no effect.
  await client.get("a", signal);
}

await instancesAndDrainsHaveExactTypes();
await methodsServeAsCallbacks();
await aSignalNeedsItsBraces();
