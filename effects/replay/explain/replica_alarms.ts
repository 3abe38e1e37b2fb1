// Recognizes a node's alarm that replicas differ. No recording shows that, because the reducer never sees the state machine.
import type { AlertCode, Finding } from "../../runtime/findings/finding.ts";

/** @ignore */
export interface ReplicaAlarm {
  /** The sentence to print. */
  readonly text: string;
  /** It selects the next steps. Its time may be unknown, so it is never printed. */
  readonly finding: Finding;
}

/** The first sentence of the alarm, which is the same since 0.14.0, apart from the one about a replay. */
const ALARM =
  /^Integrity problem on node (\d+): ((replaying entries |at index \d+, the (?:reply|state) ).*?)(?:\. |\.?$)/;

/** `text` is a log message, or the reason why a node has stopped. */
export function replicaAlarmIn(text: unknown): ReplicaAlarm | null {
  const [, node, what, beginning] = ALARM.exec(String(text)) ?? [];
  if (node === undefined) return null;
  const code: AlertCode = beginning.startsWith("replaying") ? "ReplayDiffers" : "ReplicasDiffer";
  return {
    text: `A node's log has an alarm that replicas differ. On node ${node}, ${what}.`,
    finding: { cause: { type: "Alert", node: Number(node), what, code }, from: 0, to: null, effects: [] },
  };
}
