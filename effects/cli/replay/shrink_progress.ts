// Shows the progress of a search: as a bar in a terminal, and otherwise as an occasional line.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { many } from "../../describe/describe.ts";
import type { Problem } from "../../base/problem.ts";
import { terminalRenderer } from "../terminal/drawing.ts";
import { type Output, withProgress } from "../terminal/output.ts";

const LINE_INTERVAL_MS = 5_000;

/** `search` calls `tried` after each attempt, with the number of attempts and the length of the best result. */
export function withTries<A>(
  output: Output,
  limit: number,
  search: (tried: (tries: number, length: number) => void) => TaskEither<Problem, A>,
): TaskEither<Problem, A> {
  const { clock } = output.drawing ?? terminalRenderer;
  return withProgress(output, limit, (bar) => {
    let shownAt = clock.now();
    const tried = (tries: number, length: number): void => {
      bar.show(tries, tries);
      if (output.terminal || clock.now() - shownAt < LINE_INTERVAL_MS) return;
      shownAt = clock.now();
      output.err(`${many(length, "line")} left after ${tries.toLocaleString("en")} of ${many(limit, "try", "tries")}`);
    };
    return pipe(TE.fromTask(() => bar.ready()), TE.flatMap(() => search(tried)));
  });
}
