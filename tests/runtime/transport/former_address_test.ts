// Nodes that all moved find each other at their former addresses.
import { assertEquals, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Address } from "../../../effects/runtime/storage/storage.ts";
import { type PipeWorld, pipeWorld } from "./pipes.ts";
import { connected, introduce, type Member, start, stop } from "./world.ts";

async function isThere({ network }: PipeWorld, address: Address): Promise<boolean> {
  const socket = await network.dial(address, 0, new AbortController().signal).catch(() => null);
  socket?.close();
  return socket !== null;
}

function startMoved(world: PipeWorld, id: number): Promise<Member> {
  return start(world, id, { formerAddress: `former-${id}:1` });
}

Deno.test("a node listens on its former address until all peers know the new one", async () => {
  const world = pipeWorld();
  const members = [await startMoved(world, 1), await startMoved(world, 2), await startMoved(world, 3)];
  const former = new Map(members.map(({ id }) => [id, `former-${id}:1`]));
  for (const { transport } of members) transport.setPeers(former);
  await connected(world, members);
  assertEquals(members[0].asked.find(({ id }) => id === 2)?.address, O.some("node-2:1"));
  introduce(members);
  await connected(world, members);
  for (const address of former.values()) assertEquals(await isThere(world, address), false, address);
  await stop(world, ...members);
});

Deno.test("the former address is not bound if all peers connect or the node closes", async () => {
  const world = pipeWorld();
  const members = [await startMoved(world, 1), await startMoved(world, 2)];
  introduce(members);
  await world.clock.advance(60_000);
  assertEquals(await isThere(world, "former-1:1"), false);
  await stop(world, members[1]);
  const alone = await startMoved(world, 2);
  await world.clock.advance(60_000);
  assertEquals(await isThere(world, "former-2:1"), true);
  await stop(world, members[0], alone);
  await assertRejects(() => world.network.dial("former-2:1", 0, new AbortController().signal));
});
