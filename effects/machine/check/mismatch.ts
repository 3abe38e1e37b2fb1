// How a copy of a machine can fail a check. A *position* counts the applied commands, so 0 is the initial state.
import type { Either } from "fp-ts/lib/Either.js";
import { E } from "../../../core/fp_ts.ts";
import { UnreadableState } from "./copy.ts";
import type { Difference } from "./difference.ts";

/** The first position at which a copy has failed, or has not matched the trace. */
export interface Mismatch {
  readonly position: number;
  /** The last position at which its state is known to have matched. */
  readonly matched: number;
  readonly what: Symptom;
}

export type Symptom =
  | { readonly type: "differs"; readonly difference: Difference }
  /** `isAlone` means that the other copy has applied this command without an error. */
  | { readonly type: "throws"; readonly error: unknown; readonly isAlone: boolean }
  | { readonly type: "codecFails"; readonly error: unknown };

export function isOfReply({ what }: Mismatch): boolean {
  return what.type === "differs" && what.difference.path.startsWith("reply");
}

/** A comparison of states may call the codec, which may fail. */
export function compare(find: () => Difference | null): Symptom | null {
  const difference = tryCodec(find);
  if (E.isLeft(difference)) return difference.left;
  return difference.right && { type: "differs", difference: difference.right };
}

export function tryCodec<A>(work: () => A): Either<Symptom, A> {
  try {
    return E.right(work());
  } catch (error) {
    if (error instanceof UnreadableState) throw error;
    return E.left({ type: "codecFails", error });
  }
}
