// One machine in both shells: equal results, the guide's rolling deploy, and the reference's move.
import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import fc from "fast-check";
import { pathToFileURL } from "node:url";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { checkMachine } from "../../../effects/logs/public.ts";
import { assertExplored, explore } from "../../../effects/testing/explore/mod.ts";
import { simulate } from "../../../effects/testing/sim/simulate.ts";
import { type Random, stateMachineOf } from "../../../mod.ts";
import { saveServiceGuide } from "../../examples/service_guide.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { commandsOf, inPlace, jsonOf, type Machine, storing } from "../check/machines.ts";
import { codeBlocksOf } from "../../host/manual_programs.ts";
import { IDS, inShell, SHELLS } from "./shells.ts";

const MACHINES: readonly Machine[] = [
  storing((command) => command),
  { initial: [], apply: (list, { n }) => [[...list, n], list], commandCodec: jsonOf() },
  inPlace(
    new Map<string, number>(),
    (map, { key, n }) => new Set(map.set(key, n + (map.get(key) ?? 0)).values()),
    jsonOf((map) => [...map], (pairs) => new Map(pairs)),
  ),
];

Deno.test("both shells give the same replies and states, across restarts and snapshots", async () => {
  const step = fc.record({
    id: fc.constantFrom(...IDS),
    commands: fc.array(fc.constantFrom(...commandsOf(30)), { minLength: 1, maxLength: 6 }),
    event: fc.constantFrom("none", "snapshot", "restart", "lag"),
  });
  const steps = fc.array(step, { minLength: 3, maxLength: 8 });
  const property = fc.asyncProperty(fc.constantFrom(...MACHINES), steps, async (machine, steps) => {
    const run = (name: typeof SHELLS[number]) =>
      inShell(name, machine, async ({ members, start }) => {
        const seen: unknown[] = [await members[1].read().then(structuredClone)]; // founding needs all founders
        for (const { commands, event, id } of steps) {
          const other = id % 3 + 1;
          if (event === "lag") await members[other].close();
          await members[id].read(); // waits for a leader
          seen.push(await Promise.all(commands.map(members[id].propose)));
          if (event === "snapshot" || event === "lag") await members[id].snapshot();
          if (event === "lag") await members[other % 3 + 1].snapshot();
          if (event === "restart" || event === "lag") await start(other, machine);
          for (const one of IDS) seen.push(structuredClone(await members[one].read()));
        }
        return seen;
      });
    assertEquals(await run("startNode"), await run("startHost"));
  });
  await fc.assert(property, { seed: 1, numRuns: times(200, 10) });
});

type Auction = HostMachine<{ bids?: number }, object, unknown>;

async function releasesOfGuide(): Promise<Record<"first" | "switched" | "unswitched", Auction>> {
  const directory = saveServiceGuide();
  const load = async (file: string): Promise<Auction> =>
    (await import(pathToFileURL(`${directory}/${file}`).href)).auction;
  const { apply: applyFirst, commandCodec, initial } = await load("auction.ts");
  const first = { apply: applyFirst, commandCodec, initial };
  const switched = await load("counting.ts");
  const apply: Auction["apply"] = (state, command, index) => {
    const [next, reply] = first.apply(state, command, index);
    return [reply === "accepted" ? { ...next, bids: (next.bids ?? 0) + 1 } : next, reply];
  };
  return { first, switched, unswitched: { ...first, apply } };
}

for (const name of SHELLS) {
  Deno.test(`a rolling deploy under ${name} keeps replicas equal only with the manual's switch`, async () => {
    const { first, switched, unswitched } = await releasesOfGuide();
    const deploy = (next: Auction) =>
      inShell(name, first, async ({ log, members, start }) => {
        const lot = await members[1].propose({ type: "open", seconds: 60, time: 0 });
        let amount = 0;
        const bid = (at: number) =>
          members[at].propose({ type: "bid", id: lot, bidder: "a", amount: ++amount, time: 1 });
        for (const id of IDS) {
          await bid(id);
          await members[id].snapshot();
          await start(id, next);
          await bid(id);
        }
        const oldLog = log();
        if (next === switched) await members[1].propose({ type: "upgrade" });
        await bid(1);
        if (next === switched) await members[2].propose({ type: "upgrade" }); // every node proposes it
        await start(1, next); // replays the switch
        return { oldLog, counts: await Promise.all(IDS.map(async (id) => (await members[id].read()).bids)) };
      });
    const { counts, oldLog: log } = await deploy(switched);
    assertEquals(counts, [1, 1, 1]);
    assertEquals((await deploy(unswitched)).counts, [6, 4, 2]);
    if (name === "startNode") return;
    assertEquals(checkMachine(switched, { log }).snapshots, 3);
    assertThrows(() => checkMachine(unswitched, { log }), Error, "state.bids");
  });
}

for (const [from, to] of [SHELLS, SHELLS.toReversed()]) {
  Deno.test(`a service moves from ${from} to ${to} with its state, and repeats no index`, async () => {
    const machine: HostMachine<number[], null, number> = { initial: [], apply: (ids, _, id) => [[...ids, id], id] };
    const [saved, applied] = await inShell(from, machine, async ({ members }) => {
      for (const id of IDS) await members[id].propose(null);
      return [await members[1].read(), members[1].applied()] as const;
    });
    const [code] = codeBlocksOf("docs/reference/machines.md", "The two shells");
    const moved: typeof machine = new Function("machine, saved, applied", `${code} return moved`)(
      machine,
      saved,
      applied,
    );
    await inShell(to, moved, async ({ members, start }) => {
      const id = await members[1].propose(null);
      assertGreater(id, saved[2]);
      await start(2, moved);
      assertEquals(await members[2].read(), [...saved, id]);
    });
  });
}

/** Uses its index and the time, updates a command in its state, and has replies that are not JSON. */
const DEMANDING: HostMachine<{ n: number }[], { n: number }, unknown> = {
  initial: [{ n: 0 }],
  apply([last], command, index) {
    last.n += index;
    return [[command, last], [last, undefined, 1n][command.n % 3]];
  },
};

releaseTest("simulate and explore pass a machine that uses its index and keeps its commands", async () => {
  const command = (random: Random) => ({ n: Math.floor(9 * random.next()) });
  for (const withTime of [undefined, ({ n }: { n: number }, time: number) => ({ n, time })]) {
    const app = { machine: () => stateMachineOf(DEMANDING, { withTime }), command, query: () => null };
    const { requests } = await simulate(app, { seeds: times(30, 1), seconds: times(30, 5), shrinkRuns: 0 });
    assertGreater(requests.answered, 0);
  }
  const app = { machine: () => stateMachineOf(DEMANDING), command: () => ({ n: 0 }) };
  assertExplored(await explore({ nodes: 1, terms: 2, proposals: 2, crashes: 1 }, { app }));
});
