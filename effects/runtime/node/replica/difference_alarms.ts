// Words the alarm for replicas that differ, from the strongest evidence that a node has: its marks (`marks.ts`), its digests
// (`replica_check.ts`), or the hashes of its replies (`reply_check.ts`). `integrity.ts` raises it.
import type { NodeId } from "../../../../core/entry.ts";
import type { Divergence, PeerDifference } from "../../../../core/marks/peers.ts";
import { describeDifference, MARKS_ADVICE, nodeList } from "../../../machine/marks/describe_refusal.ts";
import { replicaAdvice } from "../../findings/difference_advice.ts";
import type { AlertCode } from "../../findings/finding.ts";
import type { LogFields } from "../../../base/logging/logger.ts";
import type { IntegrityStatus } from "../contract/raft_node.ts";
import { describeDivergence, describeOtherReplies, LIKELY_CAUSE } from "./describe_difference.ts";
import { peersOf } from "./integrity_requests.ts";
import type { ReplicaCheck, ReplicaCheckParts } from "./replica_check.ts";
import type { ReplyCheck } from "./reply_check.ts";

export interface IntegrityAlarm {
  readonly problem: IntegrityStatus["problem"];
  readonly node: NodeId;
  /** The evidence, which `status` and `doctor` show. */
  readonly what: string;
  /** Lets `status` and `doctor` give the `advice` once for all nodes. */
  readonly code?: AlertCode;
  readonly advice?: string;
  /** Further fields of the log line. */
  readonly fields?: LogFields;
  /** Successive alarms of one episode are logged once. Default: each message is an episode of its own. */
  readonly episode?: string;
}

export interface AlarmParts extends ReplicaCheckParts {
  /** The names of this node's client addresses, which show how the operator can start a repair. */
  readonly protocols: () => readonly string[];
}

const AWAITS_DIGESTS = {
  what: "another program has written to its database, so it answers no request until the databases are compared",
};

export class DifferenceAlarms {
  readonly #parts: AlarmParts;
  readonly #check: ReplicaCheck;
  readonly #replies: ReplyCheck | null;

  constructor(parts: AlarmParts, check: ReplicaCheck, replies: ReplyCheck | null) {
    this.#parts = parts;
    this.#check = check;
    this.#replies = replies;
  }

  /** Null if no replica is known to differ. */
  current(): IntegrityAlarm | null {
    const marked = this.#parts.marks?.difference ?? null;
    if (marked !== null) return this.#marksAlarm(marked);
    return this.#check.divergence === null ? this.#repliesAlarm() : this.#digestsAlarm(this.#check.divergence);
  }

  #marksAlarm(difference: PeerDifference): IntegrityAlarm {
    const { groups, index } = difference;
    // The groups of equal states are sorted by size, and the smallest ones are suspect.
    const smallest = groups.filter(({ length }) => length === groups[groups.length - 1].length);
    return { ...this.#peerAlarm(smallest.flat(), index, describeDifference(difference)), advice: MARKS_ADVICE };
  }

  #digestsAlarm(divergence: Divergence): IntegrityAlarm {
    const { abilities, engine: { node: { configuration: { voters } } } } = this.#parts;
    const { differing, digests, index, majority } = divergence;
    const cause = abilities.machine.hasFixedRules ? "" : `. ${LIKELY_CAUSE}`;
    const alarm = this.#peerAlarm(differing, index, `at index ${index}, ${describeDivergence(divergence)}${cause}`);
    const awaited = peersOf(this.#parts).filter((peer) => voters.includes(peer) && !digests.has(peer));
    if (majority.length > 0 || awaited.length === 0) return alarm;
    return { ...alarm, advice: `First wait for the digest of ${nodeList(awaited)}, which may decide. ${alarm.advice}` };
  }

  #repliesAlarm(): IntegrityAlarm | null {
    const { id } = this.#parts.identity;
    if (this.#replies?.awaitsDigests) return { problem: "replicasDiffer", node: id, ...AWAITS_DIGESTS };
    const replies = this.#replies?.difference ?? null;
    if (replies === null) return null;
    const { index, majority, peers } = replies;
    const what = `at index ${index}, ${describeOtherReplies(id, replies)}. ${LIKELY_CAUSE}`;
    return this.#peerAlarm(majority.length > 0 ? peers : [id], index, what);
  }

  /** Names this node if it is among the `suspects`, so that no single peer gets the blame for all. */
  #peerAlarm(suspects: readonly NodeId[], index: number, what: string): IntegrityAlarm {
    const { identity: { id }, marks, protocols } = this.#parts;
    return {
      problem: "replicasDiffer",
      node: suspects.includes(id) ? id : suspects[0],
      what,
      code: "ReplicasDiffer",
      advice: replicaAdvice(protocols()),
      fields: { check: "peers", index },
      // Successive marks show the same mistake at different indexes.
      episode: marks === null ? undefined : "ReplicasDiffer",
    };
  }
}

/** Without a final period, like every log message. */
export function messageOf({ advice, node, what }: IntegrityAlarm): string {
  return `Integrity problem on node ${node}: ${what}${advice === undefined ? "" : `. ${advice.replace(/\.$/, "")}`}`;
}
