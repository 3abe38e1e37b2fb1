// Checks that successive states share structure, so that keeping all of them is cheap.
import { assert } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { type Message, type Node, type NodeId, step } from "../../core/mod.ts";
import { record } from "./bench/recorded_run.ts";

const VOTERS: readonly NodeId[] = [1, 2, 3];
const LIMIT = 375;

describe("The retained states of a replication run", () => {
  const { first, inputs } = record({ proposals: 500, batchSize: 1 });
  for (const id of VOTERS) {
    it(`take at most ${LIMIT} bytes each on node ${id}`, () => {
      const messages = inputs.filter(({ to }) => to === id).map(({ message }) => message);
      const bytes = bytesOf(first[id], statesOf(first[id], messages)) / messages.length;
      assert(bytes <= LIMIT, `they take ${bytes.toFixed(1)}`);
    });
  }
});

function statesOf(first: Node, messages: readonly Message[]): readonly Node[] {
  let node = first;
  return messages.map((message) => node = step(node, message)[0]);
}

// Estimates the V8 heap bytes that `states` add to `first`: 8 per field, plus a header of 3 words per object or 6 per
// array. Payloads belong to the host and are excluded.
function bytesOf(first: Node, states: readonly Node[]): number {
  const seen = new Set<unknown>();
  const add = (value: unknown): number => {
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || seen.has(value)) return 0;
    seen.add(value);
    const members = Object.values(value);
    return members.reduce((sum, member) => sum + add(member), 8 * (members.length + (Array.isArray(value) ? 6 : 3)));
  };
  add(first);
  return states.reduce((sum, state) => sum + add(state), 0);
}
