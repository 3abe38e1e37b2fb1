// The membership changes that the simulated operator (`operator.ts`) carries out. An attempt may have an unknown outcome, so a
// job computes from the current configuration what is still to be done. It returns null once nothing is.
import type { NodeId } from "../../../../core/entry.ts";
import { addressOf } from "../simulated_host/environment.ts";
import type { MembershipJob } from "./operator.ts";

export function addition(ids: readonly NodeId[]): MembershipJob {
  return {
    name: `node ${ids.join(", ")} is added`,
    changes: ({ voters }) => {
      const add = new Map(ids.filter((id) => !voters.includes(id)).map((id) => [id, addressOf(id)]));
      return add.size === 0 ? null : { add };
    },
  };
}

export function removal(id: NodeId): MembershipJob {
  return { name: `node ${id} is removed`, changes: ({ members }) => members.includes(id) ? { remove: [id] } : null };
}

export function demotion(id: NodeId): MembershipJob {
  return {
    name: `node ${id} becomes a learner`,
    changes: ({ voters }) => voters.includes(id) ? { learners: new Map([[id, addressOf(id)]]) } : null,
  };
}

export function promotion(id: NodeId): MembershipJob {
  return {
    name: `node ${id} becomes a voter`,
    changes: ({ voters }) => voters.includes(id) ? null : { promote: [id] },
  };
}

export function replacement(id: NodeId, newcomer: NodeId): MembershipJob {
  return {
    name: `node ${newcomer} takes the place of node ${id}`,
    changes: ({ members, voters }) => {
      const add = new Map([[newcomer, addressOf(newcomer)]]);
      if (members.includes(id)) return { add, remove: [id] };
      return voters.includes(newcomer) ? null : { add };
    },
  };
}
