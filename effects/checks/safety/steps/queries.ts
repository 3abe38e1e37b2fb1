// Reads facts from a traced step, for the checks of `../figure_2.ts`: what the node has sent, and what its log holds. A
// trace shows only a part of the log, so a query about an entry may have no answer.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Append, PeerMessage } from "../../../../core/message.ts";
import type { TracedState, TracedStep } from "../traced_step.ts";

export function isConsecutive({ entries, prev }: Append): boolean {
  return entries.every(({ index }, i) => index === prev.index + 1 + i);
}

/** A traced state has a match index for every voter, in any role. */
export function quorumOf({ match }: TracedState): number {
  return Math.floor(match.size / 2) + 1;
}

/** The peers to which the step sent no message of these types. */
export function peersWithout(
  { after, node, sent }: TracedStep,
  ...types: readonly PeerMessage["type"][]
): readonly NodeId[] {
  const reached = new Set(sent.flatMap(({ message }) => types.includes(message.type) ? [message.to] : []));
  return [...after.match.keys()].filter((id) => id !== node && !reached.has(id));
}

/** A message that a step has sent, and the line that shows it. */
export interface Sent<T extends PeerMessage["type"]> {
  readonly message: Extract<PeerMessage, { readonly type: T }>;
  readonly line: number;
}

export function replyOf<T extends PeerMessage["type"]>({ sent }: TracedStep, type: T): Sent<T> | undefined {
  return sent.find((candidate): candidate is Sent<T> => candidate.message.type === type);
}

/** Null if the entry is not in memory. Term 0 marks the placeholder that some solutions keep before the first entry. */
export function termAt({ entries, last }: TracedState, index: number): number | null {
  if (index === 0) return 0;
  const at = entries.findIndex((entry) => entry.index >= index);
  if (at < 0 || entries[entries.length - 1].index !== last || entries[at].term === 0) return null;
  return entries[at].index === index || at > 0 ? entries[at].term : null;
}

export function lastEntry(state: TracedState): EntryId | null {
  const term = termAt(state, state.last);
  return term === null ? null : { index: state.last, term };
}
