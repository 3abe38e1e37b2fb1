// Pure functions on the `MemberChanges` that a caller asks for: their effect on the configuration, and why the leader has
// rejected them.
import { type ConfigurationIds, isJoint, isVoter, NO_MEMBERS, positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemberChanges, ProposeError } from "../contract/raft_node.ts";
import type { NodeContext } from "../state/engine.ts";

/** Adds a message to an `InvalidChange` rejection. A remote leader sends only the reason code. */
export function explainRejection(
  error: ProposeError,
  current: ConfigurationIds,
  changes: MemberChanges,
  awaited: readonly NodeId[],
): ProposeError {
  if (error.type !== "Rejected" || error.reason !== "InvalidChange") return error;
  const { voters } = configurationAfter(current, changes);
  const unknown = changes.promote?.find((id) => !current.voters.includes(id) && !current.learners.includes(id));
  if (unknown !== undefined) return { ...error, message: `Cannot promote node ${unknown}: it is not a member.` };
  if (voters.length === 0) return { ...error, message: "A cluster must keep at least one voter." };
  if (changes.force) return error;
  if (awaited.length > 0) {
    const lagging = awaited.map((id) => `node ${id}`).join(" or ");
    const message = `The change would lose the quorum: the resulting voters (${voters.join(", ")}) depend on ` +
      `${lagging}, which is behind, and may have no room for the snapshot that it needs. Wait until it has loaded ` +
      "that snapshot, or enlarge its volume, and repeat the change.";
    return { ...error, message };
  }
  const message = `The change would lose the quorum: the leader cannot reach a majority of the resulting voters ` +
    `(${voters.join(", ")}). Start or remove the unreachable members first, or force the change. ` +
    "A voter that has no room for the snapshot that it needs counts as unreachable. " +
    "So does one with little room, until it has loaded that snapshot.";
  return { ...error, message };
}

/** The configuration that results from `changes`. */
export function configurationAfter(
  { learners, voters }: ConfigurationIds,
  { add = new Map(), learners: learning = new Map(), promote = [], remove = [] }: MemberChanges,
): ConfigurationIds {
  const voting = new Set([...voters, ...add.keys(), ...promote]);
  const nonVoting = new Set([...learners, ...learning.keys()]);
  return {
    ...NO_MEMBERS,
    voters: [...voting].filter((id) => !remove.includes(id) && !learning.has(id)),
    learners: [...nonVoting].filter((id) => !remove.includes(id) && !add.has(id) && !promote.includes(id)),
  };
}

export function newVotersIn({ add, promote = [] }: MemberChanges): readonly NodeId[] {
  return [...add?.keys() ?? [], ...promote];
}

/** Whether the members and their addresses on this node are as `changes` would leave them. */
export function isInEffect(
  { add = new Map(), learners = new Map(), promote = [], remove = [] }: MemberChanges,
  { engine: { node: { configuration } }, system: { cluster } }: NodeContext,
): boolean {
  return !isJoint(configuration) &&
    [...add.keys(), ...promote].every((id) => isVoter(configuration, id)) &&
    [...learners.keys()].every((id) => configuration.learners.includes(id) && !cluster.promised.has(id)) &&
    [...add, ...learners].every(([id, address]) => cluster.addresses.get(id) === address) &&
    remove.every((id) => positionOf(configuration, id) < 0);
}

export function removes({ remove = [] }: MemberChanges, id: NodeId): boolean {
  return remove.includes(id);
}
