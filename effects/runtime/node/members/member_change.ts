/**
 * Pure functions for membership changes (§6): encoding, validation and the live-quorum check.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Change, ConfChange } from "../../../../core/conf_change.ts";
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Address } from "../../storage/storage.ts";
import { parseAddress, parseReachable } from "../../transport/address.ts";
import { decode } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { MemberChanges, MemberStatus, ProposeError } from "../raft_node.ts";
import type { RecordUpdate } from "../cluster/record.ts";
import { readUpdate, writeUpdate } from "../cluster/record_codec.ts";

/** Builds a configuration change that carries `update`, encoded for a cluster at `version`. */
export function memberChange(changes: readonly Change[], update: RecordUpdate, version: number): ConfChange {
  const writer = new Writer();
  writeUpdate(writer, update, version);
  return { transition: "auto", changes, context: writer.copy() };
}

/** The record update in the context of a configuration change. Empty if the context holds something else. */
export function recordUpdateIn(context: Bytes): RecordUpdate {
  const update = decode(context, readUpdate);
  return E.isRight(update) ? update.right : {};
}

/** Whether a majority of the voters that remain after `changes` is live. Changes that keep the voters always pass. */
export function keepsLiveQuorum(
  current: ConfigurationIds,
  changes: MemberChanges,
  isLive: (id: NodeId) => boolean,
): boolean {
  const { voters } = configurationAfter(current, changes);
  const isUnchanged = voters.length === current.voters.length && voters.every((id) => current.voters.includes(id));
  return isUnchanged || 2 * voters.filter(isLive).length > voters.length;
}

/** Adds a message to an `InvalidChange` rejection. A remote leader sends only the reason code. */
export function explainRejection(error: ProposeError, current: ConfigurationIds, changes: MemberChanges): ProposeError {
  if (error.type !== "Rejected" || error.reason !== "InvalidChange") return error;
  const { voters } = configurationAfter(current, changes);
  const unknown = changes.promote?.find((id) => !current.voters.includes(id) && !current.learners.includes(id));
  if (unknown !== undefined) return { ...error, message: `Cannot promote node ${unknown}: it is not a member.` };
  if (voters.length === 0) return { ...error, message: "A cluster must keep at least one voter." };
  if (changes.force) return error;
  const message = `The change would lose the quorum: the leader cannot reach a majority of the resulting voters ` +
    `(${voters.join(", ")}). Start or remove the unreachable members first, or force the change.`;
  return { ...error, message };
}

/** The configuration that results from `changes`. */
export function configurationAfter(
  { learners, voters }: ConfigurationIds,
  { add = new Map(), learners: learning = new Map(), promote = [], remove = [] }: MemberChanges,
): ConfigurationIds {
  const voting = new Set([...voters, ...add.keys(), ...promote]);
  const reading = new Set([...learners, ...learning.keys()]);
  return {
    ...NO_MEMBERS,
    voters: [...voting].filter((id) => !remove.includes(id) && !learning.has(id)),
    learners: [...reading].filter((id) => !remove.includes(id) && !add.has(id) && !promote.includes(id)),
  };
}

/**
 * Returns an error message, or null if `changes` is valid. A new address must have the same form as this node's address
 * `known`, and must not belong to a connected member.
 */
export function validateChanges(
  { add = new Map(), learners = new Map(), promote = [], remove = [] }: MemberChanges,
  known: Address,
  members: readonly MemberStatus[],
): string | null {
  const invalidId = [...add.keys(), ...learners.keys(), ...promote].find((id) => !isNodeId(id));
  if (invalidId !== undefined) return `A node id must be a positive integer, got ${invalidId}.`;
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

/** Whether `id` is a positive safe integer. */
export function isNodeId(id: unknown): boolean {
  return typeof id === "number" && Number.isSafeInteger(id) && id > 0;
}
