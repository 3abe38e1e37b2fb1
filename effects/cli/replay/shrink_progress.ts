// Shows the progress of `shrink`'s search: as a bar in a terminal, and otherwise as an occasional line, so that a long
// search does not look stuck in a CI log.
import { many } from "../../describe/describe.ts";
import { terminalRenderer } from "../terminal/drawing.ts";
import type { Output } from "../terminal/output.ts";
import { underProgressBar } from "../terminal/progress.ts";

const LINE_INTERVAL_MS = 5_000;

/** `search` calls `tried` after each attempt, with the number of attempts and the length of the best result. */
export function withTries<A>(
  output: Output,
  limit: number,
  search: (tried: (tries: number, length: number) => void) => A | Promise<A>,
): Promise<A> {
  const { clock } = output.drawing ?? terminalRenderer;
  return underProgressBar(output, limit, async (bar) => {
    let shownAt = clock.now();
    const tried = (tries: number, length: number): void => {
      bar.show(tries, tries);
      if (output.terminal || clock.now() - shownAt < LINE_INTERVAL_MS) return;
      shownAt = clock.now();
      output.err(`${many(length, "line")} left after ${tries.toLocaleString("en")} of ${many(limit, "try", "tries")}`);
    };
    await bar.ready();
    return await search(tried);
  });
}
