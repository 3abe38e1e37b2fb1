// Runs a request through raftfold's reducer, from a state that matches a traced node's term, vote and log. The result
// is the reference with which the node's own answer is compared. Entries carry no data, because no rule depends on it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Entry, entryAt, NO_BYTES, ORIGIN, proposal } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import type { Append, PeerMessage, RequestVote } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { DEFAULT_OPTIONS } from "../../../../core/options.ts";
import { bootstrap } from "../../../../core/start.ts";
import { step as reduce } from "../../../../core/step.ts";
import { forEachSent, isFromPeer } from "../../../../core/message_origin.ts";
import { addressed } from "../../../describe/describe.ts";
import type { TracedState, TracedStep } from "../traced_step.ts";
import { termAt } from "./queries.ts";

/** Limits the work per step. A step that would need a longer log is not compared with the reducer. */
const MAX_ENTRIES = 1_024;

/** The node's log after `index`, without data. */
export function logFrom(state: TracedState, index: number): Log | null {
  const first = termAt(state, index);
  if (first === null || state.last - index > MAX_ENTRIES) return null;
  const entries: Entry[] = [];
  for (let next = index + 1; next <= state.last; next++) {
    const term = termAt(state, next);
    if (term === null) return null;
    entries.push(entryAt(proposal(NO_BYTES), next, term));
  }
  return Log.of(index === 0 ? ORIGIN : { index, term: first }, entries);
}

/** What the reducer does with a request. */
export interface ReducerOutcome {
  readonly node: Node;
  readonly reply: PeerMessage | undefined;
  /** The reply in words, for the report. */
  readonly text: string;
}

/** Steps a follower with the node's term and vote. Returns null if the reducer objects to the message. */
export function runReducer(
  { before, node: id }: TracedStep,
  log: Log,
  request: RequestVote | Append,
): ReducerOutcome | null {
  if (request.to !== id || request.from === id) return null;
  const fresh = bootstrap({ id, options: DEFAULT_OPTIONS }, [id, request.from]);
  if (E.isLeft(fresh)) return null;
  const commit = log.snapshot.index;
  const vote = before.vote === 0 ? O.none : O.some(before.vote);
  const state = { ...fresh.right, term: before.term, vote, log, commit, applied: commit, stable: log.last.index };
  const entries = "entries" in request ? request.entries : [];
  const plain = entries.map(({ index, term }) => entryAt(proposal(NO_BYTES), index, term));
  const [node, outbox] = reduce(state, request.type === "Append" ? { ...request, entries: plain } : request);
  if (outbox.some(({ type }) => type === "Refused" || type === "Fault")) return null;
  const replies: PeerMessage[] = [];
  forEachSent(outbox, (message) => {
    if (isFromPeer(message)) replies.push(message);
  });
  const reply = replies.at(0);
  return {
    node,
    reply,
    text: `from this state, node ${id} sends ${reply === undefined ? "nothing" : addressed(reply)}`,
  };
}
