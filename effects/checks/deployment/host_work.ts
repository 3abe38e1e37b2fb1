// Finds the processes of `startHost` that have stopped or blocked in the user's `apply` or `write`.
//
// A message log has no record of an error. But the host reports `Applied` in the same turn in which it applies an
// entry, so a log that ends with a committed but unapplied entry has ended inside `apply`. Likewise, one that ends with
// an entry that is not durable has ended during `write`. A kill leaves the same trace, so the pattern must repeat.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { durationInWords } from "../../runtime/findings/describe_finding.ts";
import { groupBy } from "../../base/group_by.ts";
import { nodesInWords } from "../../base/words.ts";
import { type Cause, diagnose, type Diagnosis, possibleIf, provenIf } from "../diagnosis.ts";

/** The last step of a process. `at` is its line or number. */
export interface ProcessEnd {
  readonly state: Node;
  readonly at: number;
  /** Whether the node has restarted, or else the others have continued for an election timeout, or neither. */
  readonly sequel: "restart" | "othersContinue" | "none";
}

/** Entries that were being applied or written. */
export interface Work {
  readonly type: "UnfinishedApply" | "UnfinishedWrite" | "BlockingApply";
  readonly nodes: readonly NodeId[];
  readonly first: number;
  readonly last: number;
  /** The steps that show it. */
  readonly steps: readonly number[];
  /** How long `apply` has blocked. */
  readonly ms?: number;
}

/** Two processes may be killed during the same write. More of them suggest that it fails each time. */
const MIN_REPEATED_ENDS = 3;

/** A shorter `apply` causes no election with the default timeout. */
export const MIN_BLOCKING_MS: number = THRESHOLDS.totalDelayMs;

/**
 * The work at which processes have ended, if that is unlikely to be chance. A busy node is nearly always writing, so a write
 * counts only if the node does not return, or if all voters or several processes end at the same entry.
 */
export function unfinishedWork(ends: readonly ProcessEnd[]): Work | null {
  const unfinished = ends.flatMap((end) => {
    const work = workOf(end);
    return work === null ? [] : [{ ...end, work }];
  });
  const groups = [...groupBy(unfinished, ({ work }) => `${work.type} ${work.first}`).values()]
    .filter((same) => same[0].work.type === "UnfinishedApply" ? suggestFailedApply(same) : suggestFailedWrite(same));
  const same = groups.find(([{ work }]) => work.type === "UnfinishedApply") ?? groups.at(0);
  if (same === undefined) return null;
  return {
    ...same[0].work,
    nodes: [...new Set(same.map(({ state }) => state.id))].sort((a, b) => a - b),
    last: Math.min(...same.map(({ work }) => work.last)),
    steps: same.map(({ at }) => at),
  };
}

/** `ends` are all at the same entry. */
function suggestFailedApply(ends: readonly ProcessEnd[]): boolean {
  const { voters } = ends[0].state.configuration;
  return ends.length >= Math.min(2, voters.length) || ends.some(({ sequel }) => sequel !== "none");
}

function suggestFailedWrite(ends: readonly ProcessEnd[]): boolean {
  if (ends.length >= MIN_REPEATED_ENDS || ends.some(({ sequel }) => sequel === "othersContinue")) return true;
  const { voters } = ends[0].state.configuration;
  return voters.length > 1 && voters.every((id) => ends.some(({ state }) => state.id === id));
}

function workOf({ state }: ProcessEnd): Pick<Work, "first" | "last" | "type"> | null {
  const { applied, commit, log, pendingSnapshot, stable } = state;
  const ready = Math.min(commit, stable);
  if (O.isSome(pendingSnapshot)) return null;
  if (applied < ready) return { type: "UnfinishedApply", first: applied + 1, last: ready };
  return stable < log.lastIndex ? { type: "UnfinishedWrite", first: stable + 1, last: log.lastIndex } : null;
}

/** The work of a step `Applied` that has come `ms` after the step before it. */
export function blockingApply(before: Node, after: Node, at: number, ms: number): Work {
  return { type: "BlockingApply", nodes: [after.id], first: before.applied + 1, last: after.applied, steps: [at], ms };
}

/** What was observed, as a clause. */
export function describeWork({ first, last, ms = 0, nodes, type }: Work): string {
  const entries = first === last ? `entry ${first}` : `entries ${first} to ${last}`;
  const ends = nodes.length === 1 ? `the log of node ${nodes[0]} ends` : `the logs of ${nodesInWords(nodes)} end`;
  switch (type) {
    case "UnfinishedApply":
      return `${ends} with ${entries} committed, but not applied`;
    case "UnfinishedWrite":
      return `${ends} before the storage has finished writing ${entries}`;
    case "BlockingApply":
      return `the state machine of node ${nodes[0]} takes ${durationInWords(ms)} for ${entries}`;
  }
}

const possibleFor = (wanted: Work["type"]) => ({ type }: Work) => possibleIf(type === wanted);

const CAUSES: readonly Cause<Work>[] = [
  {
    id: "apply-failed",
    when: possibleFor("UnfinishedApply"),
    text: ({ first }) =>
      "The state machine's `apply` or its command codec has thrown, or has never returned. `host.stopped` rejects with " +
      `the error, and \`explain --index ${first}\` shows where the command was proposed.`,
  },
  {
    id: "write-unfinished",
    when: ({ type }) => provenIf(type === "UnfinishedWrite"),
    text: "The log cannot tell why: `close()` or a kill during a write leaves the same trace as a write that fails. " +
      "If the storage's `write` has failed, `host.stopped` has rejected with its error.",
  },
  {
    id: "ended-by-chance",
    when: possibleFor("UnfinishedApply"),
    text: "The process was stopped at that moment, or its later lines are missing. The log cannot tell.",
  },
  {
    id: "apply-blocks",
    when: possibleFor("BlockingApply"),
    text: "`apply` blocks the event loop, so the node neither sends nor answers meanwhile. Move slow work out of it.",
  },
  { id: "paused-by-chance", when: possibleFor("BlockingApply"), text: "The process was paused at that moment." },
];

export function diagnoseWork(work: Work): Diagnosis {
  return diagnose(CAUSES, work);
}
