/** `fuzzRaft` gives a host of the reducer the whole check, and names the rule of the contract that it breaks. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { NODE_OPTIONS, ofVoters } from "../../../core/mod.ts";
import { CAUSE_IDS, FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { fuzzRaft, fuzzSubject } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { isDistinctive, partsIn } from "../../../effects/testing/fuzz/own_messages.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { type HostHabits, ownHost } from "./own_host.ts";

const CORRECT: Readonly<Record<string, HostHabits>> = {
  "plain messages": { wire: "plain" },
  "batches, NODE_OPTIONS and a slow disk": { wire: "batched", options: NODE_OPTIONS, diskMs: 7, applyMs: 5 },
  "JSON Lines in bytes, and snapshots on demand": { wire: "JSON Lines in bytes", isLazy: true, diskMs: 15 },
  "envelopes and messages of its own": { wire: "envelopes and pings" },
  "a broadcast channel": { wire: "broadcast" },
};

for (const [name, habits] of Object.entries(CORRECT)) {
  landingTest(`fuzzRaft passes a correct host with ${name}, with every rule on`, async () => {
    const { unchecked } = await fuzzRaft(ownHost(habits), { seeds: times(40, 2), exerciseSnapshots: true });
    assertEquals(unchecked, []);
  });
}

releaseTest("the learners of a host do not count towards a majority", async () => {
  const create = ownHost({ configuration: { ...ofVoters(1, 2, 3), learners: [4, 5] } });
  assertEquals((await fuzzRaft(create, { seeds: times(10, 1), nodes: 5 })).unchecked, []);
});

releaseTest("a host whose snapshots are not recognized gets a partial check, and is not blamed", async () => {
  const create = ownHost({ wire: "opaque snapshots" });
  const { unchecked } = await fuzzSubject({ create }, { seeds: times(20, 2), exerciseSnapshots: true });
  assertMatch(unchecked.join(), /"unknown":"eyJ.* was not recognized/);
});

releaseTest("a host may send its votes again after a restart", async () => {
  const create = (host: RaftHost): CompactingNode => {
    const stored = (): readonly (readonly [number, unknown])[] => host.store.get("outbox") ?? [];
    for (const [to, packet] of stored()) host.send(to, packet);
    const send: RaftHost["send"] = (to, packet) => {
      if (Object(packet).type.includes("Vote")) host.store.set("outbox", [...stored(), [to, packet]]);
      host.send(to, packet);
    };
    return ownHost()({ ...host, send });
  };
  assertEquals((await fuzzRaft(create, { seeds: times(20, 3) })).unchecked, []);
});

Deno.test("a message that any Raft may have does not make a run the reducer's", () => {
  const isOwn = (value: unknown): boolean => partsIn(value, { from: 1, to: 2 }).some(isDistinctive);
  const request = { type: "RequestVote", term: 1, last: { index: 0, term: 0 } };
  const values = [{ type: "RequestVoteResponse", term: 1, granted: true }, request, { ...request, transfer: false }];
  assertEquals(values.map(isOwn), [false, false, true]);
});

Deno.test("fuzzRaft mentions the range of random if a host sends nothing", async () => {
  const run = fuzzRaft(ownHost({ mistake: "has a random out of range" }), { tickMs: 1_000 });
  assertMatch((await assertRejects(() => run, FuzzFailure)).message, /random in \[0, 1\).*rule 6/);
});

Deno.test("the rule for a host's error comes from the reducer's value or its type, and from no other words", async () => {
  const causesOf = async (error: unknown): Promise<readonly string[] | undefined> =>
    CAUSE_IDS.get(await assertRejects(() => fuzzRaft(() => Promise.reject(error)), FuzzFailure));
  const value = { type: "InconsistentWrite", position: 0, message: "Write 1 is inconsistent: entry 2 is missing." };
  for (const error of [value, new Error("cannot start", { cause: value }), new Error(JSON.stringify(value))]) {
    assertEquals(await causesOf(error), ["wholeWrites"]);
  }
  assertEquals(await causesOf({ type: "Fault", reason: { type: "CompactBeyondSnapshot" } }), ["compact"]);
  assertEquals(await causesOf(new Error("my cache is inconsistent: restart")), []);
});
