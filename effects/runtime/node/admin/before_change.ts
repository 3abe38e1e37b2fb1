// Finds out whether leadership must move before a membership change, which is the case if the change removes or demotes
// the leader. This file gathers the facts, if necessary by polling the future voters, and `core/leadership` decides.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { decideDemotion, type DemotionVerdict } from "../../../../core/leadership/demotion.ts";
import { transferBefore, type TransferBeforeChange } from "../../../../core/leadership/member_change.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import { configurationAfter } from "../forming/member_changes.ts";
import type { Membership } from "../forming/membership.ts";
import { poll, type PollParts } from "../leadership/poll.ts";
import type { NodeContext } from "../state/engine.ts";
import type { LeaderCall } from "./leader_call.ts";
import type { TransferParts } from "./request_transfer.ts";

export interface BeforeChangeParts extends PollParts, TransferParts {
  readonly membership: Pick<Membership<never>, "awaitedVoters" | "catchUp" | "change">;
}

/** Whether `changes` make `leader` a learner, and leave a voter that could take over. */
export function demotes(parts: NodeContext, changes: MemberChanges, leader: NodeId): boolean {
  return O.toUndefined(plannedTransfer(parts, changes, leader))?.isDemotion === true;
}

/** The voters that a transfer before `changes` must avoid, or none if `leader` is to get the change itself. */
export async function planTransfer(
  parts: BeforeChangeParts,
  changes: MemberChanges,
  leader: NodeId,
  call: LeaderCall,
): Promise<Either<ProposeError, Option<readonly NodeId[]>>> {
  const { engine, identity, membership, requests } = parts;
  const planned = plannedTransfer(parts, changes, leader);
  if (O.isNone(planned)) return E.right(O.none);
  const { avoid, isDemotion } = planned.value;
  // A leader is often removed because it is failing, so a removal does not depend on what that leader can do.
  if (!isDemotion) return E.right(O.some(avoid));
  if (leader === identity.id) {
    const caughtUp = await membership.catchUp(changes, () => call.remaining);
    if (E.isLeft(caughtUp)) return caughtUp;
  }
  const promotesNonMember = changes.promote?.some((id) => !engine.node.configuration.members.includes(id));
  if (promotesNonMember) return E.right(O.none); // the leader rejects that
  const verdict = await pollVoters(parts, changes, leader, call.remaining);
  if (O.isNone(verdict)) return E.left({ type: "Timeout" });
  if (verdict.value.type === "Refuse") return E.left(requests.rejected("InvalidChange"));
  return E.right(verdict.value.type === "Transfer" ? O.some([...avoid, ...verdict.value.unready]) : O.none);
}

function plannedTransfer(
  { engine }: NodeContext,
  changes: MemberChanges,
  leader: NodeId,
): Option<TransferBeforeChange> {
  const { voters } = engine.node.configuration;
  return transferBefore({
    leader,
    voters,
    removed: changes.remove ?? [],
    demoted: [...changes.learners?.keys() ?? []],
  });
}

function pollVoters(
  parts: PollParts,
  changes: MemberChanges,
  leader: NodeId,
  options: RequestOptions,
): Promise<Option<DemotionVerdict>> {
  const { clock, cluster, engine, identity, probes } = parts;
  const since = clock.now();
  const { commit, term } = engine.node;
  const voters = (): readonly NodeId[] => configurationAfter(engine.node.configuration, changes).voters;
  const isVoter = (id: NodeId): boolean => engine.node.configuration.voters.includes(id);
  return poll<DemotionVerdict>(parts, voters, options, (polled) => {
    if (engine.node.term !== term) return O.some({ type: "LeaveToLeader" });
    const demotion = {
      isLeader: leader === identity.id,
      isForced: changes.force === true,
      staying: voters().filter(isVoter),
      joining: voters().filter((id) => !isVoter(id)),
      heard: voters().filter((id) => cluster.heardAt(id) > since),
      commit,
    };
    return decideDemotion(demotion, polled, probes.timing);
  });
}
