/** Directed schedules find the bugs that need one late message, repeat by their number, and honour `without`. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertThrows } from "@std/assert";
import { fuzzOptions } from "../../../effects/cli/testing/fuzz_options.ts";
import { DIRECTED_SEEDS } from "../../../effects/testing/fuzz/directed/moves.ts";
import { FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { fuzzRaft, fuzzSubject, planOf } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { withCalls, withMessages } from "./paper_raft.ts";

function directed(count: number): { readonly from: number; readonly to: number } {
  return { from: DIRECTED_SEEDS.from, to: DIRECTED_SEEDS.from + count - 1 };
}

Deno.test("a count adds directed schedules, and a list or a range does not", () => {
  assertEquals([planOf().listed, planOf().added[0]], [[{ from: 1, to: 200 }], directed(29)]);
  assertEquals(planOf(1).added, [directed(1)]);
  assertEquals([planOf([7]).added, planOf({ from: 1, to: 200 }).added, planOf(directed(3)).added], [[], [], []]);
  for (const seeds of [[2 ** 32], { from: 1, to: DIRECTED_SEEDS.from }, DIRECTED_SEEDS.from]) {
    assertThrows(() => planOf(seeds), RangeError);
  }
  assertEquals(right(fuzzOptions.seeds.parse("5000000001..5000000003")), [directed(3)]);
  assertEquals(fuzzOptions.seeds.parse("1..5000000001")._tag, "Left");
});

releaseTest("the summary of a count omits its directed schedule, and says what that reached", async () => {
  const [counted, listed] = [await fuzzRaft(withCalls(), { seeds: 1 }), await fuzzRaft(withCalls(), { seeds: [1] })];
  assertEquals({ ...counted, coverage: "" }, { ...listed, coverage: "" });
  assertMatch(counted.coverage ?? "", /1 directed schedule reached: .*a late append.* Not reached: .*a late snapshot/);
  assertNotMatch(listed.coverage ?? "", /directed/);
});

for (const [name, create] of Object.entries({ calls: withCalls(), messages: withMessages({ hasEmptyEntry: true }) })) {
  releaseTest(`a correct Raft with ${name} passes directed schedules, which reach every situation`, async () => {
    const { coverage = "", unchecked } = await fuzzRaft(create, {
      seeds: directed(times(40, 5)),
      exerciseSnapshots: true,
    });
    assertEquals(unchecked, []);
    assertNotMatch(coverage, /Not reached/);
  });
}

releaseTest("a directed schedule is shrunk, and its number repeats it", async () => {
  const create = withMessages({ bug: "clears its vote as it steps down" });
  const run = (seeds: { from: number; to: number } | number[]): Promise<FuzzFailure> =>
    assertRejects(() => fuzzRaft(create, { seeds }), FuzzFailure);
  const { log, message, seed } = await run(directed(4));
  assertMatch(message, /shrunk from \d+ events to 1?\d\./);
  assertEquals((await run([seed])).log, log);
});

releaseTest("a voter is asked by three rivals, although their calls have failed by then", async () => {
  const create = withCalls({ bug: "saves a vote only with a new term" });
  assertEquals((await assertRejects(() => fuzzRaft(create, { seeds: directed(4) }), FuzzFailure)).rule, "two-votes");
});

/** The faults that the nodes can observe in the first directed schedules. */
async function observedFaults(without: readonly ("delays" | "duplicates" | "partitions" | "restarts" | "snapshots")[]) {
  const seen = new Set<string>();
  const links = new Map<string, { sent: number; readonly received: number[] }>();
  let runs = 0;
  const create = (host: RaftHost): CompactingNode => {
    if (host.id === 1 && host.clock.now() === 0) runs++;
    // The three trials and the idle run come first.
    const note = (fault: string): unknown => runs > 4 && seen.add(fault);
    const linkOf = (from: number, to: number) => {
      const key = `${runs} ${from} ${to}`;
      return links.get(key) ?? links.set(key, { sent: 0, received: [] }).get(key)!;
    };
    if (host.clock.now() > 0) note("restarts");
    const send: RaftHost["send"] = (to, message) => host.send(to, { ...message!, serial: ++linkOf(host.id, to).sent });
    const node = withMessages()({ ...host, send });
    return {
      ...node,
      compact: (index, snapshot) => (note("snapshots"), node.compact(index, snapshot)),
      receive({ serial, ...message }, from) {
        const { received } = linkOf(from, host.id);
        const newest = Math.max(0, ...received);
        if (received.includes(serial)) note("duplicates");
        else if (serial < newest) note("delays");
        else if (serial > newest + 1) note("partitions");
        received.push(serial);
        return node.receive(message, from);
      },
    };
  };
  await fuzzSubject({ create }, { seeds: directed(3), exerciseSnapshots: true, without });
  return [...seen].sort();
}

releaseTest("a directed schedule uses no fault that is omitted", async () => {
  assertEquals(await observedFaults(["delays", "restarts"]), ["duplicates", "partitions", "snapshots"]);
  assertEquals(await observedFaults(["duplicates", "snapshots"]), ["delays", "partitions", "restarts"]);
  assertEquals(await observedFaults(["partitions", "restarts"]), ["duplicates", "snapshots"]);
});
