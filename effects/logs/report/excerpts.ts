// Reads the saved logs once more, for the text of the lines that a report quotes.
import { groupBy } from "../../base/group_by.ts";
import { detached } from "../events/log_event.ts";
import type { CombinedFiles } from "../join/combine_files.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { withShortState } from "./quote_state.ts";

/** More than a report shows of a line. */
const MAX_QUOTED_CHARS = 4_096;

/**
 * Returns the text of each of `lines`, which count through all merged files. `placeOf` maps such a number to a log and a
 * line in it. Each log is read only up to its last quoted line.
 */
export function* readExcerpts(
  lines: ReadonlySet<number>,
  placeOf: CombinedFiles["placeOf"],
  logOf: (index: number) => SavedLog,
): Passes<ReadonlyMap<number, string>> {
  const excerpts = new Map<number, string>();
  // Line 0 stands for evidence that the log does not have.
  const places = [...lines].filter((line) => line > 0).map((mergedLine) => ({ mergedLine, ...placeOf(mergedLine) }));

  for (const [file, placesInFile] of groupBy(places, ({ file }) => file)) {
    const remaining = new Map(groupBy(placesInFile, ({ line }) => line));
    yield* logOf(file).read(({ interruption, line, prefix, text }) => {
      const matches = remaining.get(line);
      if (interruption !== undefined || matches === undefined) return true;
      const excerpt = detached(prefix + withShortState(text).slice(0, MAX_QUOTED_CHARS));
      for (const { mergedLine } of matches) excerpts.set(mergedLine, excerpt);
      remaining.delete(line);
      return remaining.size > 0;
    });
  }
  return excerpts;
}
