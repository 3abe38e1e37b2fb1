// Reads a file of another Raft implementation, to find out whether it continues a run or begins a new one.
//
// Such files have no headers. But terms and commit indexes only grow within a run, so a file that begins with lower ones
// than the previous file has reached belongs to another run.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { type Events, type LogEvent, messageOf, type NodeNames } from "../events/log_event.ts";
import { EventPacker } from "../events/packed_events.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { resolveRpcs } from "../foreign/formats/resolve_rpcs.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { splitRuns } from "./split_runs.ts";

/** A file begins a new run if this many of its first messages are behind the previous file. Fewer may just be late. */
const MIN_REPEATED_MESSAGES = 3;

/** What a file of another implementation holds. */
export interface Content {
  readonly events: Events;
  /** Whether the title of a test, or a statement of the voters, precedes the first message. */
  readonly hasTitle: boolean;
  readonly hasVoters: boolean;
}

export function* contentOf(log: SavedLog, names: NodeNames): Passes<Content> {
  const reader = new ForeignReader(names);
  const output = new TestReader(reader, names);
  const packer = new EventPacker();
  let hasTitle = false;
  let hasVoters = false;
  yield* log.read((line) => {
    const events = output.take(line.text, line);
    for (const event of events) packer.push(event);
    hasTitle ||= reader.messages === 0 && output.sections.some(({ test }) => test !== null);
    hasVoters ||= reader.messages === 0 && events.some(({ happened }) => happened.kind === "voters");
    return true;
  });
  return { events: packer.events, hasTitle, hasVoters };
}

/** Whether a file would also begin a new run if it were appended to the files before it. */
export function isSeparateRun(before: readonly Content[], { events, hasTitle, hasVoters }: Content): boolean {
  if (hasTitle || hasVoters) return true;
  const resolved = resolveRpcs([...before.map(({ events }) => events), events]).runs;
  const countRuns = (files: readonly Events[]): number => splitRuns(LazyList.concat(files)).length;
  // If appending the file continued the last run, there would be one run fewer than in the two parts.
  return countRuns(resolved) >= countRuns(resolved.slice(0, -1)) + countRuns(resolved.slice(-1));
}

/** What a message, or a node's report of its role, shows of a run. */
interface Milestone {
  readonly term: number;
  readonly phase: "preVote" | "election" | "append" | "other";
  readonly hasLeader: boolean;
  readonly commit: number;
  /** The index that it commits or acknowledges. */
  readonly index: number;
  /** The role that the node reports. */
  readonly role?: "candidate" | "leader";
}

const PHASES: Partial<Record<Message["type"], Milestone["phase"]>> = {
  RequestPreVote: "preVote",
  RequestPreVoteResponse: "preVote",
  RequestVote: "election",
  RequestVoteResponse: "election",
  Append: "append",
};

/** How far a run has come. */
export class RunProgress {
  /** The highest term outside of pre-votes, the highest that had a leader, and the highest commit index. */
  #term = 0;
  #leaderTerm = 0;
  #commit = 0;
  /** The highest term in which a node has reported being a candidate or the leader. */
  #reportedTerm = 0;

  add(events: Events): void {
    for (const { commit, hasLeader, phase, role, term } of milestonesIn(events)) {
      if (role !== undefined) this.#reportedTerm = Math.max(this.#reportedTerm, term);
      if (phase !== "preVote") this.#term = Math.max(this.#term, term);
      if (hasLeader) this.#leaderTerm = Math.max(this.#leaderTerm, term);
      this.#commit = Math.max(this.#commit, commit);
    }
  }

  /** Whether the events begin with a phase that this run has already passed. */
  isAheadOf(events: Events, isOfOneNode: boolean): boolean {
    const first = [...milestonesIn(events).slice(0, MIN_REPEATED_MESSAGES)];
    // Unlike a message, a node's report in its own file cannot be late.
    if (isOfOneNode && first.at(0)?.role !== undefined) {
      const [{ phase, role, term }] = first;
      const campaignsAgain = role === "candidate" && phase === "election" && term === this.#term;
      return campaignsAgain || term < this.#reportedTerm || this.#hasPassed(first[0]);
    }
    return first.some(({ phase }) => phase !== "other") && first.every((milestone) => this.#hasPassed(milestone));
  }

  #hasPassed({ index, phase, term }: Milestone): boolean {
    if (phase === "preVote" || phase === "election") return term < this.#term || term <= this.#leaderTerm;
    const isBackAtLogStart = term === this.#term && index <= 1 && index < this.#commit;
    return term < this.#term || isBackAtLogStart;
  }
}

function milestonesIn(events: Events): LazyList<Milestone> {
  return events.map(milestoneOf).filter((milestone) => milestone !== null);
}

function milestoneOf(event: LogEvent): Milestone | null {
  const { happened } = event;
  if (happened.kind === "status") {
    const { isStart, role, soughtTerm, term = soughtTerm } = happened.status;
    if (term === undefined || isStart || (role !== "candidate" && role !== "leader")) return null;
    const phase = soughtTerm === undefined ? "election" : "preVote";
    return { term, phase, hasLeader: role === "leader", commit: 0, index: 0, role };
  }
  const message = happened.kind === "rpc" ? happened.rpc.request : messageOf(event);
  if (message === null) return null;
  const { term, type } = message;
  const commit = "commit" in message ? message.commit : 0;
  return {
    term,
    phase: PHASES[type] ?? "other",
    hasLeader: isFromLeader(message),
    commit,
    index: type === "AppendResponse" && O.isNone(message.hint) ? message.index : commit,
  };
}
