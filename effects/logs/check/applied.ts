// Checks State Machine Safety (§5.4.3 of the Raft paper): no two nodes apply different commands at the same index.
//
// A program reports what it applies with the lines `raftfold: applied`. For each conflict, `entry_history.ts` finds the
// messages that led to it, which become the violation's proof.
import { describePosition, type Divergence, type FoundViolation, type ProofLine, violation } from "../../checks/mod.ts";
import { CommandTexts } from "../events/command_text.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import { type AppliedCommand, type Events, type NodeNames, peerMessageOf } from "../events/log_event.ts";
import { type EntryHistory, entryHistoryOf } from "./entry_history.ts";
import { divergenceOf } from "./divergence.ts";

/** The number of conflicts to report. Each costs a search of the log, and the later ones usually follow from the first. */
const MAX_REPORTED = 5;

const FIELDS_DROPPED = "Compared applied commands without their trailing fields, which seem to come from a logger.";

/** One node applies one command. Its index is counted like those in the messages. */
interface Application extends AppliedCommand {
  readonly line: number;
  /** The position among the events. */
  readonly at: number;
}

interface AppliedOptions {
  /** What was added to the indexes of the messages. */
  readonly indexOffset: number;
  readonly names: NodeNames;
  readonly driven?: DrivenRun | undefined;
}

/** Compares each applied command with the first one that any node applied at that index. */
export function checkApplied(
  events: Events,
  options: AppliedOptions,
): { readonly violations: readonly FoundViolation[]; readonly notes: readonly string[] } {
  const { indexOffset, names } = options;
  const texts = new CommandTexts(events, names.nameOf);
  const withoutLoggerFields = (applied: Application): Application => ({ ...applied, text: texts.commandOf(applied) });
  const notes: string[] = [];
  const firstByIndex = new Map<number, Application>();
  const found = new Map<number, FoundViolation>();
  for (let at = 0; at < events.length && found.size < MAX_REPORTED; at++) {
    const { happened, line } = events.get(at);
    if (happened.kind !== "applied") continue;
    const index = happened.applied.index + indexOffset;
    const first = firstByIndex.get(index);
    const second = { ...happened.applied, index, line, at };
    if (first === undefined) {
      firstByIndex.set(index, second);
      continue;
    }
    if (found.has(index)) continue;

    const outcome = texts.compare(first, second);
    if (outcome === "different") {
      found.set(index, conflict(events, withoutLoggerFields(first), withoutLoggerFields(second), options));
    }
    if (outcome === "sameWithoutFields" && notes.length === 0) {
      notes.push(FIELDS_DROPPED);
    }
  }
  return { violations: [...found.values()], notes };
}

function conflict(
  events: Events,
  first: Application,
  second: Application,
  { driven, indexOffset }: AppliedOptions,
): FoundViolation {
  const histories = [entryHistoryOf(events, first, driven), entryHistoryOf(events, second, driven)];
  const { divergence, step } = selfContradiction(events, second, histories[1], indexOffset) ??
    divergenceOf(events, histories, second.index, driven);
  const { index, line, node, text: command } = second;
  const { node: other, text: otherCommand } = first;
  const facts = { kind: "applied-differ", node, index, command, other, otherCommand, divergence } as const;
  return violation(line, facts, proofOf(first, histories, step));
}

/**
 * A node need not report an entry without a command. One that seems to skip a command may therefore have applied such an
 * entry in its place. Returns that violation if the messages show it, and otherwise `found`.
 */
export function withSilentEntry(found: FoundViolation, events: Events, options: AppliedOptions): FoundViolation {
  const { facts, line } = found;
  if (facts.kind !== "apply-skipped") return found;
  const { node, skipped: index } = facts;
  const at = events.findIndex(({ happened }) =>
    happened.kind === "applied" && happened.applied.index + options.indexOffset === index
  );
  const { happened, line: firstLine } = events.get(at);
  if (happened.kind !== "applied") return found;
  const first = { ...happened.applied, index, line: firstLine, at };
  const skip = { at: events.findIndex((event) => event.line === line), index, node };
  const histories = [entryHistoryOf(events, first, options.driven), entryHistoryOf(events, skip, options.driven)];
  const [agreed, silent] = histories.map(({ copies }) => copies.at(-1)?.entry);
  if (agreed === undefined || silent === undefined || agreed.term === silent.term) return found;

  const gotSnapshot = events.some((event) => {
    const message = event.line < line ? peerMessageOf(event) : null;
    return message?.type === "InstallSnapshot" && message.to === node && message.snapshot.index >= index;
  });
  if (gotSnapshot) return found;

  const { divergence, step } = divergenceOf(events, histories, index, options.driven);
  const differ = { kind: "commits-differ", node, index, other: first.node, divergence } as const;
  return violation(line, differ, proofOf(first, histories, step));
}

function proofOf(
  first: Application,
  histories: readonly EntryHistory[],
  step: ProofLine | undefined,
): readonly ProofLine[] {
  const proof = [
    { line: first.line, note: `node ${first.node} applies index ${first.index}` },
    ...histories.flatMap(({ copies, node }) =>
      copies.slice(-2).map(({ entry, from, line }) => ({
        line,
        note: `node ${node} ${from === node ? "sends" : "is sent"} ${describePosition(entry)}`,
      }))
    ),
  ];
  if (step !== undefined) proof.push(step);
  // Each line is quoted once, with its last note.
  return [...new Map(proof.map((quote) => [quote.line, quote])).values()];
}

/** A node that once applied the agreed command had the right entry, so its handler of appends is not at fault. */
function selfContradiction(
  events: Events,
  { at, index, node }: Application,
  { copies }: EntryHistory,
  indexOffset: number,
): { readonly divergence: Divergence; readonly step: ProofLine } | null {
  const earlier = events.slice(0, at).findLast(({ happened }) =>
    happened.kind === "applied" && happened.applied.node === node && happened.applied.index + indexOffset === index
  );
  // A leader that has sent it another entry since then is the better explanation.
  if (earlier === undefined || copies.slice(1).some(({ from, line }) => from !== node && line > earlier.line)) {
    return null;
  }
  return {
    divergence: { kind: "changedOwn" },
    step: { line: earlier.line, note: `node ${node} applies index ${index}` },
  };
}
