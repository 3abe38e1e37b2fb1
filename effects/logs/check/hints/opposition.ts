// Sorts the peers of a losing candidate by what they do with its vote requests: they refuse, they do not answer, or the
// requests do not reach them. `lost_campaigns.ts` turns the result into a hint.
//
// A default log is the ordinary output of a server such as etcd. It shows elections, but not every message.
import type { NodeId } from "../../../../core/entry.ts";
import { isDefaultLog, majorityOf } from "./hint.ts";
import type { Refusal } from "./hint_facts.ts";
import type { Elections } from "./outages.ts";
import { type Candidacy, type Voter, voterOf } from "./candidacy.ts";

type Peer = Voter & { readonly id: NodeId };

/** What the peers of a losing candidate do. */
export interface Opposition {
  readonly peers: readonly Peer[];
  /** The peers that get the requests, but whose answers do not arrive. */
  readonly deaf: readonly Peer[];
  /** The peers that the requests do not reach. */
  readonly silent: readonly Peer[];
  readonly refusing: readonly Refuser[];
  /** Whether the log shows no ground for some refusal. */
  readonly hasUnexplainedRefusal: boolean;
}

interface Refuser {
  readonly id: NodeId;
  readonly line: number;
  readonly term: number;
  readonly reason: Refusal["reason"];
}

export function oppositionTo(candidacy: Candidacy, elections: Elections): Opposition {
  const isDefault = isDefaultLog(elections.group);
  const peers = votersAskedBy(candidacy, elections).filter((id) => id !== candidacy.node)
    .map((id) => ({ id, ...voterOf(candidacy, id) }));
  const quiet = peers.filter(lacksRecentAnswer);
  const refusing = peers.flatMap((peer) => refusalOf(peer) ?? []);
  return {
    peers,
    deaf: isDefault ? [] : quiet.filter(({ delivered }) => delivered >= Math.min(2, candidacy.rounds)),
    // Where sends are logged, a peer without a request is not known to have been asked.
    silent: quiet.filter(({ delivered, requestLine }) => delivered === 0 && (requestLine > 0 || !isDefault)),
    refusing,
    hasUnexplainedRefusal: refusing.some(({ reason }) => reason === "unexplained"),
  };
}

/** The counts are those since the peer's last answer, so two more requests make that answer obsolete. */
function lacksRecentAnswer({ answer, delivered, failed, sent }: Peer): boolean {
  return answer === null || Math.max(sent, delivered, failed) >= 2;
}

function refusalOf(peer: Peer): Refuser | null {
  const { answer, id } = peer;
  if (answer === null || answer.verdict === "granted" || lacksRecentAnswer(peer)) return null;
  return { id, line: answer.line, term: answer.term, reason: answer.verdict };
}

function votersAskedBy({ node, voters }: Candidacy, elections: Elections): readonly NodeId[] {
  const { group, ownVoters, seenTerms, statedVoters } = elections;
  if (statedVoters !== null) return statedVoters;
  // If no request and no answer has arrived, only the node's state shows whom it asks.
  const inState = voters.size === 0 && !seenTerms.has(node) ? ownVoters.get(node) : undefined;
  if (inState !== undefined) return inState;
  // A removed node, or one with an uncommitted change, has other voters than its group.
  const asked = [...voters.keys()];
  const sharesVoters = !isDefaultLog(group) && [node, ...asked].every((id) => group.voters?.includes(id));
  return sharesVoters ? group.voters ?? asked : asked;
}

/** Whether the candidate cannot win without `count` of its peers. */
export function blocksMajority(count: number, { peers }: Opposition): boolean {
  const voters = peers.length + 1;
  return voters - count < majorityOf(voters);
}
