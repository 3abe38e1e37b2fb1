/** `start` keeps the nodes of a cluster running. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { Supervisor } from "../../../effects/cli/cluster/supervisor.ts";
import type { ChildNode, NodeExit } from "../../../effects/cli/cluster/child_node.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";

/** A child node controlled by the test. */
class FakeNode implements ChildNode {
  readonly #ready = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<NodeExit>();
  readonly ready = this.#ready.promise;
  readonly ended = this.#ended.promise;
  readonly #id: number;

  constructor(id: number) {
    this.#id = id;
  }

  run(): void {
    this.#ready.resolve();
  }

  end(code: number): void {
    this.#ended.resolve({ id: this.#id, code, log: "", error: "", signal: null });
  }

  readonly pid = 0;
  readonly stop = (): void => this.end(0);
}

function supervise(count: number) {
  const clock = new SimulatedClock();
  const said: string[] = [];
  const nodes: FakeNode[][] = Array.from({ length: count }, () => []);
  const starts = nodes.map((lives, i) => (): ChildNode => {
    const node = new FakeNode(i + 1);
    lives.push(node);
    return node;
  });
  const describe = ({ code, id }: NodeExit): string => `${id} ended with ${code}.`;
  return {
    clock,
    nodes,
    said,
    supervisor: new Supervisor(starts, { clock, describe, print: (line) => said.push(line) }),
  };
}

Deno.test("a node that exits is restarted while the others keep running", async () => {
  const { clock, nodes, said, supervisor } = supervise(3);
  for (const [node] of nodes) node.run();
  assertEquals(await supervisor.started, O.none);
  nodes[2][0].end(0);
  await clock.advance(1_000);
  assertEquals(said.splice(0), ["3 ended with 0.\nThe other nodes keep running. Restarting node 3 in 3 s."]);
  await clock.advance(5_000);
  assertEquals(nodes.map((lives) => lives.length), [1, 1, 2]);
  nodes[2][1].run();
  await clock.advance(0);
  assertEquals(said.splice(0), [`Node 3 is running again, with pid ${supervisor.pids[2]}.`]);
  assertEquals((await supervisor.stop()).map(({ id }) => id), [1, 2, 3]);
  assertEquals(said, []);
});

Deno.test("a grace period lets nodes exit on their own, and only the others are signalled", async () => {
  const { clock, nodes: [[quick], [stuck]], supervisor } = supervise(2);
  quick.run();
  stuck.run();
  await supervisor.started;
  const ends = supervisor.stop("SIGTERM", 30_000);
  await clock.advance(29_000);
  quick.end(7); // a signal would have ended it with 0
  await clock.advance(1_000);
  assertEquals((await ends).map(({ code }) => code), [7, 0]);
});

Deno.test("restarts of a failing node back off without affecting the others", async () => {
  const { clock, nodes: [[first], lives], said, supervisor } = supervise(2);
  first.run();
  lives[0].run();
  await supervisor.started;
  lives[0].end(1);
  for (let tries = 1; tries < 7; tries++) {
    await clock.runUntil(() => lives.length > tries, 120_000);
    lives[tries].end(2);
  }
  await clock.advance(1_000);
  const pauses = said.map((line) => Number(/in (\d+) s/.exec(line)?.[1]));
  assertEquals(pauses, [3, 6, 12, 24, 48, 60, 60]);
  assertEquals((await supervisor.stop()).map(({ id }) => id), [1]);
});

Deno.test("a node that exits during startup is not restarted", async () => {
  const { clock, nodes, said, supervisor } = supervise(2);
  nodes[0][0].run();
  nodes[1][0].end(2);
  assertEquals(O.map(({ id }: NodeExit) => id)(await supervisor.started), O.some(2));
  await clock.advance(100_000);
  assertEquals((await supervisor.stop()).map(({ code }) => code), [0, 2]);
  assertEquals([nodes[1].length, said], [1, []]);
});
