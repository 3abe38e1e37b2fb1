// Who makes a leader a learner. A successor does it without a pause (`member_change.ts`), but leadership must not move
// for a change that will be refused, or to a voter that is too busy applying earlier entries to execute it.
//
// The member that was asked polls the resulting voters. A follower that is in doubt leaves the decision to the leader.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { majority } from "../quorum.ts";
import { promptMs, recentMs } from "./contact.ts";
import { stallLimitMs } from "./fitness.ts";
import type { Timing } from "./links.ts";
import type { Poll } from "./view.ts";

/** The share of the caller's timeout for which a leader waits for a successor. It needs the rest to demote itself. */
const LEADER_WAIT_SHARE = 0.8;

export interface Demotion {
  /** Whether the deciding member is the leader itself. */
  readonly isLeader: boolean;
  readonly isForced: boolean;
  /** The voters that keep their votes. */
  readonly staying: readonly NodeId[];
  /** The learners that become voters. On the leader, they have already caught up. */
  readonly joining: readonly NodeId[];
  /** The members from which a message has arrived during the poll. */
  readonly heard: readonly NodeId[];
  /** The commit index when the poll began. */
  readonly commit: number;
}

export type DemotionVerdict =
  /** Transfer leadership first, but not to the `unready` voters. */
  | { readonly type: "Transfer"; readonly unready: readonly NodeId[] }
  | { readonly type: "LeaveToLeader" }
  /** No majority of the resulting voters has answered within an election timeout. */
  | { readonly type: "Refuse" };

/** None while the poll must continue. */
export function decideDemotion(demotion: Demotion, poll: Poll, timing: Timing): Option<DemotionVerdict> {
  const { commit, heard, isForced, isLeader, joining, staying } = demotion;
  const after = (ms: number, verdict: DemotionVerdict): Option<DemotionVerdict> =>
    poll.elapsedMs >= ms ? O.some(verdict) : O.none;
  const isReady = (id: NodeId): boolean => (poll.answers.get(id)?.applied ?? -1) >= commit;
  const voters = [...staying, ...joining];
  const hasQuorum = voters.filter((id) => poll.answers.has(id) || heard.includes(id)).length >= majority(voters.length);
  const awaitsLearner = !isLeader && !joining.every(isReady);
  const halfMs = poll.timeoutMs / 2;

  if (hasQuorum && staying.some(isReady) && !awaitsLearner) {
    const unready = staying.filter((id) => !isReady(id));
    return after(unready.length === 0 ? 0 : Math.min(halfMs, promptMs(timing)), { type: "Transfer", unready });
  }
  const leave: DemotionVerdict = { type: "LeaveToLeader" };
  if (awaitsLearner) return after(Math.min(halfMs, timing.waits.outageMs), leave);
  if (!hasQuorum && isForced) return after(Math.min(halfMs, recentMs(timing)), leave);
  if (!isLeader) return after(Math.min(halfMs, Math.max(recentMs(timing), timing.waits.toleratedMs)), leave);
  if (!hasQuorum) return after(timing.electionMs, { type: "Refuse" });
  return after(Math.min(LEADER_WAIT_SHARE * poll.timeoutMs, stallLimitMs(timing)), leave);
}
