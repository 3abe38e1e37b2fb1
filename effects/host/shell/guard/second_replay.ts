// Replays the log once more on another replica, to learn whether the machine is deterministic. A host does this only if its
// first replay has given other replies than before, or before it stops at a split.
import { equalBytes } from "../../../../core/bytes.ts";
import { isConfChange } from "../../../../core/entry.ts";
import { O } from "../../../../core/fp_ts.ts";
import { isSameState, type Mark } from "../../../../core/marks/mark.ts";
import type { Node } from "../../../../core/node.ts";
import { finish } from "../../../base/steps.ts";
import { EXACT_INITIAL } from "../../../machine/initial.ts";
import type { HostMachine } from "../../../machine/machine_types.ts";
import { ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import { hashReplica } from "../../../machine/marks/state_marks.ts";
import { inOtherEnvironment } from "../../../machine/marks/trail_check.ts";
import { MachineReplica } from "../../../machine/replica.ts";
import { snapshotIndex } from "../snapshots.ts";

/** Whether the log rebuilds the state of `mark`. */
export function isReproduced(machine: HostMachine<unknown, unknown, unknown>, node: Node, mark: Mark): boolean {
  const second = snapshotIndex(node) <= mark.index ? replayAgain(machine, node, mark.index) : null;
  const hash = second && finish(hashReplica(second.replica, machine.stateCodec, mark.kind, mark.index));
  return hash !== null && isSameState(hash, mark.hash);
}

/** Applies the entries after the snapshot up to `last`. Returns null if the machine fails. */
export function replayAgain(
  machine: HostMachine<unknown, unknown, unknown>,
  node: Node,
  last: number,
): { readonly trail: ReplyTrail; readonly replica: MachineReplica } | null {
  const from = snapshotIndex(node);
  const trail = new ReplyTrail(from);
  try {
    const replica = new MachineReplica(machine, { type: "Undecided" });
    if (O.isSome(node.snapshot)) replica.restore(node.snapshot.value.data);
    inOtherEnvironment()(() => {
      for (const entry of node.log.slice(from + 1, last)) {
        if (isConfChange(entry) || entry.data.length === 0) continue;
        if (equalBytes(entry.data, EXACT_INITIAL)) replica.beginExactly();
        else trail.add(entry.index, replica.apply(entry));
      }
    });
    return { trail, replica };
  } catch {
    return null;
  }
}
