import { assertEquals } from "@std/assert";
import { afterCrash, afterFinishing, NO_STRIKES, stuckIndex } from "../../../core/runaways/strikes.ts";
import {
  declarationOf,
  doubtfulIndexes,
  type Electorate,
  type Knowledge,
  type RunawayDeclaration,
  verdictOn,
} from "../../../core/runaways/verdict.ts";

const INDEX = 7;
const NOTHING: RunawayDeclaration = { stuck: [], failed: [], finished: [] };

/** Node 1, before the command. `peers` names the list in which each peer has the command, from node 2 on. */
function knowing(own: Partial<Knowledge>, ...peers: readonly (keyof RunawayDeclaration)[]): Knowledge {
  const declarations = new Map(peers.map((list, i) => [i + 2, { ...NOTHING, [list]: [INDEX] }]));
  return { id: 1, stuckAt: 0, abandoned: [], voted: 6, confirmed: 6, compacted: 0, peers: declarations, ...own };
}

const STUCK = { stuckAt: INDEX };

function verdict(knowledge: Knowledge, electorate: Partial<Electorate> = {}): string {
  assertEquals(doubtfulIndexes(knowledge).includes(INDEX), true);
  return verdictOn(knowledge, INDEX, { voters: [1, 2, 3], outgoing: [], hasWaited: true, ...electorate });
}

Deno.test("a node is stuck after a hang, or after two crashes in the same command", () => {
  const inBatch = afterCrash(NO_STRIKES, { first: 5, last: 9, isHung: false });
  const atCommand = afterFinishing(afterFinishing(inBatch, 5), 6);
  const crashAt = (index: number) => ({ first: index, last: index, isHung: false });
  const histories = [
    afterCrash(NO_STRIKES, { ...crashAt(7), isHung: true }),
    afterCrash(atCommand, crashAt(7)),
    inBatch,
    afterCrash(NO_STRIKES, crashAt(7)),
    afterCrash(atCommand, crashAt(6)),
    afterCrash(atCommand, { first: 5, last: 9, isHung: false }),
    afterFinishing(afterCrash(atCommand, crashAt(7)), 7),
  ];
  assertEquals(histories.map(stuckIndex), [7, 7, 0, 0, 0, 0, 0]);
});

Deno.test("a command is given up only if a majority of the voters is stuck in it", () => {
  assertEquals([knowing(STUCK), knowing({}, "stuck")].map((one) => verdict(one)), ["Wait", "Run"]);
  assertEquals([knowing(STUCK, "stuck"), knowing({}, "stuck", "stuck")].map((one) => verdict(one)), [
    "Abandon",
    "Abandon",
  ]);
  assertEquals(verdict(knowing(STUCK, "stuck"), { voters: [1, 3, 4] }), "Wait", "node 2 is a learner");
  assertEquals(verdict(knowing(STUCK, "stuck"), { outgoing: [1, 4, 5] }), "Wait");
});

Deno.test("a node first waits for the answers of its peers, unless all voters are stuck", () => {
  const early = { hasWaited: false };
  assertEquals([knowing(STUCK, "stuck"), knowing({}, "stuck")].map((one) => verdict(one, early)), ["Wait", "Wait"]);
  assertEquals(verdict(knowing(STUCK, "stuck", "stuck"), early), "Abandon");
  assertEquals(verdict(knowing(STUCK), { ...early, voters: [1] }), "Abandon");
});

Deno.test("a command that has the node's own vote, or that a peer has finished, is never given up", () => {
  assertEquals(verdict(knowing({ ...STUCK, voted: INDEX }, "stuck", "stuck")), "Run");
  assertEquals(verdict(knowing(STUCK, "stuck", "finished")), "Run");
  assertEquals(declarationOf(knowing({ ...STUCK, voted: INDEX })), NOTHING);
  assertEquals(declarationOf(knowing(STUCK, "finished")), NOTHING);
  assertEquals(declarationOf(knowing({ voted: INDEX }, "stuck")), { ...NOTHING, finished: [INDEX] });
});

Deno.test("a replay repeats the node's own failure, and a late member follows a confirmed one", () => {
  const failed = { abandoned: [INDEX], voted: 9 };
  assertEquals(verdict(knowing(failed, "finished")), "Abandon");
  assertEquals(verdict(knowing({}, "failed", "finished"), { hasWaited: false }), "Abandon");
  assertEquals(declarationOf(knowing(failed, "stuck")), { ...NOTHING, stuck: [INDEX] });
  const confirmed = { ...failed, confirmed: 9 };
  const compacted = { ...confirmed, compacted: 8 };
  assertEquals([knowing(confirmed), knowing(compacted), knowing(compacted, "stuck")].map(declarationOf), [
    { ...NOTHING, failed: [INDEX] },
    NOTHING,
    { ...NOTHING, failed: [INDEX] },
  ]);
});
