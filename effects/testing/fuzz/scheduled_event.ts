// The events of a random fuzz schedule (`schedule.ts`), and their descriptions in a report. Times and durations count election
// timeouts, so a schedule fits any implementation.
import { many } from "../../describe/describe.ts";
import { nodesInWords } from "../../base/words.ts";

/** The moments at which a fault does the most harm, each as what a node has just done. */
const MOMENTS = {
  vote: "answered a vote request",
  tally: "received an answer to its vote request",
  lead: "delivered a heartbeat or an append",
  replicate: "delivered entries to a follower",
  append: "received entries",
  commit: "committed an entry",
  install: "installed a snapshot",
} as const;

export type Moment = keyof typeof MOMENTS;

export interface NetworkFault {
  readonly type: "loss" | "duplicates" | "delays";
  readonly at: number;
  readonly duration: number;
  /** The share of messages that it affects. */
  readonly rate: number;
  /** The longest delay of a message or of its copy. */
  readonly maxDelay: number;
}

export interface NodeFault {
  readonly type: "partitions" | "restarts";
  readonly at: number;
  readonly duration: number;
  readonly nodes: readonly number[];
  /** If set, the fault waits for this moment, and the node of that moment replaces the first of `nodes`. */
  readonly after: Moment | null;
  /** The number of commands offered to each node as a partition begins. A leader in the minority cannot commit them. */
  readonly proposals?: number;
  /** Whether the first of `nodes` gets duplicates of the last messages that reached it inside earlier partitions. */
  readonly echoes?: boolean;
  /** What a partition does to the messages that cross it. */
  readonly effect: "drop" | "drop incoming" | "hold";
}

interface Compaction {
  readonly type: "snapshots";
  readonly at: number;
  readonly duration: number;
  /** A node compacts whenever it has applied this many more entries. */
  readonly interval: number;
}

export type ScheduledEvent =
  | NetworkFault
  | NodeFault
  | Compaction
  | { readonly type: "proposal" | "staleSnapshots"; readonly at: number };

export function describeNetworkFault({ duration, maxDelay, rate, type }: NetworkFault, electionMs: number): string {
  const late = `up to ${Math.round(maxDelay * electionMs)} ms late`;
  const what = { loss: "are lost", duplicates: `arrive again, ${late}`, delays: `arrive ${late}` }[type];
  return `for ${Math.round(duration * electionMs)} ms, ${100 * rate}% of the messages ${what}`;
}

/** Describes a fault that has found its nodes. */
export function describeNodeFault(
  { after, duration, echoes, effect, nodes, proposals = 0, type }: NodeFault,
  electionMs: number,
): string {
  const targets = nodesInWords(nodes.toSorted());
  const ms = Math.round(duration * electionMs);
  const what = type === "restarts"
    ? `crash of ${targets}, with a restart ${ms === 0 ? "at once" : `after ${ms} ms`}`
    : {
      "drop": `partition of ${targets} from the others for ${ms} ms`,
      "drop incoming": `loss of the others' messages to ${targets} for ${ms} ms`,
      "hold": `partition of ${targets} for ${ms} ms, after which its messages arrive`,
    }[effect];
  const when = after === null ? "" : ` (node ${nodes[0]} has just ${MOMENTS[after]})`;
  const echo = echoes ? `; old messages reach node ${nodes[0]} again` : "";
  return what + when + echo + (proposals === 0 ? "" : `; each node is offered ${many(proposals, "command")}`);
}
