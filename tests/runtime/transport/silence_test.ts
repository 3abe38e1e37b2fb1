// Under a long election timeout, a silent connection is replaced early only if its peer runs.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { ABILITIES } from "../../../effects/base/abilities.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { connectionAbilities, type DeclaringHandler } from "../../../effects/runtime/transport/abilities.ts";
import { snapshotFile } from "./contract.ts";
import { type PipeWorld, pipeWorld } from "./pipes.ts";
import {
  connected,
  forever,
  heartbeat,
  Inbox,
  installSnapshot,
  introduce,
  type Member,
  type MemberOptions,
  send,
  start,
  stopAll,
} from "./world.ts";

const ELECTION_MS = 30_000;

/** Connects node 1, which has a long timeout, with node 2. */
async function startSender(world: PipeWorld, receiver?: MemberOptions): Promise<Member> {
  const sender = await start(world, 1, {
    transport: {
      open(local, handler) {
        const watching: DeclaringHandler = {
          ...handler,
          [ABILITIES]: { ...connectionAbilities(handler), minSilenceMs: ELECTION_MS },
        };
        return world.transport(1).open(local, watching);
      },
    },
  });
  const members = [sender, await start(world, 2, receiver)];
  introduce(members);
  await connected(world, members);
  await world.clock.advance(2_000); // until the keepalive that follows the handshake has arrived
  return sender;
}

/** Drops all data on the sender's connection, and returns the seconds until the sender closes it. */
async function secondsUntilClosed(world: PipeWorld, sender: Member): Promise<number> {
  const pipe = world.network.pipes.findLast(({ address }) => address === "node-2:1")!;
  pipe.transit = () => {};
  const since = world.clock.now();
  send(sender, heartbeat(1, 2));
  await world.until(() => pipe.closed);
  const seconds = Math.round((world.clock.now() - since) / 1_000);
  await stopAll(world);
  return seconds;
}

Deno.test("a dead connection is replaced early with any mix of shared and per-node certificates", async () => {
  for (const caller of [O.none, O.some(1)]) {
    for (const target of [O.none, O.some(2)]) {
      const world = pipeWorld();
      const sender = await startSender(world);
      world.network.certificates = { caller, target };
      assertEquals(await secondsUntilClosed(world, sender), 5, JSON.stringify({ caller, target }));
    }
  }
});

Deno.test("a user's silenceMs applies even if it equals the election timeout", async () => {
  const world = pipeWorld({ silenceMs: ELECTION_MS });
  assertEquals(await secondsUntilClosed(world, await startSender(world)), ELECTION_MS / 1_000);
});

Deno.test("a slow snapshot keeps its connection under a long timeout", async () => {
  const world = pipeWorld();
  const inbox = new Inbox();
  const sender = await startSender(world, { offerSnapshot: (_, message) => inbox.offer(message) });
  world.network.latencyMs = 1_000;
  const file = { ...snapshotFile(8), read: () => 1, prefetch: () => wait(4_900, world.clock) };
  await world.wait(sender.transport.sendSnapshot(installSnapshot(1, 2), file, forever()));
  assertEquals([inbox.size, inbox.offsets], [8, [0]]);
  await stopAll(world);
});
