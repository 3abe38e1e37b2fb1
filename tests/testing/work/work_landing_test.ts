// Neither shell does more work than its commands, its options and the injected faults explain.
import { assertEquals } from "@std/assert";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { noWork, type Work } from "./bounds.ts";
import { meteredHosts } from "./metered_hosts.ts";
import { meteredNodes } from "./metered_nodes.ts";
import { runRounds } from "./rounds.ts";

for (const [name, shell] of Object.entries({ startNode: meteredNodes, startHost: meteredHosts })) {
  landingTest(`the work of ${name} is bounded`, async () => {
    const works: Work[] = [];
    for (let seed = 1; seed <= times(200, 6); seed++) works.push(...await runRounds(shell, seed));
    const kinds = Object.keys(noWork()) as (keyof Work)[];
    assertEquals(kinds.filter((kind) => works.every((work) => work[kind] === 0)), [], "work that was never counted");
  });
}
