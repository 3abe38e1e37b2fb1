// Copies the initial state of a machine.
//
// Up to 0.16.0, that copy passed through JSON if JSON could hold it. `Array(3).fill({})` became three objects, and
// `Object.create(null)` gained a prototype. A log of that time must still replay to the state that it gave, so a cluster begins
// with an exact copy only if its log says so. A node's log says it in the cluster record, and a host's in an entry of its own.
import { equalBytes } from "../../core/bytes.ts";
import type { Bytes } from "../../core/entry.ts";
import { logCodec, orThrow, STATE_ENCODING } from "./machine_codecs.ts";
import type { HostMachine } from "./machine_types.ts";
import { decodeValue } from "./values/decode.ts";
import { encodeValue } from "./values/encode.ts";
import { isExactJson, toJsonBytes } from "./values/plain_json.ts";
import { findJsonLoss } from "./values/json_loss.ts";

/** The data of a host's entry. It precedes all commands, and is written only if the two copies differ. */
export const EXACT_INITIAL: Bytes = new TextEncoder().encode("raftfold: begin with an exact copy of initial");

type Initial<State> = Pick<HostMachine<State, never, unknown>, "initial" | "stateCodec">;

/** Throws if a snapshot cannot hold the initial state. */
export function exactInitialOf<State>({ initial, stateCodec }: Initial<State>): State {
  const codec = logCodec("stateCodec", stateCodec);
  return orThrow("The initial state", codec.decode(codec.encode(initial)));
}

/** The encoded state with which an old log begins, or null if that equals the exact copy. Throws if 0.16.0 would. */
export function oldInitialOf({ initial, stateCodec }: Initial<unknown>): Bytes | null {
  if (stateCodec !== undefined || isExactJson(initial, true)) return null;
  const tagged = encodeValue(initial, { ...STATE_ENCODING, isLossy: true });
  const copy = decodeValue(tagged);
  const old = findJsonLoss(copy, "none") === null ? toJsonBytes(copy) : tagged;
  try {
    return equalBytes(old, encodeValue(initial, STATE_ENCODING)) ? null : old;
  } catch {
    return old; // Only the old copy accepts a getter or a symbol key.
  }
}

/** The machine as an old log knows it. */
export function withOldInitial(
  machine: HostMachine<unknown, unknown, unknown>,
): HostMachine<unknown, unknown, unknown> {
  const old = oldInitialOf(machine);
  if (old === null) return machine;
  return { initial: decodeValue(old), apply: machine.apply.bind(machine), commandCodec: machine.commandCodec };
}
