// Formats entries, changes and configurations for transcripts: `3@1 foo` is the entry at index 3 of term 1.
import * as E from "fp-ts/lib/Either.js";
import { leavesJoint } from "../../../../core/conf_change.ts";
import {
  type Bytes,
  type ConfChange,
  type ConfigurationIds,
  decodeConfChange,
  type Entry,
  type EntryId,
  type Proposal,
  type Snapshot,
} from "../../../../core/mod.ts";

const SHOWN = 12;

/** `3@1` for index 3 of term 1. */
export function idText({ index, term }: EntryId): string {
  return `${index}@${term}`;
}

/** Decodes text, and abbreviates it if it is long. */
export function dataText(data: Bytes): string {
  const text = new TextDecoder().decode(data);
  return data.length <= SHOWN ? text : `${text.slice(0, SHOWN / 2)}…(${data.length} bytes)`;
}

/** Formats an entry's payload. */
export function proposalText(proposal: Proposal): string {
  switch (proposal.type) {
    case "normal":
      return proposal.data.length === 0 ? "no-op" : dataText(proposal.data);
    case "empty":
      return "no-op for a refused change";
    case "confChange":
    case "confChangeV2": {
      const change = decodeConfChange(proposal);
      return E.isLeft(change) ? `change(${change.left})` : `change(${confChangeText(change.right)})`;
    }
  }
}

/** Formats an entry's position and payload. */
export function entryText(entry: Entry): string {
  return `${idText(entry)} ${proposalText(entry)}`;
}

export function entriesText(entries: readonly Entry[]): string {
  return `[${entries.map(entryText).join(", ")}]`;
}

/** Formats a change in the syntax of the `conf` command. */
export function confChangeText(change: ConfChange): string {
  if (leavesJoint(change)) return "leave";
  const words = change.changes.filter(({ id }) => id !== 0).map(({ type, id }) => `${WORD_OF_CHANGE[type]} ${id}`);
  if (change.transition === "jointImplicit") words.push("implicit");
  if (change.transition === "jointExplicit") words.push("explicit");
  return words.length === 0 ? "nothing" : words.join(" ");
}

const WORD_OF_CHANGE = {
  addNode: "add",
  removeNode: "remove",
  updateNode: "update",
  addLearnerNode: "learner",
} as const;

/** Formats a configuration, omitting empty lists. */
export function configurationText(ids: ConfigurationIds): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = ids;
  const parts = [`voters=${voters.join(",")}`];
  if (votersOutgoing.length > 0) parts.push(`outgoing=${votersOutgoing.join(",")}`);
  if (learners.length > 0) parts.push(`learners=${learners.join(",")}`);
  if (learnersNext.length > 0) parts.push(`learners_next=${learnersNext.join(",")}`);
  if (autoLeave) parts.push("auto_leave");
  return parts.join(" ");
}

/** Formats a snapshot's position, configuration and state. */
export function snapshotText(snapshot: Snapshot): string {
  const state = new TextDecoder().decode(snapshot.data);
  return `${idText(snapshot)} ${configurationText(snapshot.configuration)} state=[${state}]`;
}
