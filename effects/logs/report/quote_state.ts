// Shortens a line with a node's whole state for a report. Its options alone would fill the quote, and hide what a reader
// compares after a restart: the term, the vote and the log.
import { isObject } from "../../json/struct.ts";
import { orNull } from "../../base/or_null.ts";

const MAX_QUOTED_ENTRIES = 3;

/** Marks each omission with an ellipsis. Any other line is returned as it is. */
export function withShortState(line: string): string {
  const json = line.includes('"electionElapsed"') ? orNull((): unknown => JSON.parse(line)) : null;
  if (!isObject(json)) return line;
  // The state is the only node of a header, or the field of a state line.
  const state = Array.isArray(json.nodes) && json.nodes.length === 1 ? json.nodes[0] : json.state;
  if (!isObject(state) || !("options" in state) || !isObject(state.log) || !Array.isArray(state.log.entries)) {
    return line;
  }
  const { applied, commit, configuration, term, vote } = state;
  const position = fields({ index: state.log.index, term: state.log.term });
  const shortLog = `"log":{${position},"entries":[${shortEntries(state.log.entries, state.log.index)}]}`;
  // The quote still begins like its line, so that a search finds it.
  const start = line.slice(0, line.indexOf('"options"'));
  return `${start}…,${fields({ term, vote, commit, applied })},${shortLog},${fields({ configuration })},…`;
}

/** Lists a few entries without their data. `baseIndex` is the index before the first entry. */
function shortEntries(values: readonly unknown[], baseIndex: unknown): string {
  const entries = values.filter(isObject);
  // The first entry of each term and the last entry determine all the others.
  const significant = entries.filter((entry, i) => entry.term !== entries[i - 1]?.term || i === entries.length - 1);

  const quoted: string[] = [];
  let previousIndex = baseIndex;
  for (const { index, term } of significant.slice(-MAX_QUOTED_ENTRIES)) {
    if (Number(index) - 1 !== previousIndex) quoted.push("…");
    quoted.push(`{${fields({ index, term })},…}`);
    previousIndex = index;
  }
  return quoted.join();
}

/** The JSON of an object, without its braces. */
function fields(values: object): string {
  return JSON.stringify(values).slice(1, -1);
}
