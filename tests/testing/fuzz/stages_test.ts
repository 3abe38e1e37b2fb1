/** `fuzzRaft` tests a Raft from its elections to its snapshots, and does not blame harmless habits. */
import { assertEquals, assertMatch, assertRejects, fail } from "@std/assert";
import type { CompactingNode, FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { withSimulatedDate } from "../../../effects/testing/sim/simulated_host/simulated_date.ts";
import { FuzzFailure, fuzzRaft } from "../../../effects/testing/sim/mod.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { type Habits, withCalls, withMessages } from "./paper_raft.ts";

type Create = (host: RaftHost) => CompactingNode;

function failureOf(run: Promise<unknown>): Promise<FuzzFailure> {
  return assertRejects(() => run, FuzzFailure);
}

function withoutReplication(habits: Habits = {}): Create {
  return (host) => ({ ...withCalls({ ...habits, timeoutMs: 2_000 })(host), propose() {} });
}

releaseTest("a Raft without replication gets the safety rules, and passes only with electionsOnly", async () => {
  assertEquals((await failureOf(fuzzRaft(withoutReplication({ bug: "votes twice" })))).rule, "two-votes");
  assertMatch((await failureOf(fuzzRaft(withoutReplication(), { seeds: 2 }))).message, /no-progress.*electionsOnly/s);
  const { coverage = "", unchecked } = await fuzzRaft(withoutReplication(), { seeds: 6, electionsOnly: true });
  assertEquals(unchecked, []);
  assertMatch(coverage, /Not exercised: replication, snapshots/);
  const stalled = fuzzRaft(withoutReplication({ bug: "campaigns only once" }), { electionsOnly: true });
  assertMatch((await failureOf(stalled)).message, /found no current leader/);
});

for (const create of [withCalls, withMessages]) {
  releaseTest(`a correct Raft passes with snapshots (${create.name})`, async () => {
    const { coverage = "", unchecked } = await fuzzRaft(create(), { seeds: times(40, 6), exerciseSnapshots: true });
    assertEquals(unchecked, []);
    assertMatch(coverage, /snapshots \([1-9]\d* installed\)\. Not exercised: membership changes, reads\./);
  });
}

/** Calls `action` if a message has an index in `field` that the node has compacted. */
function onCompactedIndex(field: string, action: () => void): Create {
  return (host) => {
    const node = withCalls()(host);
    const receive: CompactingNode["receive"] = (message, from) => {
      if (message[field] < (host.store.get<{ base: number }>("state")?.base ?? 0)) action();
      return node.receive(message, from);
    };
    return { ...node, receive };
  };
}

const STALE_INPUTS = {
  lastIncludedIndex: /late or duplicated snapshot/,
  prevLogIndex: /without reading the compacted/,
};

for (const [field, cause] of Object.entries(STALE_INPUTS)) {
  releaseTest(`an exception on a compacted ${field} is explained`, async () => {
    const create = onCompactedIndex(field, () => fail("out of range"));
    assertMatch((await failureOf(fuzzRaft(create, { exerciseSnapshots: true }))).message, cause);
  });
}

releaseTest("a wrong count is not blamed on snapshots, although its schedule passes without compaction", async () => {
  const create: Create = (host) => {
    const habits: { bug?: "commits with a minority" } = {};
    const node = withCalls(habits)(host);
    const compact: CompactingNode["compact"] = (index, snapshot) => {
      habits.bug = "commits with a minority";
      return node.compact(index, snapshot);
    };
    return { ...node, compact };
  };
  const { message, rule } = await failureOf(fuzzRaft(create, { seeds: [3], exerciseSnapshots: true }));
  assertEquals([rule, message.includes("code for snapshots")], ["commit-without-majority", false]);
});

releaseTest("a failure that does not repeat is not blamed on compaction", async () => {
  let count = 0;
  const create = onCompactedIndex("lastIncludedIndex", () => count++ === 0 && fail("only once"));
  const { message } = await failureOf(fuzzRaft(create, { exerciseSnapshots: true }));
  assertEquals(message.includes("passes without compaction"), false);
  assertMatch(message, /could not be shrunk/);
});

landingTest("nodes that lose their peers in a restart are pointed at the restart", async () => {
  const create: Create = (host) => withCalls()({ ...host, peers: host.store.get("state") ? [] : host.peers });
  assertMatch((await failureOf(fuzzRaft(create))).message, /do not campaign.*A restart does not restore the peers/s);
});

landingTest("with electionsOnly, a heartbeat that is not recognized is explained", async () => {
  const create = ({ clock, id, send }: RaftHost): FuzzedNode => {
    if (id === 1) clock.setInterval(() => send(2, { type: "AppendEntries", term: 1, chief: 1 }), 10_000);
    return { receive() {}, propose() {} };
  };
  assertMatch((await failureOf(fuzzRaft(create, { electionsOnly: true }))).message, /heartbeats are not recognized/);
});

landingTest("a Raft that compacts on its own is neither asked to, nor blamed for the gaps", async () => {
  let restores = 0;
  const create: Create = (host) => {
    const apply = (index: number, command: unknown): void => {
      if (typeof command !== "string") return void restores++;
      host.apply(index, command);
      if (index % 3 === 0) node.compact(index, "own");
    };
    const node = withCalls()({ ...host, apply });
    return { ...node, compact: () => Promise.reject(new Error("a method of its own")) };
  };
  assertEquals([(await fuzzRaft(create, { seeds: times(40, 6) })).unchecked, restores > 0], [[], true]);
});

releaseTest("a response that leaves in a later step is not paired with the request of that step", async () => {
  const queued = (habits: Habits): Create => (host) => {
    const outbox: (() => void)[] = [];
    const node = withMessages(habits)({ ...host, send: (to, message) => outbox.push(() => host.send(to, message)) });
    const flush = (): void => outbox.splice(0).forEach((send) => send());
    return { ...node, tick: () => (flush(), node.tick?.()), receive: (...input) => (flush(), node.receive(...input)) };
  };
  await fuzzRaft(queued({}), { seeds: times(100, 6) });
  const { log, rule } = await failureOf(fuzzRaft(queued({ bug: "votes twice" })));
  assertEquals([rule, log.includes("inReplyTo")], ["two-votes", false]);
});

landingTest("a Raft that delays only its votes is checked in full", async () => {
  const create: Create = (host) => {
    const send: RaftHost["send"] = (to, message) =>
      Object(message).voteGranted ? host.clock.setTimeout(() => host.send(to, message), 2) : host.send(to, message);
    return withMessages()({ ...host, send });
  };
  assertEquals((await fuzzRaft(create, { seeds: 2 })).unchecked, []);
});

releaseTest("a leader that retries without end is not told that it does not retry", async () => {
  const { message } = await failureOf(fuzzRaft(withCalls({ bug: "never goes back" })));
  assertMatch(message, /cause of no progress: Possibly this: The leader does not lower nextIndex far enough/);
});

Deno.test("with globals, new Date() and a timer's refresh() follow simulated time", async () => {
  const seen: unknown[] = [];
  await failureOf(fuzzRaft(({ id }) => {
    const start = Date.now();
    const timer = setTimeout(
      () => id === 1 && seen.push(new Date().getTime() - start, new Date().constructor === Date),
      100,
    );
    for (const ms of [60, 200, 350, 370]) setTimeout(() => timer.refresh(), ms);
    setTimeout(() => clearTimeout(Number(timer)), 360);
    setTimeout(() => Promise.reject(new Error("the end")), 1_000);
    return { receive() {}, propose() {} };
  }, { globals: true }));
  assertEquals([...seen, new Date().constructor === Date], [160, true, 300, true, true]);
});

Deno.test("with globals, a stored copy or a proxy of a timer clears it", async () => {
  const { message } = await failureOf(fuzzRaft(({ store }) => {
    const [stored, wrapped] = [1, 2].map((ms) => setTimeout(() => Promise.reject(new Error("not cleared")), ms));
    store.set("timer", stored);
    clearTimeout(Object(store.get("timer")));
    clearTimeout(new Proxy(Object(wrapped), {}));
    setTimeout(() => Promise.reject(new Error("the end")), 10);
    return { receive() {}, propose() {} };
  }, { globals: true }));
  assertMatch(message, /failed: the end/);
});

Deno.test("a date's constructor is Date inside, beside and after a simulation", async () => {
  const isSame = (): boolean => new Date().constructor === Date;
  const inside = withSimulatedDate(() => 0, () => Promise.resolve().then(isSame));
  assertEquals([isSame(), await inside, isSame()], [true, true, true]);
});
