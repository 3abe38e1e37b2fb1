// Which marks a node's state machine has, and how their hashes are computed.
import { crc32 } from "node:zlib";
import { isDigested, type MarkKind, markKindOf } from "../../../../core/marks/mark.ts";
import { machineAbilities, managedOf } from "../../../machine/abilities.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";

export type MarkedMachine = Pick<StateMachine<never, never>, "digest" | "durability" | "snapshot">;

/**
 * The kind for the version in force, or null if the machine has no marks. One with `durability` resumes from its own state, and replays no log.
 * One that hashes its rows checks its replay by those.
 */
export function markKindFor(machine: MarkedMachine): MarkKind | null {
  if (machine.durability !== undefined || hasFixedRules(machine) || managedOf(machine)?.rows !== undefined) return null;
  return markKindOf({
    state: managedOf(machine)?.marking?.state ?? "hidden",
    hasDigest: machine.digest !== undefined,
  });
}

export function hasFixedRules(machine: object): boolean {
  return machineAbilities(machine).hasFixedRules;
}

/** Captures the state before its first `await`. Resolves with null if the state cannot be hashed. */
export async function hashMachine(machine: MarkedMachine, kind: MarkKind, index: number): Promise<string | null> {
  const marking = managedOf(machine)?.marking;
  if (!isDigested(kind)) return await marking?.hash(kind, index) ?? null;
  const isPlain = marking?.state === "plain";
  if (machine.digest === undefined || (kind === "valueDigested" && !isPlain)) return null;
  const digest = async (): Promise<string> => String(await machine.digest?.());
  // The bytes of the default codec show which objects are shared, and healthy replicas may differ in that.
  const hashing = isPlain ? marking.hash(kind === "digested" ? "full" : "value", index) : hashSnapshot(machine);
  const [ofState, ofDigest] = await Promise.all([hashing, digest()]);
  // A digest may be long, may contain a colon, and may even be the user's data.
  return ofState === null ? null : `${ofState}:${crc32(ofDigest).toString(16)}`;
}

/** The result does not depend on where the chunks end. */
async function hashSnapshot(machine: MarkedMachine): Promise<string> {
  let hash = 0;
  for await (const chunk of machine.snapshot()) if (chunk.length > 0) hash = crc32(chunk, hash);
  return hash.toString(16);
}
