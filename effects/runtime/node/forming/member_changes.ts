// Pure functions on the `MemberChanges` that a caller asks for: validating them, computing the resulting configuration,
// and explaining why the leader has rejected them.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { findInvalidOption, type OptionTable } from "../../../../core/arguments/option_check.ts";
import { BOOLEAN, implementing } from "../../../base/options/types.ts";
import type { Address } from "../../storage/storage.ts";
import { parseAddress, parseReachable } from "../../transport/address.ts";
import type { MemberChanges, MemberStatus, ProposeError } from "../contract/raft_node.ts";
import { isNodeId } from "../contract/settings.ts";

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

const NEW_MEMBERS = implementing("a Map from node ids to addresses", "keys", "has");
const NODE_IDS = { name: "an array of node ids", is: Array.isArray };

const MEMBER_CHANGES: OptionTable<MemberChanges> = {
  add: NEW_MEMBERS,
  learners: NEW_MEMBERS,
  promote: NODE_IDS,
  remove: NODE_IDS,
  force: BOOLEAN,
};

/**
 * Returns an error message, or null if `changes` is valid. A new address must have the same form as this node's address
 * `known`, and must not belong to a connected member.
 */
export function validateChanges(
  changes: MemberChanges,
  known: Address,
  members: readonly MemberStatus[],
): string | null {
  const invalid = findInvalidOption(changes, MEMBER_CHANGES);
  if (invalid !== null) return invalid.message;
  const { add = new Map(), learners = new Map(), promote = [], remove = [] } = changes;
  for (const id of [...add.keys(), ...learners.keys(), ...promote, ...remove]) {
    if (!isNodeId(id)) return `A node id must be a positive integer, got ${typeof id === "string" ? `"${id}"` : id}.`;
  }
  for (const [id, address] of [...add, ...learners]) {
    if (remove.includes(id)) return `Node ${id} cannot be added and removed in the same change.`;
    if (typeof address !== "string" || address === "") return `Node ${id} needs a peer address.`;
    const parsed = parseReachable(address);
    if (E.isLeft(parsed) && E.isRight(parseAddress(known))) return `Node ${id} cannot be reached: ${parsed.left}.`;
    const owner = members.find((member) => member.connected && O.toUndefined(member.address) === address);
    if (owner !== undefined && owner.id !== id && !remove.includes(owner.id)) {
      return `Node ${id} cannot be reached at ${address}: node ${owner.id} answers there.`;
    }
  }
  return null;
}
