// Shortens a line with a node's whole state for a report. Its options alone would fill the quote, and hide what a reader
// compares after a restart: the term, the vote and the log.
import { isObject } from "../../json/struct.ts";
import { orNull } from "../../base/or_null.ts";

const MAX_QUOTED_ENTRIES = 3;

/** Marks each omission with an ellipsis. Any other line is returned as it is. */
export function withShortState(line: string): string {
  const json = line.includes('"electionElapsed"') ? orNull((): unknown => JSON.parse(line)) : null;
  if (!isObject(json)) return line;
  const state = Array.isArray(json.nodes) && json.nodes.length === 1 ? json.nodes[0] : json.state;
  if (!isObject(state) || !("options" in state) || !isObject(state.log) || !Array.isArray(state.log.entries)) {
    return line;
  }
  const { applied, commit, configuration, log, term, vote } = state;
  const entries = state.log.entries.filter(isObject);
  // The first entry of each term and the last entry determine all the others.
  const telling = entries.filter((one, i) => one.term !== entries[i - 1]?.term || i === entries.length - 1);
  const quoted = telling.slice(-MAX_QUOTED_ENTRIES).map(({ index, term }, i, all) =>
    `${Number(index) - 1 === (all[i - 1] ?? log).index ? "" : "…,"}{${fields({ index, term })},…}`
  );
  const shortLog = `"log":{${fields({ index: log.index, term: log.term })},"entries":[${quoted.join()}]}`;
  // The quote still begins like its line, so that a search finds it.
  const start = line.slice(0, line.indexOf('"options"'));
  return `${start}…,${fields({ term, vote, commit, applied })},${shortLog},${fields({ configuration })},…`;
}

function fields(values: object): string {
  return JSON.stringify(values).slice(1, -1);
}
