import { assert, assertEquals, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { type Message, type Node, type Step, step } from "../../../core/mod.ts";
import { firstDifference, reducersDiffer } from "../../../effects/debugger/edit/first_difference.ts";
import { forkRun } from "../../../effects/debugger/edit/fork.ts";
import { runOf, stepsOf } from "../../../effects/recording/run.ts";
import { singleNodeRun } from "../../recording/node_runs.ts";

const NODE_RUN = singleNodeRun({ commands: 200 });
const RUN = runOf(NODE_RUN.first, NODE_RUN.steps.map(({ message }) => message));

Deno.test("a run does not differ from itself or from a copy", () => {
  assertEquals(firstDifference(RUN, RUN), null);
  assertEquals(firstDifference(RUN, copyRun()), null);
  assertEquals(reducersDiffer(RUN, step), null);
});

Deno.test("a different initial state is the first difference", () => {
  const other = { ...RUN, node: { ...RUN.node, term: 3 } };
  const found = firstDifference(RUN, other);
  assertEquals(found?.what === "start" && found.differences, [{ path: "node.term", expected: 0, actual: 3 }]);
});

Deno.test("a changed input and a shorter run are located", () => {
  const edited = forkRun(RUN, { at: 60, edit: new Map([[77, { type: "Beat" } as const]]) });
  const found = firstDifference(RUN, edited);
  assertEquals(found?.what === "input" && [found.step, found.messages[1].type], [77, "Beat"]);
  const shorter = forkRun(RUN, { at: 60, drop: [RUN.inputs.length] });
  assertEquals(firstDifference(RUN, shorter), { what: "length", step: RUN.inputs.length, longer: "first" });
  assertEquals(firstDifference(shorter, RUN), { what: "length", step: RUN.inputs.length, longer: "second" });
});

Deno.test("a diverging reducer is located at its first wrong step", () => {
  const changes: readonly ((outcome: Step) => Step)[] = [
    ([node, outbox]) => [{ ...node, electionElapsed: node.electionElapsed + 1 }, outbox],
    ([node, outbox]) => [{ ...node, vote: O.none }, outbox],
    ([node, outbox]) => [node, [...outbox, { type: "SnapshotWanted", to: 2 }]],
    ([node, outbox]) => [{ ...node, timeout: O.some(99) }, outbox],
  ];
  for (const at of [1, 2, 100, RUN.inputs.length]) {
    for (const change of changes) {
      let count = 0;
      const found = reducersDiffer(
        RUN,
        (node, message) => ++count === at ? change(step(node, message)) : step(node, message),
      );
      assertEquals(found?.what === "outcome" && found.step, at);
      assert(found?.what === "outcome", `${found?.what}`);
      assertGreater(found.differences.length, 0);
    }
  }
});

Deno.test("a reducer that throws is an error at its step", () => {
  let count = 0;
  const found = reducersDiffer(RUN, (node: Node, message: Message): Step => {
    if (++count === 5) throw new Error("it does not like this");
    return step(node, message);
  });
  assertEquals(found?.what === "error" && [found.step, found.error], [5, "Error: it does not like this"]);
});

Deno.test("two runs are compared with the given reducer", () => {
  let count = 0;
  const counted = (node: Node, message: Message): Step => {
    count++;
    return step(node, message);
  };
  assertEquals(firstDifference(RUN, copyRun(), counted), null);
  assertEquals(count, 2 * RUN.inputs.length);
});

/** A deep copy of the run. */
function copyRun(): typeof RUN {
  const inputs = [...stepsOf(RUN)].map(({ message, ms }) => ({ ms, message: { ...message } }));
  return { ...RUN, node: { ...RUN.node }, inputs };
}
