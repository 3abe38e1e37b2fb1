// Checks the inputs and states of the simulated state machines.
import * as O from "fp-ts/lib/Option.js";
import { describeEntry } from "../../../../effects/checks/entries.ts";
import { holds } from "../../../../effects/checks/invariants/logs.ts";
import { type Check, violated } from "../check.ts";

/**
 * State machines that have applied the log up to the same index are in the same state (§5.4.3), also after a snapshot.
 */
export function statesAgree(): Check {
  const name = "State machines agree";
  const digests = new Map<number, { digest: number; by: number }>();
  return {
    name,
    applied({ id, digest, machine: { index } }) {
      const first = digests.get(index);
      if (first === undefined) digests.set(index, { digest, by: id });
      else if (first.digest !== digest) {
        violated(name, `${first.by} and ${id} differ in what they applied up to ${index}`);
      }
    },
  };
}

/** Committed entries reach the state machine once, in order, only when durable, and never across a missing snapshot. */
export function appliesAreContiguous(): Check {
  const name = "Entries are handed over once, in order, and durable";
  return {
    name,
    handed(work, { id, disk, handed, node }) {
      if ("data" in work) {
        if (disk.snapshot?.index !== work.index) violated(name, `${id} restores a snapshot that is not durable`);
        if (work.index <= handed) violated(name, `${id} goes from ${handed} back to ${work.index}`);
        return;
      }
      if (work.length === 0) violated(name, `node ${id} emitted an Apply without entries`);
      if (node !== null && O.isSome(node.pendingSnapshot)) violated(name, `${id} applies while a snapshot is pending`);
      let expected = handed;
      for (const entry of work) {
        expected++;
        if (entry.index !== expected) violated(name, `node ${id} applied index ${entry.index}, expected ${expected}`);
        if (entry.index >= disk.log.first && holds(disk.log, entry)) continue;
        violated(name, `node ${id} applied ${describeEntry(entry)}, which is not on its disk`);
      }
    },
  };
}

/** A node and its state machine have the same configuration at the same applied index. */
export function configurationsAgree(): Check {
  const name = "Node and state machine agree on the configuration";
  return {
    name,
    acted(world) {
      for (const { id, node, machine } of world.hosts) {
        if (node === null || node.applied !== machine.index || O.isSome(node.pendingSnapshot)) continue;
        const { configuration } = machine;
        for (const part of ["voters", "votersOutgoing", "learners", "learnersNext"] as const) {
          if (String(node.configuration[part]) === String(configuration[part])) continue;
          const what = `[${node.configuration[part]}] and its state machine [${configuration[part]}]`;
          violated(name, `the ${part} of ${id} are ${what}`);
        }
      }
    },
  };
}
