// Suggests why a node has thrown an error, from the message that it was handling.
//
// A stack trace shows where the node failed, but not that a late message led there. The typical case: an old `Append` arrives,
// the node truncates its log after that message's entries, and it later reads an entry that it has already applied.
import {
  acknowledgedBy,
  type Cause,
  diagnose,
  type History,
  type NodeEvent,
  ofType,
  possibleIf,
  type Transit,
  until,
} from "../../checks/mod.ts";
import { evidenceOf, type Hint, possible } from "../../logs/mod.ts";
import type { Thrown } from "./cluster.ts";
import type { ObservedRun } from "./observed_run.ts";
import type { Reason } from "./reason.ts";
import type { Message } from "../../../core/message.ts";

/** An append that ends before an entry that its receiver has applied. */
interface LateAppend {
  readonly append: Transit;
  readonly end: number;
  readonly applied: NodeEvent;
  /** False if the node has thrown before it answered. */
  readonly isAccepted: boolean;
}

interface Facts {
  /** The type of the message on which the node has thrown, and the index that it ends at or follows. */
  readonly type: string | undefined;
  readonly index: number;
  /** The node's own indexes. */
  readonly applied: number;
  readonly snapshot: number;
  readonly late: LateAppend | null;
}

const CAUSES: readonly Cause<Facts>[] = [
  {
    id: "stale-snapshot-installed",
    when: ({ applied, index, type }) => possibleIf(type === "InstallSnapshot" && index < applied),
    text: ({ applied, index }) =>
      `This snapshot ends at index ${index}, but the node has reached index ${applied}. ` +
      "Ignore a late or duplicated snapshot, whose index is not above the commit index.",
  },
  possible("truncation-without-conflict", ({ late }) => late?.isAccepted === true),
  {
    id: "compacted-entry-read",
    when: ({ index, snapshot, type }) => possibleIf(type === "Append" && snapshot > 0 && index < snapshot),
    text: ({ index, snapshot }) =>
      `This append follows index ${index}, but the node has compacted its log up to index ${snapshot}. ` +
      "Answer such an append without reading the compacted entries.",
  },
  possible("truncation-without-conflict", ({ index, late, snapshot }) => late !== null && index >= snapshot),
];

/** If the node's input does not explain its error, the first hint of the log may. */
export function reasonForError(run: ObservedRun, thrown: Thrown, hints: readonly Hint[]): Reason {
  const { input, node } = thrown;
  const { cluster } = run;
  const message = input === null ? null : cluster.reader.messageIn(input);
  const index = positionOf(message);
  const late = findLateAppend(run, thrown);
  const diagnosis = diagnose(CAUSES, { type: message?.type, index, ...cluster.machines.indexesOf(node), late });
  const [other] = hints.filter((hint) => hint.cause !== "");
  if (diagnosis.causes.length === 0 && other !== undefined) {
    const stated = { isProven: true, causes: [{ id: other.kind, text: other.cause }], proof: [] };
    return { hint: other, diagnosis: other.diagnosis ?? stated };
  }
  if (late === null || diagnosis.causes.at(0)?.id !== "truncation-without-conflict") return { hint: null, diagnosis };
  const { append, applied, end } = late;
  const hint = {
    kind: "late-append",
    message: `before it fails, node ${node} gets an append that ends at index ${end}, ` +
      `although it has applied index ${applied.index}`,
    evidence: evidenceOf([[applied.line, `it applies index ${applied.index}`], [append.line, "the late append"]]),
  };
  return { hint, diagnosis };
}

/** The index that an append follows, or at which a snapshot ends. Infinity for any other message. */
function positionOf(message: Message | null): number {
  if (message?.type === "Append") return message.prev.index;
  return message?.type === "InstallSnapshot" ? message.snapshot.index : Infinity;
}

/** The late append that has left the node's log too short, if it truncates its log after each append that it accepts. */
function findLateAppend(history: History, { input, node }: Thrown): LateAppend | null {
  const received = history.receivedBy(node, history.lifeUntil(node, Infinity));
  let late: LateAppend | null = null;
  /** Where the previous accepted request ended, and so where a truncating node's log ends. */
  let reached = Infinity;
  for (const append of ofType(received, "Append", "InstallSnapshot")) {
    const { at, message, response } = append;
    // A node may answer a late append with its own commit index, which shows that it has kept those entries.
    const end = Math.max(append.end.index, acknowledgedBy(response));
    const isAccepted = history.replyTo(append)?.isPositive;
    const hasThrownOnIt = isAccepted === undefined && input !== null && append === received.at(-1);
    if (!isAccepted && !hasThrownOnIt) continue;
    const start = message.type === "Append" ? message.prev.index : 0;
    const hasKeptEntries = start > reached;
    const getsEntriesAgain = late !== null && end >= late.applied.index;
    if (isAccepted && (hasKeptEntries || getsEntriesAgain)) late = null;
    reached = end;
    const applied = history.latest("apply", node, until(at));
    if (message.type === "Append" && applied !== undefined && end < applied.index) {
      late ??= { append, end, applied, isAccepted: isAccepted === true };
    }
  }
  return late;
}
