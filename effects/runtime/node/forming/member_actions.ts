// Carries out the actions of the forming state machine that change the members, and logs each change. `node_forming.ts` runs that
// machine. A failure needs no handling, because the machine repeats an action until it has had its effect.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Action } from "../../../../core/forming/action.ts";
import type { Logger, LogLevel } from "../../../base/logging/logger.ts";
import type { ClusterRecord } from "../state/cluster_record.ts";
import type { Membership } from "./membership.ts";
import type { NodeContext } from "../state/engine.ts";

export interface MemberActionParts extends NodeContext {
  readonly membership: Pick<Membership<unknown>, "addDiscovered" | "change" | "isPromotable" | "reconfigure">;
}

export type ActionOf<Type> = Extract<Action, { type: Type }>;

type RemovalCause = "Replaced" | "Silent" | "Leaving";

const REMOVALS: Readonly<Record<RemovalCause, readonly [LogLevel, string]>> = {
  Replaced: ["warn", "Removed a member that returned with an empty data directory."],
  Silent: ["warn", "Removed an ephemeral member that has been silent for ten seconds."],
  Leaving: ["info", "Removed an ephemeral member that is closing."],
};

export async function addDiscovered(parts: MemberActionParts, { id, request }: ActionOf<"Add">): Promise<void> {
  const { address, incarnation } = request;
  if (E.isLeft(await parts.membership.addDiscovered(id, request))) return;
  parts.logger.log("info", "Added a discovered node as a learner.", { id, address, incarnation });
}

export async function removeMember(parts: MemberActionParts, { cause, id }: ActionOf<"Remove">): Promise<void> {
  const { journal, membership, system: { cluster: before } } = parts;
  journal.recordOngoing({ type: "Empty", peer: id });
  if (E.isRight(await membership.change({ remove: [id] }, {}))) logRemoval(parts.logger, before, id, cause);
}

export async function reconfigureVoters(parts: MemberActionParts, change: ActionOf<"Reconfigure">): Promise<void> {
  const { logger, membership, system: { cluster: before } } = parts;
  if (E.isLeft(await membership.reconfigure(change))) return;
  for (const [id, cause] of change.remove) logRemoval(parts.logger, before, id, cause);
  for (const id of change.demote) {
    logger.log("info", "Demoted a young voter, so that the established voters keep their majority.", { id });
  }
}

function logRemoval(logger: Logger, { addresses, incarnations }: ClusterRecord, id: NodeId, cause: RemovalCause): void {
  const fields = { id, address: addresses.get(id) ?? null, formerIncarnation: incarnations.get(id) ?? null };
  logger.log(...REMOVALS[cause], fields);
}
