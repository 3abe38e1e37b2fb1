// Replays the log once more on another replica, to learn whether the machine's replies are deterministic. Only a killed host
// whose first replay has given other replies than before does this.
import { equalBytes } from "../../../../core/bytes.ts";
import { isConfChange } from "../../../../core/entry.ts";
import { O } from "../../../../core/fp_ts.ts";
import type { Node } from "../../../../core/node.ts";
import { EXACT_INITIAL } from "../../../machine/initial.ts";
import type { HostMachine } from "../../../machine/machine_types.ts";
import { hashReply } from "../../../machine/marks/reply_hash.ts";
import { ReplyTrail, summandOf } from "../../../machine/marks/reply_trail.ts";
import { inOtherEnvironment } from "../../../machine/marks/trail_check.ts";
import { MachineReplica } from "../../../machine/replica.ts";
import { snapshotIndex } from "../snapshots.ts";

/** Returns the trail of the entries after the snapshot up to `last`, or null if the machine fails. */
export function replayAgain(
  machine: HostMachine<unknown, unknown, unknown>,
  node: Node,
  last: number,
): ReplyTrail | null {
  const from = snapshotIndex(node);
  const trail = new ReplyTrail(from);
  try {
    const replica = new MachineReplica(machine, { type: "Undecided" });
    if (O.isSome(node.snapshot)) replica.restore(node.snapshot.value.data);
    inOtherEnvironment()(() => {
      for (const entry of node.log.slice(from + 1, last)) {
        if (isConfChange(entry) || entry.data.length === 0) continue;
        if (equalBytes(entry.data, EXACT_INITIAL)) replica.beginExactly();
        else trail.add(entry.index, summandOf(entry.index, hashReply(replica.apply(entry))));
      }
    });
    return trail;
  } catch {
    return null;
  }
}
