// What replay.md of 0.10.0 says about scripted schedules and warnings.
import assert from "node:assert/strict";
import { FuzzFailure, fuzzRaft, type RaftHost } from "../../../../effects/testing/sim/mod.ts";
import { raft } from "../8c39b64a/raft.ts";
import { range } from "./world.ts";

const FIRST_SCRIPTED_SEED = 6_000_000_001;

/** Counts one peer too few, which matters only if the number of nodes is even. */
function halfIsMajority(host: RaftHost) {
  const peers = { length: host.peers.length - 1, [Symbol.iterator]: () => host.peers.values() };
  return raft({ ...host, peers: peers as unknown as RaftHost["peers"] });
}

function ignoresTermsInResponses(host: RaftHost) {
  const node = raft(host);
  function receive(message: { type: string; term: number }, from: number): void {
    const isHigher = message.term > (host.store.get<{ term: number }>("state")?.term ?? 0);
    if (!(isHigher && message.type.endsWith("Response"))) node.receive(message, from);
  }
  return { ...node, receive };
}

Deno.test("0.10.0: a correct Raft passes the scripted schedules without a warning", async () => {
  const { coverage, unchecked } = await fuzzRaft((host) => raft(host), { seeds: range(11, FIRST_SCRIPTED_SEED) });
  assert.doesNotMatch(coverage!, /Warning/);
  assert.deepEqual(unchecked, []);
});

Deno.test("0.10.0: the same scripted seeds fail a Raft that takes half of four nodes for a majority", async () => {
  for (const seed of [6_000_000_001, 6_000_000_009, 6_000_000_010]) {
    await assert.rejects(
      fuzzRaft(halfIsMajority, { seeds: [seed] }),
      (error) => error instanceof FuzzFailure && error.rule === "leader-without-majority",
    );
  }
});

Deno.test("0.10.0: a count of seeds adds scripted schedules, which use the size that nodes gives", async () => {
  await assert.rejects(fuzzRaft(halfIsMajority, { seeds: 3 }), FuzzFailure);
  await fuzzRaft(halfIsMajority, { seeds: 3, nodes: 3 });
});

Deno.test("0.10.0: a warning is printed and is in coverage, but fails no run and skips no check", async () => {
  const { warn } = console;
  try {
    for (const seed of [6_000_000_002, 6_000_000_005]) {
      const printed: unknown[] = [];
      console.warn = (text) => printed.push(text);
      const { coverage, unchecked } = await fuzzRaft(ignoresTermsInResponses, { seeds: [seed] });
      for (const text of [coverage!, printed.join("\n")]) assert.match(text, /Warning.*higher-term-ignored/);
      assert.deepEqual(unchecked, []);
    }
  } finally {
    console.warn = warn;
  }
});
