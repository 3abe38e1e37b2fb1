// Reads the saved logs once more, for the text of the lines that a report quotes.
import { groupBy } from "../../base/group_by.ts";
import { detached } from "../events/log_event.ts";
import type { CombinedFiles } from "../join/combine_files.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { withShortState } from "./quote_state.ts";

/** More than a report shows of a line. */
const MAX_QUOTED_CHARS = 4_096;

/** Fetches the text of the lines that a report quotes. */
export function* readExcerpts(
  lines: ReadonlySet<number>,
  placeOf: CombinedFiles["placeOf"],
  logOf: (index: number) => SavedLog,
): Passes<ReadonlyMap<number, string>> {
  const excerpts = new Map<number, string>();
  const places = [...lines].filter((number) => number > 0).map((number) => ({ number, ...placeOf(number) }));
  for (const [file, own] of groupBy(places, ({ file }) => file)) {
    const wanted = new Map(groupBy(own, ({ line }) => line));
    yield* logOf(file).read(({ interruption, line, prefix, text }) => {
      if (interruption !== undefined || !wanted.has(line)) return true;
      for (const { number } of wanted.get(line) ?? []) {
        excerpts.set(number, detached(prefix + withShortState(text).slice(0, MAX_QUOTED_CHARS)));
      }
      wanted.delete(line);
      return wanted.size > 0;
    });
  }
  return excerpts;
}
