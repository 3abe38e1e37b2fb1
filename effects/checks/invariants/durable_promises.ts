// Checks that votes and acknowledged entries survive a crash (§5.2, thesis §3.8). A promise is a vote or
// acknowledgement that a node has sent. One that was sent before it was durable is detected at the next restart or disk
// audit.
import { entryOf } from "../../base/collections/entry_of.ts";
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { HardState } from "../../../core/outbox.ts";
import { type Check, violated } from "./check.ts";
import { CommittedEntries } from "./committed.ts";
import { entryOrPosition, position, quoteEntry } from "../entries.ts";
import { holds } from "./logs.ts";

/** A node's latest promises, which subsume its earlier ones. */
interface NodePromises {
  /** Its latest vote. Requesting votes implies a vote for itself. */
  vote: { readonly term: number; readonly candidate: NodeId };
  /** The highest index that it acknowledged, and the term of that acknowledgement. */
  ack: EntryId;
}

type TermAndVote = Pick<HardState, "term" | "vote">;

const NAME = "Promises are kept across crashes";
const NEVER_VOTED: TermAndVote = { term: 0, vote: O.none };

/**
 * After a restart, a node still has the votes that it gave and the entries that it acknowledged. A pre-vote promises
 * nothing.
 */
export function promisesAreKept(committed: CommittedEntries = new CommittedEntries()): Check {
  const promises = new SentPromises();
  /** The latest log of each term's leader. */
  const leaderLogs = new Map<number, Log>();
  return {
    name: NAME,
    released: (message) => promises.record(message),
    started({ id }, node) {
      committed.learnStart(node);
      verify(id, node, node.log);
    },
    stepped(step) {
      const { before, after, message, host } = step;
      if (after.commit !== before.commit) committed.learn(step);
      const hasNewLeaderLog = after.role === "leader" && (after.log !== before.log || before.role !== "leader");
      if (hasNewLeaderLog) leaderLogs.set(after.term, after.log);
      // Self-addressed messages bypass the network, so record them on delivery.
      if ("from" in message && message.from === host.id) promises.record(message);
    },
    wiped: ({ id }) => promises.forget(id),
    audited: ({ hardState, log }, { id }) => verify(id, O.isSome(hardState) ? hardState.value : NEVER_VOTED, log),
  };

  function verify(id: NodeId, recovered: TermAndVote, log: Log): void {
    const promised = promises.of(id);
    if (promised === undefined) return;
    checkTermAndVote(id, promised, recovered);
    const { ack } = promised;
    const leaderLog = recovered.term === ack.term ? leaderLogs.get(ack.term) : undefined;
    for (let index = log.first; index <= ack.index; index++) {
      const entry = leaderEntryAt(leaderLog, index) ?? committedEntryAt(committed, index, ack.term);
      if (entry !== null && !holds(log, entry)) reportLostEntry(id, entry, ack.term, log);
    }
  }
}

function checkTermAndVote(id: NodeId, { ack, vote }: NodePromises, recovered: TermAndVote): void {
  const { term, candidate } = vote;
  if (recovered.term < ack.term) {
    violated(NAME, `node ${id} acknowledged entries in term ${ack.term}, but recovered with term ${recovered.term}`);
  }
  if (recovered.term < term) {
    violated(NAME, `node ${id} voted in term ${term}, but recovered with term ${recovered.term}`);
  }
  const votedFor = O.toNullable(recovered.vote);
  if (recovered.term === term && votedFor !== candidate) {
    const found = votedFor === null ? "no vote" : `a vote for node ${votedFor}`;
    violated(NAME, `node ${id} voted for node ${candidate} in term ${term}, but recovered with ${found}`);
  }
}

/** While a node is in the term of its acknowledgement, it must keep every acknowledged entry of that term's leader. */
function leaderEntryAt(leaderLog: Log | undefined, index: number): Entry | null {
  if (leaderLog === undefined) return null;
  return index >= leaderLog.first && index <= leaderLog.last.index ? leaderLog.at(index) : null;
}

/** In later terms, a leader may overwrite acknowledged entries, except those that were committed by `ackTerm`. */
function committedEntryAt(committed: CommittedEntries, index: number, ackTerm: number): Entry | EntryId | null {
  const known = committed.at(index);
  return known !== undefined && known.term <= ackTerm ? known.entry : null;
}

function reportLostEntry(id: NodeId, entry: Entry | EntryId, ackTerm: number, log: Log): void {
  const found = entry.index > log.last.index
    ? `its log ends at ${position(log.last)}`
    : `it has ${quoteEntry(entryOrPosition(log, entry.index))}`;
  violated(NAME, `node ${id} acknowledged entry ${quoteEntry(entry)} in term ${ackTerm}, but after recovery ${found}`);
}

/** The latest promises of every node, taken from the messages that it sends. */
class SentPromises {
  readonly #byNode = new Map<NodeId, NodePromises>();

  of(id: NodeId): NodePromises | undefined {
    return this.#byNode.get(id);
  }

  forget(id: NodeId): void {
    this.#byNode.delete(id);
  }

  record(message: PeerMessage): void {
    switch (message.type) {
      case "RequestVoteResponse":
        if (message.granted) this.#recordVote(message.from, message.term, message.to);
        break;
      case "RequestVote": // campaigning and leading both imply a durable vote for itself
      case "Append":
      case "Heartbeat":
        this.#recordVote(message.from, message.term, message.from);
        break;
      case "AppendResponse":
        if (O.isNone(message.hint)) this.#recordAck(message.from, message);
        break;
      default: // other messages promise nothing
    }
  }

  #recordVote(id: NodeId, term: number, candidate: NodeId): void {
    const known = entryOf(this.#byNode, id, noPromises);
    if (term > known.vote.term) known.vote = { term, candidate };
  }

  #recordAck(id: NodeId, { index, term }: EntryId): void {
    const known = entryOf(this.#byNode, id, noPromises);
    const isLater = term > known.ack.term || (term === known.ack.term && index > known.ack.index);
    if (isLater) known.ack = { index, term };
  }
}

function noPromises(): NodePromises {
  return { vote: { term: 0, candidate: 0 }, ack: { index: 0, term: 0 } };
}
