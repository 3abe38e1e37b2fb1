/** `fuzzRaft` shrinks and repeats a failure, explains an adapter's mistakes, and says what it could not check. */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { checkLog } from "../../../effects/logs/public.ts";
import { FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { type FuzzOptions, fuzzRaft, fuzzSubject } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { runSchedule } from "../../../effects/testing/fuzz/run.ts";
import { copyOf, jsonOf } from "../../../effects/testing/fuzz/values.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { FAULTS } from "../../debugger/stories/faults.ts";
import { isFullRun } from "../../support/times.ts";
import { withCalls, withMessages } from "./paper_raft.ts";
import { reducerNode } from "./reducer_node.ts";

type Create = (host: RaftHost) => FuzzedNode;

function failureOf(create: Create, options: FuzzOptions = {}): Promise<FuzzFailure> {
  return assertRejects(() => fuzzRaft(create, options), FuzzFailure);
}

/** Changes the messages on the wire. */
function encoded(create: Create, encode: (json: string) => string, decode: (text: string) => string): Create {
  return (host) => {
    const node = create({ ...host, send: (to, message) => host.send(to, encode(JSON.stringify(message))) });
    return { ...node, receive: (text, from) => node.receive(JSON.parse(decode(text)), from) };
  };
}

releaseTest(
  "fuzzRaft blames a timer and not the adapter if faults stop a cluster before its first commit",
  async () => {
    const { log, message } = await failureOf(withCalls({ bug: "campaigns only once" }), { seeds: 1 });
    assertEquals(log.includes("raftfold: applied"), false);
    assertMatch(message, /no-progress.*timer is not restarted/s);
  },
);

Deno.test("a recovery with endless messages ends early only if the run has a violation", async () => {
  const create: Create = ({ peers, send }) => ({ receive() {}, propose() {}, tick: () => send(peers[0], {}) });
  const settings = { subject: { create }, seed: 1, size: 3, electionMs: 20, tickMs: 10, globals: false };
  const sent = async (hasViolation: boolean): Promise<number> =>
    (await runSchedule(settings, [], () => hasViolation)).cluster.network.sent;
  assertEquals([await sent(true), await sent(false)], [1_000, 1_200]);
});

/** The mutants of the reducer that `fuzzRaft` does not find. */
const MISSED = [
  "an acknowledgement leaves before its entries are durable", // a store is durable at once
  "a leader counts its own entries before they are durable",
  "the vote is kept when the term rises", // it only refuses some votes, which is safe
  "a follower acknowledges the end of its own log", // the reducer's appends rarely end before a conflict
];

/** Shrinking takes about a second for each bug. */
function sample<A>(all: readonly A[]): readonly A[] {
  return all.filter((_, i) => isFullRun || i % 6 === 0);
}

for (const { name, step } of sample(FAULTS.filter(({ name }) => !MISSED.includes(name)))) {
  releaseTest(`fuzzRaft fails a reducer in which ${name}`, async () => {
    assertMatch((await failureOf(reducerNode({ maxSizePerMsg: 0 }, step))).message, /Usual cause/);
  });
}

landingTest(
  "a failure of fuzzRaft has a shrunk schedule and a log that proves it, and its seed repeats it",
  async () => {
    const create = withMessages({ bug: "votes twice" });
    const { log, message, rule, seed } = await failureOf(create);
    assertEquals([rule, right(checkLog(log)).violations[0].rule], ["two-votes", "two-votes"]);
    assertMatch(message, /shrunk from \d\d events to \d\.$/);
    assertEquals((await failureOf(create, { seeds: [seed] })).log, log);
  },
);

landingTest("fuzzRaft simulates the global timers on request, and restores them", async () => {
  const before = [setInterval, Date.now, performance.now, Math.random];
  const create: Create = (host) =>
    withCalls()({
      ...host,
      random: () => Math.random(),
      clock: { ...host.clock, now: () => Date.now(), setInterval: (callback, ms) => Number(setInterval(callback, ms)) },
    });
  assertEquals(await fuzzRaft(create, { seeds: 1, globals: true }), await fuzzRaft(withCalls(), { seeds: 1 }));
  assertEquals([setInterval, Date.now, performance.now, Math.random], before);
});

releaseTest("fuzzRaft says what it could not check, and still compares applied commands", async () => {
  const unchecked = async (create: Create): Promise<string> =>
    (await fuzzSubject({ create }, { seeds: 3 })).unchecked.join();
  const store = { get: () => undefined, set: () => {} };
  assertStringIncludes(await unchecked((host) => withCalls()({ ...host, store })), "No node was restarted");
  assertStringIncludes(await unchecked(encoded(withMessages(), btoa, atob)), "not recognized");
  const renamed = (to: string): Create =>
    encoded(withMessages(), (json) => json.replace('"success"', to), (json) => json.replace(to, '"success"'));
  assertStringIncludes(await unchecked(renamed('"type":"AppendReply","fine"')), "no field such as success");
  assertStringIncludes(await unchecked(renamed('"fine"')), "In 3 of 3 seeds");
  const oddAppends = encoded(
    withMessages(),
    (json) => json.replaceAll("prevLog", "anchor"),
    (json) => json.replaceAll("anchor", "prevLog"),
  );
  assertMatch(await unchecked(oddAppends), /the message \{.*"anchorIndex".* was not recognized/);
  assertEquals((await failureOf(encoded(withMessages({ bug: "never truncates" }), btoa, atob))).rule, "invariant");
});

landingTest("fuzzRaft says if a seed does not repeat", async () => {
  let sent = 0;
  const create = encoded(withMessages({ bug: "votes twice" }), (json) => json.replace("{", `{"n":${sent++},`), String);
  assertStringIncludes((await failureOf(create)).message, "may not repeat");
});

Deno.test("fuzzRaft explains the mistakes of an adapter", async () => {
  const idle = { receive: () => {}, propose: () => {} };
  const mistakes: readonly (readonly [Create, RegExp])[] = [
    [() => idle, /no-progress.*No election timer fires/s],
    [() => ({ ...idle, propose: () => Promise.reject(new class NotLeader extends Error {}()) }), /threw: NotLeader/],
    [() => ({} as FuzzedNode), /methods receive and propose/],
    [({ send }) => ({ ...idle, tick: () => send(0, {}) }), /one of the numbers 1, 2, 3, got 0/],
    [({ apply }) => ({ ...idle, tick: () => apply(-1, "") }), /needs a log index/],
    [() => ({ ...idle, tick: () => void Promise.reject(new Error("unawaited")) }), /Node 1 failed: unawaited/],
  ];
  for (const [create, expected] of mistakes) assertMatch((await failureOf(create)).message, expected);
  await assertRejects(() => fuzzRaft(() => idle, { nodes: 2 }), RangeError, "from 3 to 9");
  await assertRejects(() => fuzzRaft(() => idle, { seed: 2 } as never), RangeError, "Did you mean `seeds`?");
});

Deno.test("a copy of a message keeps its class and shares no memory", () => {
  class Append {
    entries = [{ term: 1n, data: Uint8Array.of(97) }];
  }
  const original = new Append();
  const copy = copyOf(original);
  original.entries[0].data[0]++;
  assertEquals(copy.constructor, Append);
  assertEquals(jsonOf(copy), '{"entries":[{"term":1,"data":"a"}]}');
});
