// Explains why two nodes applied different commands at one index, for `applied.ts`. It compares the `EntryHistory` of
// that index on both nodes, and finds the step at which their logs diverged.
//
// `driven` describes the run if `raftfold fuzz` has written the log, and is otherwise undefined.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { describePosition, type Divergence, type ProofLine } from "../../checks/mod.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import { type EntryHistory, entryHistoryOf, isSameEntry } from "./entry_history.ts";

/** How two logs diverge, and the step at which they do if the messages show it. */
interface Explanation {
  readonly divergence: Divergence;
  readonly step?: ProofLine;
}

/** Explains how the logs of two nodes came to differ at `index`. */
export function divergenceOf(
  events: Events,
  histories: readonly EntryHistory[],
  index: number,
  driven: DrivenRun | undefined,
): Explanation {
  for (const history of histories) {
    const explanation = findUnacceptedEntry(events, history, index, driven);
    if (explanation !== null) return explanation;
  }

  const [a, b] = histories.map(({ copies }) => copies.at(-1));
  if (a === undefined || b === undefined) return { divergence: { kind: "unknown" } };
  if (isSameEntry(a.entry, b.entry)) return explainSameEntry(histories, a.entry);

  const { entry, from, line } = a.entry.term > b.entry.term ? a : b;
  const areCommitted = histories.every(({ commit }) => commit?.isVerified);
  const step = divergeAt(line, `leader ${from} sends another entry, ${describePosition(entry)}`);
  return { divergence: { kind: "differentEntries", areCommitted }, step };
}

/** Explains a follower that takes the index for committed, although it has not accepted the leader's entry there. */
function findUnacceptedEntry(
  events: Events,
  { commit, copies, node }: EntryHistory,
  index: number,
  driven: DrivenRun | undefined,
): Explanation | null {
  if (commit === null || commit.from === node) return null;
  // A leader does not resend an inherited entry if every follower claims to have it.
  const ofLeader = entrySentIn(events, commit.term, index) ??
    entryHistoryOf(events, { at: commit.at, index, node: commit.from }, driven).copies.at(-1)?.entry;
  if (ofLeader === undefined || ofLeader.term === copies.at(-1)?.entry.term) return null;
  if (commit.isVerified && copies.length === 0 && mayHold(events, node, ofLeader, driven)) return null;

  const what =
    `node ${node} learns that index ${index} is committed, but has not accepted the leader's entry of term ${ofLeader.term}`;
  return {
    divergence: { kind: "neverAccepted", node, line: commit.line, coversIndex: commit.isVerified },
    step: divergeAt(commit.line, what),
  };
}

/** Both nodes were last sent the same entry, so one of them may have failed to replace an older one with it. */
function explainSameEntry(histories: readonly EntryHistory[], entry: Entry): Explanation {
  const { term } = entry;
  // Two entries of one term have no conflict that a follower could notice.
  const withOldEntry = histories.findLast(({ copies, node }) =>
    copies.at(-1)?.from !== node && copies.some((copy) => copy.entry.term !== term)
  );
  if (withOldEntry !== undefined) {
    const { copies, node } = withOldEntry;
    return {
      divergence: { kind: "notReplaced", node, term, isOldEntryShown: true },
      step: divergeAt(
        copies[copies.length - 1].line,
        `node ${node} must replace its entry with ${describePosition(entry)}`,
      ),
    };
  }

  const formerLeader = histories.findLast(({ copies, hadLed, node }) => hadLed && copies[0].from !== node);
  if (formerLeader === undefined) return { divergence: { kind: "sameEntry" } };
  return { divergence: { kind: "notReplaced", node: formerLeader.node, term, isOldEntryShown: false } };
}

function divergeAt(line: number, what: string): ProofLine {
  return { line, note: `the logs diverge: ${what}` };
}

/** Only a log of `fuzz` can show that a node has got an entry neither in an append nor in a snapshot. */
function mayHold(events: Events, node: NodeId, wanted: Entry, driven: DrivenRun | undefined): boolean {
  if (!driven?.isComplete || driven.facts.some((fact) => fact.kind === "possibleSnapshot" && fact.node === node)) {
    return true;
  }
  return events.some((event) => {
    const message = peerMessageOf(event);
    if (message?.type === "InstallSnapshot") return message.to === node;
    return message?.type === "Append" && (message.to === node || message.from === node) &&
      message.entries.some(({ index, term }) => index === wanted.index && term === wanted.term);
  });
}

/** The entry at `index` that the leader of `term` sends to any node. */
function entrySentIn(events: Events, term: number, index: number): Entry | undefined {
  for (const event of events) {
    const message = peerMessageOf(event);
    if (message?.type !== "Append" || message.term !== term) continue;
    const entry = message.entries.find((sent) => sent.index === index);
    if (entry !== undefined) return entry;
  }
  return undefined;
}
