// The error for invalid user input.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { Problem, recognizeAcrossCopies } from "../problem.ts";

/**
 * An invalid option, argument or input file.
 *
 * @category Errors
 */
export class BadInput extends Problem {
  /** Always `"BadInput"`. */
  override name = "BadInput";
}
recognizeAcrossCopies(BadInput, "BadInput");

/** Returns a `BadInput` error as a `Left`. */
export function refused(why: string): Either<BadInput, never> {
  return E.left(new BadInput(why));
}
