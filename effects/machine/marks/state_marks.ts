// Computes the hash of a mark for a state that raftfold holds. `state_hash.ts` has the hash functions of values.
import type { MarkKind } from "../../../core/marks/mark.ts";
import { checksum } from "../../wire/checksum.ts";
import { logCodec, orThrow } from "../machine_codecs.ts";
import type { HostMachine } from "../machine_types.ts";
import type { Replica } from "../replica.ts";
import { hashState, hashValue } from "./state_hash.ts";

type StateCodec = HostMachine<unknown, unknown, unknown>["stateCodec"];

/**
 * Returns null for a state that cannot be hashed in this way. It captures the state in its first step, and yields between
 * the steps that may take long, so that a caller can let other work run.
 */
export function* hashReplica(
  replica: Replica,
  stateCodec: StateCodec,
  kind: MarkKind,
  index: number,
): Generator<void, string | null> {
  switch (kind) {
    case "part":
    case "full":
      return hashValue(replica.state, kind === "part" ? "sample" : "whole", index);
    case "sample":
    case "whole":
      return hashState(replica.state, kind, index);
    case "decoded":
      return yield* hashEncoded(replica, stateCodec, index);
    case "digest":
    case "digested":
      return null;
  }
}

/** Like `hashReplica`, without pauses. */
export function hashAtOnce(...of: Parameters<typeof hashReplica>): string | null {
  const hashing = hashReplica(...of);
  let step = hashing.next();
  while (!step.done) step = hashing.next();
  return step.value;
}

/** The decoded value lacks the caches that the codec leaves out, and that may differ between nodes. */
function* hashEncoded(replica: Replica, stateCodec: StateCodec, index: number): Generator<void, string | null> {
  try {
    const bytes = replica.save();
    // `decode` may load the bytes into the running database. After a pause, that would undo the commands applied meanwhile.
    const decoded = orThrow("The state", logCodec("stateCodec", stateCodec).decode(bytes));
    yield;
    const hashOfValue = hashValue(decoded, "whole", index);
    return hashOfValue === null ? null : `${checksum(bytes).toString(16)}:${hashOfValue}`;
  } catch {
    return null; // The next snapshot, or its next load, reports the codec's failure.
  }
}
