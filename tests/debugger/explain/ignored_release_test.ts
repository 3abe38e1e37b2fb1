/** A message that a running node keeps from its reducer is explained as ignored, not as lost. */
import { assertEquals, assertLess, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { explainOddities } from "../../../effects/debugger/explain/anomalies.ts";
import { explainIndex, explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import { fileRecorder } from "../../../effects/recording/public.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { StateMachine } from "../../../effects/machine/state_machine.ts";
import { right } from "../../support/either.ts";
import { Cluster } from "../../runtime/node/cluster.ts";
import { timelineOf } from "../stories/timeline_story.ts";

const MIB = 1024 * 1024;

/** Commands of 4 MiB, so that a few fill the smallest backlog. */
function machine(applied: () => Promise<void>): StateMachine<number, number, null, number> {
  const codec = { encode: () => new Uint8Array(4 * MIB), decode: () => E.right(0), readsWhatItWrites: true };
  return {
    codec: { command: codec, reply: codec },
    apply: async ({ commands }) => (await applied(), commands),
    query: () => 0,
    async *snapshot() {},
    async restore() {},
  };
}

Deno.test("entries that a backlogged follower drops are explained as ignored", async () => {
  const cluster = new Cluster(3);
  const disks = new Map([1, 2, 3].map((id) => [id, memoryDisk()]));
  const resumed = Promise.withResolvers<void>();
  let hung = 0;
  for (const [id, disk] of disks) {
    const { clock } = cluster;
    await cluster.start(id, {
      memoryBytes: 256 * MIB,
      integrityCheckMs: 0,
      stateMachine: machine(() => id === hung ? resumed.promise : Promise.resolve()),
      recorder: fileRecorder({ disk, clock, payloads: "none", wall: () => new Date(clock.date()).toISOString() }),
    });
  }
  const leader = await cluster.leader();
  hung = (await cluster.follower()).id;
  for (let i = 0; i < 8; i++) {
    right(await cluster.waitFor(leader.propose(0)));
    await cluster.clock.advance(20);
  }
  const { commit } = leader.status();
  await cluster.clock.advance(500);
  assertLess(cluster.node(hung).status().last, commit);
  resumed.resolve();
  await cluster.applies(hung, commit);
  await cluster.close();

  const timeline = await timelineOf(disks);
  const deliveries = Array.from({ length: timeline.length }, (_, i) => timeline.step(i + 1).deliveries).flat();
  const ignored = deliveries.filter((delivery) => delivery.ignored?.reason === "Backlog");
  assertEquals(new Set(ignored.map(({ message, to }) => `${message.type} to ${to}`)), new Set([`Append to ${hung}`]));
  const { cause, number } = timeline.step(ignored[0].ignored?.step ?? 0);
  const text = (sentences: ReturnType<typeof explainOddities>) =>
    linesOfSentences(sentences).join(" ").replace(/\s+/g, " ");
  const because = "because too many committed entries were waiting to be applied";
  assertMatch(text(explainOddities(timeline)), RegExp(`arrived, but node ${hung} ignored them, ${because}`));
  assertMatch(text(explainStep(timeline, cause ?? 0)), RegExp(`node ${hung} ignored it in step ${number}, ${because}`));
  assertMatch(text(explainStep(timeline, number)), RegExp(because));
  assertEquals(text(explainIndex(timeline, commit)).includes("never arrived"), false);
});
