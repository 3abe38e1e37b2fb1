// How hosts found a cluster: only all together.
//
// Suppose that nodes 1 and 2 could do so while node 3 is late. If node 2 then loses its storage, it and node 3 are both empty,
// and would found a second cluster, which lacks the writes that the first one has acknowledged.
//
// So a candidate whose log is empty counts its votes only once every other voter has shown an empty log too. A vote shows
// that, because a node grants none to a shorter log. So does a rival's request in the same term. Any later candidate has an
// entry, and needs only a majority. The rule relies on nothing but the log, so a storage may drop any other field.
import type { NodeId } from "../entry.ts";
import type { PeerMessage } from "../message.ts";
import type { Node } from "../node.ts";

/** What an empty candidate has heard in its current campaign. */
export interface Founding {
  readonly role: Node["role"];
  readonly term: number;
  /** The voters that have shown an empty log. */
  readonly empty: readonly NodeId[];
  /** The granted votes that the reducer has not seen, at most one of each voter. */
  readonly held: readonly PeerMessage[];
}

export const NO_FOUNDING: Founding = { role: "follower", term: 0, empty: [], held: [] };

/** Whether the node campaigns to found the cluster. */
export function isFounding({ log, role }: Node): boolean {
  return log.lastIndex === 0 && (role === "preCandidate" || role === "candidate");
}

/** Returns the messages that the reducer gets in place of `message`. */
export function admit(before: Founding, node: Node, message: PeerMessage): readonly [Founding, readonly PeerMessage[]] {
  const isVote = isVoteFor(node, message);
  const isRival = node.role === "candidate" && message.type === "RequestVote" && message.term === node.term &&
    message.last.index === 0;
  if (!isFounding(node) || !(isVote || isRival)) return [before, [message]];
  const { empty, held } = ofCampaign(before, node);
  const isOfOthers = (id: NodeId): boolean => id !== message.from;
  const founding: Founding = {
    role: node.role,
    term: node.term,
    empty: [...empty.filter(isOfOthers), message.from],
    held: isVote ? [...held.filter(({ from }) => isOfOthers(from)), message] : held,
  };
  const passed = isVote ? [] : [message];
  if (missingFounders(founding, node).length > 0) return [founding, passed];
  return [{ ...founding, held: [] }, [...passed, ...founding.held]];
}

/** The voters for which the node's campaign still waits. */
export function missingFounders(founding: Founding, node: Node): readonly NodeId[] {
  const { empty } = ofCampaign(founding, node);
  return node.configuration.voters.filter((id) => id !== node.id && !empty.includes(id));
}

/** Whether the message asks for a vote in the node's current campaign. */
export function isRequestOf({ role, term }: Node, message: PeerMessage): boolean {
  return role === "candidate"
    ? message.type === "RequestVote" && message.term === term
    : message.type === "RequestPreVote" && message.term === term + 1;
}

function ofCampaign(founding: Founding, { role, term }: Node): Founding {
  return founding.role === role && founding.term === term ? founding : NO_FOUNDING;
}

/** A pre-vote names the term that the candidate would begin. */
function isVoteFor({ role, term }: Node, message: PeerMessage): boolean {
  return role === "candidate"
    ? message.type === "RequestVoteResponse" && message.granted && message.term === term
    : message.type === "RequestPreVoteResponse" && message.granted && message.term === term + 1;
}
