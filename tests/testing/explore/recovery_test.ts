// Each situation in which etcd-io/raft stalls fails the recovery check with etcd's behavior, and passes with ours.
import { assertEquals, assertMatch } from "@std/assert";
import { NO_BYTES } from "../../../core/entry.ts";
import { withEtcdSilence, withEtcdStalls } from "../../../core/etcd_quirks.ts";
import { type Change, DEFAULT_OPTIONS, type Options, step } from "../../../core/mod.ts";
import type { Bounds } from "../../../effects/testing/explore/bounds.ts";
import { explore } from "../../../effects/testing/explore/explore.ts";
import type { ExploreOptions } from "../../../effects/testing/explore/exploration.ts";
import { PRESETS } from "../../../effects/testing/explore/presets.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const OPTIONS: Options = { ...DEFAULT_OPTIONS, electionTick: 2, exchangeCommit: true, stepDownOnRemoval: true };
const ONE_CHANGE: Bounds = { terms: 1, timeouts: 1, proposals: 0, changes: 1, inFlight: 1 };

const KEEP_BOTH: readonly Change[] = [{ type: "addNode", id: 1 }, { type: "addNode", id: 2 }];

const STALLS: Readonly<Record<string, readonly [Bounds, RegExp]>> = {
  "a read is pending while the cluster shrinks to one voter": [{ nodes: 2, reads: 1 }, /leaves a read unanswered/],
  "a node is added after the last snapshot": [{ nodes: 1, spares: 1, snapshots: 1 }, /node 2 does not apply entry 2/],
  "a transfer fails in a joint configuration": [
    { nodes: 2, transfers: 1, alphabet: [{ transition: "auto", changes: KEEP_BOTH, context: NO_BYTES }] },
    /does not leave the joint configuration/,
  ],
};

async function failureOf(bounds: Bounds, options: ExploreOptions = {}): Promise<string> {
  return (await explore(bounds, { ...options, recovery: true })).counterexample?.sentence ?? "none";
}

for (const [name, [bounds, failure]] of Object.entries(STALLS)) {
  Deno.test(`the cluster recovers if ${name}`, async () => {
    assertMatch(await failureOf({ ...ONE_CHANGE, ...bounds, options: withEtcdStalls(OPTIONS) }), failure);
    assertEquals(await failureOf({ ...ONE_CHANGE, ...bounds, options: OPTIONS }), "none");
  });
}

landingTest("with the default options, the cluster recovers if its leader removes itself", async () => {
  const alphabet = [{ transition: "auto", changes: [{ type: "removeNode", id: 2 }], context: NO_BYTES }] as const;
  const bounds: Bounds = { ...ONE_CHANGE, nodes: 2, terms: 2, timeouts: 2, proposals: 1, alphabet };
  const options = { ...DEFAULT_OPTIONS, electionTick: 2 };
  assertMatch(await failureOf({ ...bounds, options: withEtcdSilence(options) }), /no node can be elected/);
  assertEquals(await failureOf({ ...bounds, options }), "none");
});

// The release tier explores the whole preset with today's reducer.
releaseTest("the recovery check finds the learner that stays behind if a stale leader gets no answer", async () => {
  const options = withEtcdSilence({ ...DEFAULT_OPTIONS, electionTick: 2 });
  assertMatch(await failureOf({ ...PRESETS.learners.bounds, options }), /without node 3, node 2/);
});

Deno.test("the recovery check requires reads of a user's reducer only if the bounds have reads", async () => {
  const noReads: ExploreOptions["step"] = (node, message) =>
    message.type === "ReadIndex" ? [node, []] : step(node, message);
  assertEquals(await failureOf({ terms: 1, proposals: 0 }, { step: noReads }), "none");
  assertMatch(await failureOf({ terms: 1, proposals: 0, reads: 1 }, { step: noReads }), /serves no read/);
});
