// Computes the hash of a mark for a state that raftfold holds. `state_hash.ts` has the hash function of values.
import type { MarkKind } from "../../../core/marks/mark.ts";
import { equalBytes } from "../../base/bytes.ts";
import { orNull } from "../../base/or_null.ts";
import { parseJson } from "../../base/parse_json.ts";
import { isInstance } from "../../base/realm.ts";
import { checksum } from "../../wire/checksum.ts";
import { logCodec, orThrow } from "../machine_codecs.ts";
import type { HostMachine } from "../machine_types.ts";
import type { Replica } from "../replica.ts";
import { isLikeCollection, isOpaque } from "../values/instances.ts";
import { formerHash } from "./former_hash.ts";
import { hashInSteps } from "./state_hash.ts";

type StateCodec = HostMachine<unknown, unknown, unknown>["stateCodec"];

/**
 * Returns null for a state that cannot be hashed in this way, as after a release has added or removed the codec. With a codec,
 * the first step captures the state. Without one, the state must not change until the last step.
 */
export function* hashReplica(
  replica: Replica,
  stateCodec: StateCodec,
  kind: MarkKind,
  index: number,
): Generator<void, string | null> {
  if (stateCodec !== undefined) {
    return kind === "encoded" || kind === "decoded" ? yield* hashEncoded(replica, stateCodec, kind) : null;
  }
  if (kind === "value") return yield* hashInSteps(replica.state);
  if (kind !== "part" && kind !== "full") return null;
  return formerHash(replica.state, kind === "part" ? "sample" : "whole", index);
}

/** The decoded value lacks the caches that the codec leaves out, and that may differ between nodes. */
function* hashEncoded(
  replica: Replica,
  stateCodec: StateCodec,
  kind: "encoded" | "decoded",
): Generator<void, string | null> {
  const codec = logCodec<unknown>("stateCodec", stateCodec);
  try {
    const bytes = replica.save();
    const ofBytes = checksum(bytes).toString(16);
    // `decode` may load the bytes into the running database. After a pause, that would undo the commands applied meanwhile.
    const decoded = orThrow("The state", codec.decode(bytes));
    yield;
    const found = new FoundInstances();
    const ofValue = kind === "decoded" ? formerHash(decoded, "whole", 0) : yield* hashInSteps(decoded, found.add);
    if (ofValue === null) return null;
    // One equal part suffices, so a part that is blind to some data would hide every difference in it. But the bytes alone
    // can decide only if equal states give equal bytes, which an encryption with a nonce does not.
    const bytesDecide = found.mayHideData && !found.hasCollection && equalBytes(codec.encode(decoded), bytes);
    if (!bytesDecide) return `${ofBytes}:${ofValue}`;
    // A restore can change the order of keys, so JSON is also compared as a value.
    const json = orNull((): unknown => parseJson(new TextDecoder("utf-8", { fatal: true }).decode(bytes)));
    const ofJson = json === null ? null : yield* hashInSteps(json);
    return ofJson === null ? ofBytes : `${ofBytes}:${ofJson}`;
  } catch {
    return null; // The next snapshot, or its next load, reports the codec's failure.
  }
}

/** What the functions and the instances of other classes in a state mean for its hash. */
class FoundInstances {
  /** Whether one of them may hold data that `hashInSteps` cannot see. */
  mayHideData = false;
  /** Whether one is a library's collection. Its order, and so that of the bytes, depends on its history. */
  hasCollection = false;

  readonly add = (value: object): void => {
    if (typeof value === "function") this.mayHideData = true;
    else if (isLikeCollection(value)) this.hasCollection = true;
    // Codecs such as V8's write these among plain data, in bytes that depend on which objects are shared.
    else if (!isInstance(value, Error) && !isInstance(value, RegExp)) this.mayHideData ||= isOpaque(value);
  };
}
