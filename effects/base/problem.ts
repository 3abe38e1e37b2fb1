/**
 * Error handling. An expected failure is a {@linkcode Problem} on the left of an `Either` or `TaskEither`. Any other
 * exception is a bug and is not caught.
 *
 * A public function that is documented to throw unwraps the `Either` as its last step:
 *
 * ```ts ignore
 * export const openFolder = (path: string): TaskEither<Problem, Folder> =>
 *   pipe(
 *     TE.tryCatch(() => stat(path), (error) => new BadInput(`${path}: cannot be read (${reasonOf(error)}).`)),
 *     TE.flatMap((info) => info.isDirectory() ? TE.right({ path }) : TE.left(new BadInput(`${path}: no folder.`))),
 *   );
 *
 * export const open = (path: string): Promise<Folder> => openFolder(path)().then(orThrow);
 * ```
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";

export { reasonOf } from "./reason.ts";

/** A place in a file. */
export interface Place {
  /** The file's path. */
  readonly file: string;
  /** A byte offset (from 0) or a line number (from 1). */
  readonly at: number;
  /** The unit of `at`. */
  readonly unit: "byte" | "line";
}

/** Formats a place as "file:12" or "file at byte 12". */
export function describePlace({ file, at, unit }: Place): string {
  return unit === "line" ? `${file}:${at}` : `${file} at byte ${at}`;
}

/**
 * Makes `instanceof` recognize the errors of another copy of the library, as bundlers create them. Every exported error
 * class calls it, with a name that survives minification. A subclass that does not keeps the ordinary test.
 */
export function recognizeAcrossCopies(errorClass: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`raftfold.error.${name}`);
  Object.defineProperty(errorClass.prototype, brand, { value: true });
  Object.defineProperty(errorClass, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, value: unknown): boolean {
      return Function.prototype[Symbol.hasInstance].call(this, value) ||
        (this === errorClass && Object.getPrototypeOf(Object(value))?.[brand] === true);
    },
  });
}

/**
 * An expected failure. The message says what went wrong, where, and what to do.
 *
 * @category Errors
 */
export class Problem extends Error {
  /** The machine-readable kind of problem. Each subclass has its own. */
  override name: string = "Problem";
  /** The position in a file that the problem refers to, if any. */
  readonly place: Place | null;

  /** Creates a problem with a human-readable message. */
  constructor(message: string, place: Place | null = null) {
    super(message);
    this.place = place;
  }
}
recognizeAcrossCopies(Problem, "Problem");

/** Runs `work` and returns a thrown {@linkcode Problem} as a `Left`. Rethrows other exceptions. */
export function attempt<A>(work: () => A | Promise<A>): TaskEither<Problem, A> {
  return async () => {
    try {
      return E.right(await work());
    } catch (error) {
      return onLeft(error);
    }
  };
}

/** The synchronous form of {@linkcode attempt}. */
export function attemptNow<A>(work: () => A): Either<Problem, A> {
  try {
    return E.right(work());
  } catch (error) {
    return onLeft(error);
  }
}

function onLeft(error: unknown): Either<Problem, never> {
  if (error instanceof Problem) return E.left(error);
  throw error;
}

/** Returns the right value or throws the problem. */
export function orThrow<A>(result: Either<Problem, A>): A {
  if (E.isLeft(result)) throw result.left;
  return result.right;
}
