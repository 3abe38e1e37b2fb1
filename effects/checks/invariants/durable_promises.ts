// Checks that votes and acknowledged entries survive a crash (§5.2, thesis §3.8). A promise is a vote or
// acknowledgement that a node has sent. One that was sent before it was durable is detected at the next restart or disk
// audit.
import { entryOf } from "../../base/collections/entry_of.ts";
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { HardState } from "../../../core/outbox.ts";
import { type Check, violated } from "./check.ts";
import { CommittedEntries } from "./committed.ts";
import { position, quoteEntry } from "../entries.ts";
import { holds } from "./logs.ts";

/** A node's latest promises, which subsume its earlier ones. */
interface NodePromises {
  /** Its latest vote. Requesting votes implies a vote for itself. */
  vote: { readonly term: number; readonly candidate: NodeId };
  /** The highest index that it acknowledged, and the term of that acknowledgement. */
  ack: EntryId;
}

/**
 * After a restart, a node still has the votes that it gave and the entries that it acknowledged. A pre-vote promises
 * nothing.
 */
export function promisesAreKept(committed: CommittedEntries = new CommittedEntries()): Check {
  const name = "Promises are kept across crashes";
  const promises = new Map<NodeId, NodePromises>();
  /** The latest log of each term's leader. */
  const leaderLogs = new Map<number, Log>();
  return {
    name,
    released: (message) => record(message),
    started({ id }, node) {
      committed.learnStart(node);
      verify(id, node, node.log);
    },
    stepped(step) {
      const { before, after, message, host } = step;
      if (after.commit !== before.commit) committed.learn(step);
      if (after.role === "leader" && (after.log !== before.log || before.role !== "leader")) {
        leaderLogs.set(after.term, after.log);
      }
      // Self-addressed messages bypass the network, so record them on delivery.
      if ("from" in message && message.from === host.id) record(message);
    },
    wiped: ({ id }) => void promises.delete(id),
    audited: ({ hardState, log }, { id }) => verify(id, O.isSome(hardState) ? hardState.value : NO_PROMISES, log),
  };

  function record(message: PeerMessage): void {
    switch (message.type) {
      case "RequestVoteResponse":
        if (message.granted) vote(message.from, message.term, message.to);
        break;
      case "RequestVote": // campaigning and leading both imply a durable vote for itself
      case "Append":
      case "Heartbeat":
        vote(message.from, message.term, message.from);
        break;
      case "AppendResponse":
        if (O.isNone(message.hint)) acknowledge(message.from, message);
        break;
      default: // other messages promise nothing
    }
  }

  function promisesOf(id: NodeId): NodePromises {
    return entryOf(promises, id, () => ({ vote: { term: 0, candidate: 0 }, ack: { index: 0, term: 0 } }));
  }

  function vote(id: NodeId, term: number, candidate: NodeId): void {
    const known = promisesOf(id);
    if (term > known.vote.term) known.vote = { term, candidate };
  }

  function acknowledge(id: NodeId, { index, term }: EntryId): void {
    const known = promisesOf(id);
    if (term > known.ack.term || (term === known.ack.term && index > known.ack.index)) known.ack = { index, term };
  }

  function verify(id: NodeId, hard: Pick<HardState, "term" | "vote">, log: Log): void {
    const known = promises.get(id);
    if (known === undefined) return;
    const { ack, vote: { term, candidate } } = known;
    if (hard.term < ack.term) {
      violated(name, `node ${id} acknowledged entries in term ${ack.term}, but recovered with term ${hard.term}`);
    }
    if (hard.term < term) violated(name, `node ${id} voted in term ${term}, but recovered with term ${hard.term}`);
    if (hard.term === term && !(O.isSome(hard.vote) && hard.vote.value === candidate)) {
      const now = O.isSome(hard.vote) ? `a vote for node ${hard.vote.value}` : "no vote";
      violated(name, `node ${id} voted for node ${candidate} in term ${term}, but recovered with ${now}`);
    }
    checkLog(id, ack, log, hard.term === ack.term ? leaderLogs.get(ack.term) : undefined);
  }

  // While the node is in the term of its acknowledgement, it must have all those entries of `leaderLog`. After that, a
  // later leader may have overwritten them, unless they were committed.
  function checkLog(id: NodeId, ack: EntryId, log: Log, leaderLog: Log | undefined): void {
    for (let index = log.first; index <= ack.index; index++) {
      const known = committed.at(index);
      const isCommitted = known !== undefined && known.term <= ack.term;
      const isInLeaderLog = leaderLog !== undefined && index >= leaderLog.first && index <= leaderLog.last.index;
      const entry = isInLeaderLog ? leaderLog.at(index) : isCommitted ? known.entry : null;
      if (entry === null || holds(log, entry)) continue;
      const has = index > log.last.index
        ? `its log ends at ${position(log.last)}`
        : `it has ${quoteEntry(log.at(index))}`;
      violated(
        name,
        `node ${id} acknowledged entry ${quoteEntry(entry)} in term ${ack.term}, but after recovery ${has}`,
      );
    }
  }
}

const NO_PROMISES: Pick<HardState, "term" | "vote"> = { term: 0, vote: O.none };
