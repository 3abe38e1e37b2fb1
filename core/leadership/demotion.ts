// Decides how a request to make the leader a learner is carried out.
//
// If leadership is transferred first, the successor makes the change, and writes never pause (`member_change.ts`). But the
// transfer is wasted if the change will be refused, or if the successor is still applying earlier entries. So the member that
// got the request first polls the voters that would remain. A follower that the poll leaves in doubt forwards the request, and
// the leader decides.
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

/** The requested change, and what the deciding member has observed. */
export interface Demotion {
  /** Whether the deciding member is the leader itself. */
  readonly isLeader: boolean;
  /** Whether the caller has passed `force`, which skips the check for a quorum. */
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
  /** The leader makes the change itself, without a transfer before it. */
  | { readonly type: "LeaveToLeader" }
  /** No majority of the resulting voters has answered within an election timeout. */
  | { readonly type: "Refuse" };

/** A verdict, and how long the poll must have lasted before it is given. */
interface DelayedVerdict {
  readonly verdict: DemotionVerdict;
  readonly afterMs: number;
}

const LEAVE_TO_LEADER: DemotionVerdict = { type: "LeaveToLeader" };

/** None while the poll must continue. */
export function decideDemotion(demotion: Demotion, poll: Poll, timing: Timing): Option<DemotionVerdict> {
  const { afterMs, verdict } = verdictSoFar(demotion, poll, timing);
  return poll.elapsedMs >= afterMs ? O.some(verdict) : O.none;
}

/** The verdict if no further answer arrives. Its delay gives the missing answers their chance. */
function verdictSoFar(demotion: Demotion, poll: Poll, timing: Timing): DelayedVerdict {
  const { commit, heard, isForced, isLeader, joining, staying } = demotion;
  const isReady = (id: NodeId): boolean => {
    const answer = poll.answers.get(id);
    return answer !== undefined && answer.applied >= commit;
  };
  const voters = [...staying, ...joining];
  const reachable = voters.filter((id) => poll.answers.has(id) || heard.includes(id));
  const hasQuorum = reachable.length >= majority(voters.length);
  const awaitsLearner = !isLeader && !joining.every(isReady);
  // Whatever follows the poll needs the other half of the caller's timeout.
  const capped = (ms: number): number => Math.min(poll.timeoutMs / 2, ms);

  if (hasQuorum && staying.some(isReady) && !awaitsLearner) {
    const unready = staying.filter((id) => !isReady(id));
    return { verdict: { type: "Transfer", unready }, afterMs: unready.length === 0 ? 0 : capped(promptMs(timing)) };
  }
  if (awaitsLearner) return { verdict: LEAVE_TO_LEADER, afterMs: capped(timing.waits.outageMs) };
  if (!hasQuorum && isForced) return { verdict: LEAVE_TO_LEADER, afterMs: capped(recentMs(timing)) };
  if (!isLeader) {
    return { verdict: LEAVE_TO_LEADER, afterMs: capped(Math.max(recentMs(timing), timing.waits.toleratedMs)) };
  }
  if (!hasQuorum) return { verdict: { type: "Refuse" }, afterMs: timing.electionMs };
  // The voters answer, but none has caught up. The leader waits for one as long as it can.
  return { verdict: LEAVE_TO_LEADER, afterMs: Math.min(LEADER_WAIT_SHARE * poll.timeoutMs, stallLimitMs(timing)) };
}
