// The runs of `whileLeader` do not overlap when leadership moves on purpose, and waiting for one is bounded.
import { assertEquals, assertGreaterOrEqual, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../../effects/base/clock/clock.ts";
import * as raft from "../../../../effects/mod.ts";

type Node = raft.RaftNode<null, null, null | undefined, number>;

interface Handover {
  /** From the end of the first run, and from the move, to the start of the second run. */
  readonly afterReturnMs: number;
  readonly afterMoveMs: number;
}

/** Each run ends with `finish`, once `move` has been called with the first leader, and has aborted it. */
async function handOver(
  move: (leader: Node) => unknown,
  finish: (node: Node, clock: raft.Clock) => Promise<unknown>,
): Promise<Handover> {
  const [clock, random] = [new raft.SimulatedClock(), raft.seededRandom(1)];
  const network = raft.memoryNetwork(clock, random);
  const nodes: readonly Node[] = await clock.waitFor(Promise.all([1, 2, 3].map((id) =>
    raft.startNode({
      id,
      clock,
      random,
      cluster: { 1: "n1", 2: "n2", 3: "n3" },
      logger: raft.silentLogger,
      storage: raft.memoryStorage(),
      transport: network.transport(`n${id}`),
      stateMachine: raft.stateMachineOf({ initial: 0, apply: (state: number, _: null) => [state, null] }),
    })
  )));
  const starts: { readonly node: Node; readonly at: number }[] = [];
  let returnedAt = Infinity;
  const loops = nodes.map(async (node) => {
    const work = async (signal: AbortSignal): Promise<void> => {
      const isFirst = starts.push({ node, at: clock.now() }) === 1;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      if (!isFirst) return;
      await finish(node, clock);
      returnedAt = clock.now();
    };
    while (E.isRight(await node.whileLeader(work)));
  });
  await clock.runUntil(() => starts.length === 1, 10_000);
  const movedAt = clock.now();
  move(starts[0].node);
  await clock.runUntil(() => starts.length === 2, 10_000);
  const result = { afterReturnMs: starts[1].at - returnedAt, afterMoveMs: starts[1].at - movedAt };
  await clock.waitFor(Promise.all([...nodes.map((node) => node.close()), ...loops]));
  return result;
}

const MOVES: Readonly<Record<string, (leader: Node) => unknown>> = {
  "a transfer": (leader) => leader.transferLeadership(),
  "a close": (leader) => leader.close(),
};

for (const [name, move] of Object.entries(MOVES)) {
  Deno.test(`after ${name}, the next run of whileLeader starts as soon as the last one has returned`, async () => {
    const { afterReturnMs } = await handOver(move, (_, clock) => wait(2_000, clock));
    assertGreaterOrEqual(afterReturnMs, 0);
    assertLess(afterReturnMs, 100);
  });

  Deno.test(`after ${name}, a run of whileLeader that does not return delays the next by five seconds`, async () => {
    const { afterMoveMs } = await handOver(move, (node) => node.stopped);
    assertEquals(Math.floor(afterMoveMs / 500), 10);
  });
}
