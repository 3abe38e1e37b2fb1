// Node states for table tests. Each is node 2 of three voters in term 2, with one applied entry of term 1.
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import { NO_BYTES } from "../../core/entry.ts";
import { type Entry, Log, type Message, NODE_OPTIONS, type Options, proposal, step } from "../../core/mod.ts";
import type {
  Candidate,
  Common,
  ElectionState,
  Follower,
  Leader,
  Leadership,
  Node,
  PreCandidate,
  Votes,
} from "../../core/node.ts";
import type { Progress } from "../../core/progress.ts";
import { becomeLeader, NO_FACTS } from "../../core/roles.ts";

export interface Changes extends Partial<Omit<Common, "options" | "election">> {
  readonly options?: Partial<Options>;
  readonly election?: Partial<ElectionState>;
  readonly status?: Partial<ElectionState["status"]>;
}

/** The header of a message from node 1 in the current term. */
export const FROM_1 = { from: 1, to: 2, term: 2 } as const;

/** The end of the log. */
export const LAST = { index: 1, term: 1 } as const;

/** An early election that has just begun. */
export const EARLY = { term: 2, ticks: 0, isAtStart: false } as const;

export const SNAPSHOT = { index: 5, term: 2, configuration: ofVoters(1, 2, 3), data: NO_BYTES } as const;

export function entry(index: number, term: number): Entry {
  return { ...proposal(NO_BYTES), index, term };
}

export function peer(
  id: number,
  changes: Partial<ElectionState["peers"][number]> = {},
): ElectionState["peers"][number] {
  return { peer: id, healthy: true, priority: 0, promiseMs: 900, ...changes };
}

/** It knows no leader and has not voted. */
export function follower({ election, options, status, ...changes }: Changes = {}): Follower {
  return {
    ...{ role: "follower", own: null, id: 2, term: 2, vote: O.none, lead: O.none, configuration: ofVoters(1, 2, 3) },
    ...{ log: Log.after().append([entry(1, 1)]), stable: 1, commit: 1, applied: 1 },
    ...{ snapshot: O.none, pendingSnapshot: O.none, electionElapsed: 0, timeout: O.none, heldReads: [] },
    options: { ...NODE_OPTIONS, ...options },
    election: { ...NO_FACTS, status: { ...NO_FACTS.status, ...status }, ...election },
    ...changes,
  };
}

export function preCandidate(changes: Changes = {}, own: Votes = []): PreCandidate {
  return { ...follower(changes), role: "preCandidate", own };
}

export function candidate(changes: Changes = {}, own: Votes = []): Candidate {
  return { ...follower({ vote: O.some(2), ...changes }), role: "candidate", own };
}

/** Every member is active and up to date, unless `progress` has changes for its ID. */
export function leader(
  changes: Changes = {},
  own: Partial<Leadership> = {},
  progress: Readonly<Record<number, Partial<Pick<Progress, "match" | "recentActive">>>> = {},
): Leader {
  const elected = becomeLeader(candidate(changes));
  const all = elected.own.progress.map((each, i) => ({ ...each, match: 1, recentActive: true, ...progress[i + 1] }));
  return { ...elected, electionElapsed: changes.electionElapsed ?? 0, own: { ...elected.own, progress: all, ...own } };
}

export function after(node: Node, ...messages: readonly Message[]): Node {
  return messages.reduce((node, message) => step(node, message)[0], node);
}

/** The types of the messages that a step sends, and the reasons for which it rejects or refuses. */
export function outputs(node: Node, message: Message): readonly string[] {
  return step(node, message)[1].flatMap((effect): readonly string[] => {
    if (effect.type === "Persist") return effect.then.map(({ type }) => type);
    if (effect.type === "Send") return [effect.message.type];
    return effect.type === "Refused" ? [effect.reason.type] : effect.type === "Rejected" ? [effect.reason] : [];
  });
}
