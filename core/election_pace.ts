// Lets an election finish although its votes take longer than an election timeout. Both shells ask before each tick.
//
// A vote waits for two fsyncs in a row: the candidate's, and then the voter's. If each takes 1.2 s, and the timeout is 1 s, every
// candidate gives up before its votes arrive, and the cluster never has a leader again. So a node that has voted in an open
// election changes the pace of its timer:
//
// - The timer stops while the node stores its own vote.
// - The timer runs at half its speed after each election in which a vote took too long, until a leader commits an entry.
//
// Lost votes and split votes do not slow the timer, so a cluster that has been partitioned recovers as fast as before.
//
// A shell stops the timer by giving the reducer a `Beat` in place of a `Tick`. Only a leader reacts to that, so the reducer needs
// no rule for it, and a recording still shows that the process was running.
import { O } from "./fp_ts.ts";
import type { Beat, PeerMessage, Tick } from "./message.ts";
import type { Node } from "./node.ts";
import type { Persist } from "./outbox.ts";

/** This bounds the wait after the disks have recovered. */
const MAX_SLOWDOWN = 32;

export interface ElectionPace {
  /** The timer counts one of this many ticks. 1 <= slowdown <= MAX_SLOWDOWN. */
  readonly slowdown: number;
  /** The last term whose election has raised `slowdown`. */
  readonly slowTerm: number;
  /** The ticks that the timer has skipped since it last counted one. */
  readonly skipped: number;
}

export const NORMAL_PACE: ElectionPace = { slowdown: 1, slowTerm: 0, skipped: 0 };

const BEAT: Beat = { type: "Beat" };

/** Returns the message that the reducer gets for `tick`. `writes` returns those that are not durable yet. */
export function paceTick(
  pace: ElectionPace,
  node: Node,
  tick: Tick,
  writes: () => readonly Persist[],
): readonly [ElectionPace, Tick | Beat] {
  if (node.log.termAt(node.commit) === node.term) return [NORMAL_PACE, tick];
  // The first tick always counts, so that a disk of ordinary speed changes nothing.
  if (!awaitsOutcome(node) || node.electionElapsed === 0) return [{ ...pace, skipped: 0 }, tick];
  const next = { ...pace, skipped: pace.skipped + 1 };
  if (!writes().some(storesVote)) return next.skipped < pace.slowdown ? [next, BEAT] : [{ ...pace, skipped: 0 }, tick];
  // The disks of the other voters are probably as slow as this one, and two writes must fit into a timeout.
  const isTooLong = 2 * next.skipped > pace.slowdown * node.options.electionTick;
  return [isTooLong ? slowDown(next, node.term) : next, BEAT];
}

/** Notices a vote for an election that `node` has already given up. Call before the reducer gets the message. */
export function paceMessage(pace: ElectionPace, node: Node, message: PeerMessage): ElectionPace {
  if (message.type !== "RequestVoteResponse" || !message.granted || O.isSome(node.lead)) return pace;
  const isLate = message.term < node.term || node.role === "preCandidate";
  return isLate ? slowDown(pace, message.term) : pace;
}

function slowDown(pace: ElectionPace, term: number): ElectionPace {
  return term > pace.slowTerm ? { ...pace, slowdown: Math.min(2 * pace.slowdown, MAX_SLOWDOWN), slowTerm: term } : pace;
}

/** Whether the node has voted, for itself or for another, and has neither heard of a winner nor given up. */
function awaitsOutcome({ lead, role, vote }: Node): boolean {
  return O.isSome(vote) && O.isNone(lead) && role !== "preCandidate";
}

function storesVote({ then }: Persist): boolean {
  return then.some((message) => message.type === "RequestVoteResponse" && message.granted);
}
