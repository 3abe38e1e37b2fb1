// Recognizes a node's alarm that replicas differ. No recording shows that, because the reducer never sees the state machine.
import type { Finding } from "../../runtime/findings/finding.ts";

/** @ignore */
export interface ReplicaAlarm {
  /** The sentence to print. */
  readonly text: string;
  /** Used only to choose the advice that `explain` ends with. It is never printed, because its time may be unknown. */
  readonly finding: Finding;
}

/** The first sentence of the alarm, or of the error with which a node stops. */
const ALARM =
  /^Integrity problem on node (\d+): ((?:replaying entries |loading the snapshot |at index \d+, the (?:reply|state) ).*?)(?:\. |\.?$)/;

/** `text` is a log message, or the reason why a node has stopped. */
export function replicaAlarmIn(text: unknown): ReplicaAlarm | null {
  const [, node, what] = ALARM.exec(String(text)) ?? [];
  if (node === undefined) return null;
  return {
    text: `A node's log has an alarm that replicas differ. On node ${node}, ${what}.`,
    finding: {
      cause: { type: "Alert", node: Number(node), what, code: "ReplicasDiffer" },
      from: 0,
      to: null,
      effects: [],
    },
  };
}
