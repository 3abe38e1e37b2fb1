// Loads a token from a file and reloads it when the file changes.
import { statSync } from "node:fs";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Clock } from "../clock/clock.ts";
import { BadInput } from "../input/bad_input.ts";
import { describeFileError } from "../input/file_error.ts";
import { readText } from "../input/text_file.ts";
import type { Logger } from "../logging/logger.ts";
import type { Problem } from "../problem.ts";

/** How often the file is checked for changes. */
const POLL_MS = 1_000;

/**
 * Returns a getter for the token in the first line of `path`, or a `Left` if the first read fails. If the file later
 * becomes unreadable or empty, the previous token stays in effect.
 */
export function tokenFile(path: string, clock: Clock, logger: Logger): Either<Problem, () => Option<string>> {
  return pipe(
    readToken(path),
    E.map((first) => {
      let last = first;
      let checkedAt = clock.now();
      return () => {
        if (clock.now() - checkedAt < POLL_MS) return O.some(last.secret);
        checkedAt = clock.now();
        // An unchanged file is not read again, because it may be a pipe.
        const now = pipe(
          modificationTime(path),
          E.flatMap((time) => time === last.time ? E.right(last) : readToken(path)),
        );
        if (E.isLeft(now)) {
          logger.log("warn", "Cannot reload the token file; keeping the previous token", { error: now.left.message });
        } else if (now.right !== last) {
          last = now.right;
          logger.log("info", "Reloaded the token file");
        }
        return O.some(last.secret);
      };
    }),
  );
}

interface Token {
  readonly secret: string;
  /** The file's modification time in Unix milliseconds. */
  readonly time: number;
}

function readToken(path: string): Either<BadInput, Token> {
  return pipe(
    readText(path),
    E.bimap(
      (why) => new BadInput(why.replace("Cannot read ", "Cannot read the token file ")),
      (text) => text.split("\n")[0].trim(),
    ),
    E.filterOrElse(
      (secret) => secret !== "",
      () => new BadInput(`Cannot use the token file ${path}: its first line is empty.`),
    ),
    E.flatMap((secret) => pipe(modificationTime(path), E.map((time) => ({ secret, time })))),
  );
}

function modificationTime(path: string): Either<BadInput, number> {
  return E.tryCatch(
    () => statSync(path).mtimeMs,
    (error) => new BadInput(`Cannot read the token file ${path}: ${describeFileError(error)}.`),
  );
}
