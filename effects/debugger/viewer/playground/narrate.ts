// Explains the events of a playground run to someone who is learning Raft.
import type { Node } from "../../../../core/node.ts";
import type { RoleChanged } from "../../../../core/outbox.ts";
import type { ClusterEvent } from "../../../checks/cluster/mod.ts";
import type { Action } from "./action.ts";
import { type Note, note, range, type Stepped } from "./note.ts";
import { narrateInput } from "./narrate_input.ts";

const LOSSES = {
  dropped: "is dropped",
  partitioned: "is lost on a broken link",
  down: "is lost: the receiver is down",
};

/** Explains a change to the network in terms of the learner's action. */
export function narrateAction([method, ...ids]: Action): Note[] {
  const nodes = `${ids.length === 1 ? "node" : "nodes"} ${ids.join(" and ")}`;
  if (method === "partition") return note("fault", `A partition separates ${nodes} from the rest.`);
  if (method === "disconnect") return note("fault", `The link between ${nodes} breaks.`);
  if (method === "connect") return note("fault", `The link between ${nodes} is restored.`);
  return method === "heal" ? note("fault", "All links are restored.") : [];
}

/** Explains one event. */
export function narrate(event: ClusterEvent): Note[] {
  switch (event.type) {
    case "started":
      return note("fault", `Node ${event.node.id} restarts as a follower, with the term, vote and log on its disk.`);
    case "crashed":
      return note("fault", `Node ${event.id} stops.`);
    case "lost": {
      const { message: { type, from, to }, reason } = event;
      const isRoutine = reason !== "dropped" && type.startsWith("Heartbeat");
      return note(isRoutine ? "routine" : "fault", `${type} from node ${from} to node ${to} ${LOSSES[reason]}.`);
    }
    case "sent":
    case "linksChanged":
      return [];
    case "stepped":
      return [
        ...narrateReport(event),
        ...event.outbox.flatMap((effect) => effect.type === "RoleChanged" ? narrateRole(event.after, effect) : []),
        ...narrateInput(event),
        ...narrateCommit(event),
      ];
  }
}

function narrateReport({ after: { id }, message }: Stepped): Note[] {
  const isClosed = message.type === "PeerStatus" && message.connected === false;
  return isClosed ? note("fault", `Node ${id} sees node ${message.peer} close its connection.`) : [];
}

function narrateRole({ id, term }: Node, { from, to, reason }: RoleChanged): Note[] {
  const say = (text: string): Note[] => note("election", `Node ${id} ${text}.`);
  if (to === "leader") return say(`wins term ${term} with a majority of votes and appends a no-op entry (§5.2)`);
  if (to === "preCandidate") {
    const why = reason.type === "LeaderForgotten" ? "skips its election timer" : "times out";
    return say(`${why} and asks who would vote for it in term ${term + 1} (thesis §9.6)`);
  }
  if (reason.type === "PreVoteWon") return say(`has enough pre-votes, starts term ${term} and requests votes (§5.2)`);
  if (to === "candidate") return say(`times out, starts term ${term}, votes for itself and requests votes (§5.2)`);
  if (reason.type === "LeaderFound") return say(`accepts node ${reason.leader} as the leader of term ${term}`);
  if (reason.type !== "HigherTerm") return say(`cannot reach a majority in term ${term} and becomes a follower`);
  const learns = `learns of term ${term} from node ${reason.from}`;
  return from === "follower" ? note("routine", `Node ${id} ${learns}.`) : say(`${learns} and steps down (§5.1)`);
}

function narrateCommit({ before, after: { id, role, commit } }: Stepped): Note[] {
  if (commit === before.commit) return [];
  const entries = range(before.commit + 1, commit);
  return role === "leader"
    ? note("commit", `Leader ${id} commits ${entries}: a majority has stored index ${commit} (§5.3).`)
    : note("commit", `Node ${id} learns the commit index and applies ${entries}.`);
}
