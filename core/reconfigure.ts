// Applying a committed configuration change (§6).
import { committedIndex } from "./commit.ts";
import { changeConfiguration, type Changed } from "./conf_change.ts";
import { isLearner, isVoter, positionOf } from "./configuration.ts";
import { draft, draftLeader } from "./draft.ts";
import { E, O } from "./fp_ts.ts";
import { fault, type Handled, noEffects } from "./handled.ts";
import type { ApplyConfChange } from "./message.ts";
import type { Leader, Node } from "./node.ts";
import { newMemberProgress, type Progress } from "./progress.ts";
import { reconsiderReads } from "./read_index.ts";
import { Replication } from "./replicate.ts";
import { becomeFollower } from "./roles.ts";
import { abortedTransfer } from "./transfer.ts";

/** Switches the node to the changed configuration. */
export function stepApplyConfChange(node: Node, message: ApplyConfChange): Handled {
  const changed = changeConfiguration(node.configuration, message.change);
  if (E.isLeft(changed)) return fault(node, { type: "ConfChangeNotApplicable", error: changed.left });
  if (node.role === "leader") return reconfigureLeader(node, changed.right);
  const after = draft(node);
  after.configuration = changed.right.configuration;
  return noEffects(after);
}

function reconfigureLeader(leader: Leader, changed: Changed): Handled {
  const { configuration } = changed;
  const after = draftLeader(leader);
  after.configuration = configuration;
  after.own.progress = progressIn(leader, changed);
  if (positionOf(configuration, leader.id) < 0 || isLearner(configuration, leader.id)) {
    // "The leader steps down once it has committed the Cnew log entry" (§6). Without `stepDownOnRemoval`, it keeps
    // leading but no longer counts towards the quorum.
    return noEffects(leader.options.stepDownOnRemoval ? becomeFollower(after, leader.term, O.none) : after);
  }
  if (configuration.voters.length === 0) return noEffects(after);
  // A smaller quorum may commit more entries. New members are probed now instead of at the next proposal.
  after.commit = committedIndex(after, after.own.progress);
  const replication = new Replication(after);
  replication.appendToAll(after.commit > leader.commit);
  reconsiderReads(after, replication);
  const { transfer } = leader.own;
  if (O.isSome(transfer) && !isVoter(configuration, transfer.value.transferee)) {
    after.own.transfer = O.none;
    const aborted = abortedTransfer(leader, "TransfereeUnknown");
    if (O.isSome(aborted)) replication.emit(aborted.value);
  }
  return replication.handled();
}

function progressIn(leader: Leader, { configuration, fresh }: Changed): Progress[] {
  return configuration.members.map((id) => {
    const position = positionOf(leader.configuration, id);
    return position < 0 || fresh.includes(id) ? newMemberProgress(leader.log.lastIndex) : leader.own.progress[position];
  });
}
