// Collects the facts about a run of another Raft implementation that only the logs of all nodes together show, such as
// who the voters are. They do not depend on the order of the logs, so the merge can use them to find that order.
//
// A leader is appointed if it leads before the first election, as in a test that sets a node's role directly.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import type { VoterSet } from "../../../checks/mod.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Events, peerMessageOf } from "../../events/log_event.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";

/** What the logs of all nodes together show. */
export interface Overview {
  /** The lowest index among the appended entries of each term. */
  readonly firstIndexes: ReadonlyMap<number, number>;
  /** The lowest index of any appended entry, or `Infinity`. */
  readonly firstAppended: number;
  /** The last index that a node may start with, as the first candidate does. */
  readonly initialIndexOf: (node: NodeId) => number;
  /** Whether some vote carries an earlier term than its request, so that it could answer several. */
  readonly hasOldTerms: boolean;
  /** The nodes that take part in the elections of each node's group. */
  readonly voters: ReadonlyMap<NodeId, ReadonlySet<NodeId>>;
  /** The sets of voters that the log states. */
  readonly stated: readonly VoterSet[];
  /** `node term` for each leader before the first election, which has no votes to wait for. */
  readonly appointed: ReadonlySet<string>;
}

type Messages = LazyList<PeerMessage>;

export function overviewOf(events: Events): Overview {
  const messages = events.map(peerMessageOf).filter((message) => message !== null);
  const firstCampaign = firstCampaignIn(messages);
  const firstElectionTerm = firstCampaign?.term ?? Infinity;
  const firstIndexes = firstIndexesIn(messages);
  const { appointed, voters } = electorateIn(messages, firstElectionTerm);
  const startEmpty = receiversOfFirstEntry(messages);
  const initialIndexOf = (node: NodeId): number => {
    if (appointed.size === 0) return firstCampaign?.last.index ?? 0;
    // An appointed leader does not show its initial log. A node may start with one entry, unless it is sent that entry.
    return startEmpty.has(node) ? 0 : 1;
  };
  return {
    firstIndexes,
    firstAppended: [...firstIndexes.values()].reduce((a, b) => Math.min(a, b), Infinity),
    initialIndexOf,
    hasOldTerms: hasVoteWithOldTerm(messages),
    voters,
    stated: statedVotersIn(events),
    appointed,
  };
}

/** The first vote request of the lowest term. */
function firstCampaignIn(messages: Messages): RequestVote | undefined {
  let first: RequestVote | undefined;
  for (const message of messages) {
    if (message.type === "RequestVote" && message.term < (first?.term ?? Infinity)) first = message;
  }
  return first;
}

function firstIndexesIn(messages: Messages): ReadonlyMap<number, number> {
  const indexes = new Map<number, number>();
  for (const message of messages) {
    if (message.type !== "Append") continue;
    for (const { index, term } of message.entries) indexes.set(term, Math.min(index, indexes.get(term) ?? index));
  }
  return indexes;
}

function electorateIn(messages: Messages, firstElectionTerm: number): Pick<Overview, "appointed" | "voters"> {
  const appointed = new Set<string>();
  const voters = new Map<NodeId, Set<NodeId>>();
  for (const message of messages) {
    if (message.type === "RequestVote") joinVoters(voters, message);
    if (!("commit" in message) || message.term >= firstElectionTerm) continue;
    appointed.add(`${message.from} ${message.term}`);
    // An appointed leader's first appends stand in for its vote requests.
    if (message.commit <= 0) joinVoters(voters, message);
  }
  return { appointed, voters };
}

function receiversOfFirstEntry(messages: Messages): ReadonlySet<NodeId> {
  const receivers = new Set<NodeId>();
  for (const message of messages) {
    if (message.type === "Append" && message.entries.at(0)?.index === 1) receivers.add(message.to);
  }
  return receivers;
}

function hasVoteWithOldTerm(messages: Messages): boolean {
  const requestedTerms = new Map<string, number[]>();
  for (const { from, term, to, type } of messages) {
    if (type === "RequestVote") pushTo(requestedTerms, `${from} ${to}`, term);
  }
  return messages.some((message) => {
    if (message.type !== "RequestVoteResponse" || !message.granted) return false;
    const terms = requestedTerms.get(`${message.to} ${message.from}`) ?? [];
    return !terms.includes(message.term) && terms.some((term) => term > message.term);
  });
}

function statedVotersIn(events: Events): readonly VoterSet[] {
  const stated = new Map<string, VoterSet>();
  for (const { happened, line } of events) {
    if (happened.kind === "voters") stated.set(happened.voters.join(), { voters: happened.voters, line });
  }
  return [...stated.values()];
}

/** Unites the groups of voters to which the message's sender and receiver belong. */
function joinVoters(groups: Map<NodeId, Set<NodeId>>, { from, to }: PeerMessage): void {
  if (groups.get(from)?.has(to)) return;
  const joined = new Set([from, to].flatMap((id) => [...groups.get(id) ?? [id]]));
  for (const id of joined) groups.set(id, joined);
}
