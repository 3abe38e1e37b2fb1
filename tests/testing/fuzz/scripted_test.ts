/** Scripted schedules have four nodes where they can, and warn about delays without failing or blaming a correct Raft. */
import {
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { fuzzOptions } from "../../../effects/cli/testing/fuzz_options.ts";
import { SCRIPT_COUNT, SCRIPTED_SEEDS } from "../../../effects/testing/fuzz/directed/scripts.ts";
import { fuzzRaft, fuzzSubject, planOf, WARNINGS } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { isFullRun, times } from "../../support/times.ts";
import { CORRECT_RAFTS } from "./correct_rafts.ts";
import { withMessages } from "./paper_raft.ts";

function scripted(count: number): { readonly from: number; readonly to: number } {
  return { from: SCRIPTED_SEEDS.from, to: SCRIPTED_SEEDS.from + count - 1 };
}

Deno.test("a count adds scripted schedules once it includes a cluster of five, and their numbers work like seeds", () => {
  assertEquals([2, 3, 21, 100, 200].map((count) => planOf(count).added.at(1)), [
    undefined,
    scripted(1),
    scripted(7),
    scripted(11),
    scripted(22),
  ]);
  assertEquals(planOf(scripted(3)), { listed: [scripted(3)], added: [] });
  assertEquals(right(fuzzOptions.seeds.parse("6000000001..6000000003")), [scripted(3)]);
  assertThrows(() => planOf([6_000_000_000]), RangeError);
  assertEquals(fuzzOptions.seeds.parse("5000000001..6000000001")._tag, "Left");
});

for (const { create, isPartlyChecked = false, name, options, size = 4 } of CORRECT_RAFTS) {
  releaseTest(`fuzzRaft raises nothing for a correct Raft that ${name}`, async () => {
    for (const seeds of [scripted(times(5, 1) * SCRIPT_COUNT), isFullRun ? 20 : [1, 2, 3]]) {
      const summary = await fuzzSubject({ create }, { ...options, seeds });
      assertEquals(WARNINGS.get(summary), [], summary.coverage);
      if (!isPartlyChecked) assertEquals(summary.unchecked, []);
      if (!Array.isArray(seeds)) assertStringIncludes(summary.coverage ?? "", `ran with ${size} nodes`);
    }
  });
}

landingTest("a warning has its proof, goes to the console and the coverage, and stays out of unchecked", async () => {
  const { warn } = console;
  const printed: unknown[] = [];
  console.warn = (text) => printed.push(text);
  try {
    const create = withMessages({ bug: "ignores the term of a response" });
    const { coverage = "", unchecked } = await fuzzRaft(create, { seeds: [6_000_000_002] });
    const warning = coverage.slice(coverage.indexOf("\n") + 1);
    assertEquals([unchecked, printed], [[], [warning]]);
    assertMatch(
      warning,
      /^Warning \(higher-term-ignored\): in seed 6000000002 with 4 nodes, node \d still leads term 1/,
    );
    assertMatch(warning, /\{"term":2,"success":false.*\{"term":1,"leaderId"/s);
  } finally {
    console.warn = warn;
  }
});

landingTest("scripted schedules keep a stated number of nodes, and try no other", async () => {
  const sizes = new Set<number>();
  const create = (host: RaftHost): FuzzedNode => (sizes.add(host.peers.length + 1), withMessages()(host));
  await fuzzSubject({ create }, { seeds: scripted(1), nodes: 5 });
  assertEquals([...sizes], [5]);
});

landingTest("a scripted schedule uses no fault that is omitted, and no command with electionsOnly", async () => {
  const options = { seeds: scripted(SCRIPT_COUNT), electionsOnly: true };
  const without = ["partitions", "duplicates", "delays", "restarts"] as const;
  const { coverage = "" } = await fuzzSubject({ create: withMessages() }, { ...options, without });
  assertMatch(coverage, /^Exercised: elections\. /);
});

landingTest("a gap that only an added scripted schedule has stays out of unchecked", async () => {
  const create = (host: RaftHost): FuzzedNode => {
    if (host.peers.length !== 3) return withMessages()(host);
    const renamed = (message: unknown, from: string, to: string): unknown =>
      JSON.parse(JSON.stringify(message).replaceAll(from, to));
    const node = withMessages()({
      ...host,
      send: (to, message) => host.send(to, renamed(message, "prevLog", "anchor")),
    });
    return { ...node, receive: (message, from) => node.receive(renamed(message, "anchor", "prevLog"), from) };
  };
  const added = await fuzzSubject({ create }, { seeds: 3 });
  assertEquals(added.unchecked, []);
  assertMatch(added.coverage ?? "", /rules were skipped in seed 6000000001/);
  const listed = await fuzzSubject({ create }, { seeds: scripted(1) });
  assertMatch(listed.unchecked.join(), /anchorIndex.*was not recognized/);
  assertNotMatch(listed.coverage ?? "", /skipped/);
});

landingTest("half of four nodes may commit unless that size was asked for, but may never elect", async () => {
  const [safe, seeds] = [withMessages({ commitsWithHalf: true }), scripted(times(2 * SCRIPT_COUNT, 3))];
  assertEquals((await fuzzRaft(safe, { seeds })).unchecked, []);
  await assertRejects(() => fuzzRaft(safe, { seeds, nodes: 4 }), Error, "commit-without-majority");
  const unsafe = withMessages({ commitsWithHalf: true, bug: "wins with half of the votes" });
  await assertRejects(() => fuzzRaft(unsafe, { seeds }), Error, "leader");
});
