// The texts with which a member of `runOnLeader` or `replicate` explains why it has no leader, and what the operator
// can do about it.
import * as O from "fp-ts/lib/Option.js";
import type { Exclusion } from "../../../core/forming/action.ts";
import { LOST_MAJORITY } from "../../runtime/findings/lost_majority.ts";
import type { Status } from "../../runtime/node/contract/raft_node.ts";

const ALONE_REMEDY =
  "A shorter `cluster` removes no member. To run alone in development, use another data directory. " +
  "To keep the data after the others are gone for good, run `raftfold recover`.";

const PER_NODE_REMEDY =
  "With per-node certificates, start it with an unused `id` and `join`, and call `node.changeMembers` in a member.";

export const REJOIN_REMEDY =
  `To rejoin, delete this process's data directory and start it while a majority of the others runs. ${PER_NODE_REMEDY}`;

export const EXCLUSIONS: Readonly<Record<Exclusion, string>> = {
  Removed: "It was removed from the cluster.",
  Outdated: "Its peers refuse its version.",
  WrongData: "Its peers refuse it: its data directory was lost or is an old copy, or another process has its id.",
};

export interface Outage {
  readonly cause: string;
  readonly remedy: string;
}

/** Why a process has no leader. */
export function explainOutage(
  status: Status,
  refusals: readonly string[],
  { isEphemeral, isListedAlone }: { readonly isEphemeral: boolean; readonly isListedAlone: boolean },
): Outage {
  const { id, members } = status;
  // The addresses of ephemeral members pass to other processes, so refusals are normal among them.
  if (isEphemeral) return { cause: ephemeralCause(status), remedy: `${LOST_MAJORITY}.` };
  if (refusals.length > 0) {
    return {
      cause: `A handshake was refused: ${[...new Set(refusals)].join(" ")}`,
      remedy: "Check that all processes have the same `cluster` and certificates. If this process was added to " +
        "`cluster`, delete its data directory and start it while the original processes run. " +
        `${PER_NODE_REMEDY} If most processes have lost their data, ` +
        "restore a backup, or stop all of them and delete their data directories to start afresh.",
    };
  }
  const absent = members.filter((member) => member.id !== id && !member.connected);
  if (absent.length > 0) {
    const names = absent.map(({ address, id }) => `node ${id} at ${O.toUndefined(address)}`);
    return {
      cause: `It cannot connect to ${names.join(" or ")}.`,
      remedy: "Start a majority of the processes, and check the addresses in `cluster` and the firewall." +
        (isListedAlone ? ` ${ALONE_REMEDY}` : ""),
    };
  }
  if (!members.some((member) => member.id === id)) {
    return { cause: "It is not a member yet.", remedy: "Call `node.changeMembers` in a member to add it." };
  }
  return {
    cause: "It is connected to every member, but no election succeeds.",
    remedy: "Check that the others can reach this process's address, and that their disks and event loops keep up.",
  };
}

function ephemeralCause({ forming, id, members, removed = [] }: Status): string {
  if (forming?.state === "Rejoining" || removed.includes(id)) {
    return "It has left or was removed, and waits for a leader to admit it again.";
  }
  const silent = members.filter(({ connected }) => !connected).map((member) => member.id);
  return silent.length === 0
    ? "No leader has contacted it yet."
    : `Members that it cannot reach: ${silent.join(", ")}.`;
}
