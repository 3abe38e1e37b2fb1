// Checks the argument of `changeMembers` on the node that is called, before any leader is asked.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { findInvalidOption, type OptionTable } from "../../../../core/arguments/option_check.ts";
import { BOOLEAN, implementing } from "../../../base/options/types.ts";
import type { Address } from "../../storage/storage.ts";
import { parseAddress, parseReachable } from "../../transport/address.ts";
import type { MemberChanges, MemberStatus } from "../contract/raft_node.ts";
import { isNodeId } from "../contract/settings.ts";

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
    // A transport that is not TCP has addresses of its own form.
    if (E.isLeft(parsed) && E.isRight(parseAddress(known))) return `Node ${id} cannot be reached: ${parsed.left}.`;
    const owner = members.find((member) => member.connected && O.toUndefined(member.address) === address);
    if (owner !== undefined && owner.id !== id && !remove.includes(owner.id)) {
      return `Node ${id} cannot be reached at ${address}: node ${owner.id} answers there.`;
    }
  }
  return null;
}
