import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { CommandMerging } from "../../../../effects/machine/state_machine.ts";
import type { ProposeError } from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { CounterNode } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { ledByNode1 } from "../faults.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Merges additions, but not subtractions. */
const MERGING: CommandMerging<number, number> = {
  sizeOf: (by) => by < 0 ? null : 8,
  merge: sum,
  split: (total, commands) => commands.map((_, i) => total - sum(commands.slice(i + 1))),
};

/** Runs `propose` on a node. Returns each reply or error name, and the commands that reached the state machine. */
async function run(
  id: number,
  propose: (node: CounterNode) => Promise<Either<ProposeError, number>>[],
  merging = MERGING,
) {
  const machines = [1, 2, 3].map(() => Object.assign(new Counter(), { merging }));
  const cluster = await ledByNode1((id) => ({ stateMachine: machines[id - 1] }));
  const results = await cluster.waitFor(Promise.all(propose(cluster.node(id))));
  assertEquals(cluster.node(id).status().waiting, 0);
  await cluster.close();
  const replies = results.map(E.getOrElseW((error) => error.type === "Rejected" ? error.reason : error.type));
  return { replies, applied: machines[id - 1].added.slice(1) };
}

describe("command merging", LANDING, () => {
  for (const [id, role] of [[1, "leader"], [2, "follower"]] as const) {
    it(`merges adjacent commands in order on a ${role}`, async () => {
      assertEquals(await run(id, (node) => [1, 2, -1, 3, 4].map((by) => node.propose(by))), {
        replies: [1, 3, 2, 5, 9],
        applied: [3, -1, 7],
      });
    });
  }

  it("keeps commands with a key or a different timeout apart", async () => {
    const options = [{}, { idempotencyKey: "k" }, {}, { timeoutMs: 100 }];
    assertEquals((await run(1, (node) => options.map((each) => node.propose(1, each)))).applied, [1, 1, 1, 1]);
  });

  it("limits the size of a merged command", async () => {
    assertEquals((await run(1, (node) => Array.from({ length: 300 }, () => node.propose(1)))).applied, [256, 44]);
  });

  it("leaves out a command that is aborted while queued", async () => {
    const result = await run(1, (node) => {
      const controller = new AbortController();
      const proposed = [node.propose(1), node.propose(10, { signal: controller.signal }), node.propose(2)];
      controller.abort();
      return proposed;
    });
    assertEquals(result, { replies: [1, "Aborted", 3], applied: [3] });
  });

  it("does not fail the neighbors of an invalid command", async () => {
    assertEquals((await run(1, (node) => [1, NaN, 2].map((by) => node.propose(by)))).replies, [1, "InvalidRequest", 3]);
  });

  it("reports Unknown if split returns too few replies", async () => {
    const result = await run(1, (node) => [node.propose(1), node.propose(2)], { ...MERGING, split: () => [] });
    assertEquals(result, { replies: ["Unknown", "Unknown"], applied: [3] });
  });
});
