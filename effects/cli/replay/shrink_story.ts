// Describes the result of `shrink` line by line. A run that the reducer can repeat is summarized, and any other is quoted.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { describeMessage, detailsOf, position, roleInWords } from "../../describe/describe.ts";
import { eventsOfLog, type LogFile, type RunEvent } from "../../debugger/mod.ts";
import { type Findings, foldLine, isEmpty } from "../../logs/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { listInWords } from "../../base/words.ts";

const MAX_QUOTED_CHARS = 200;

export function quoteLines(files: readonly LogFile[]): readonly string[] {
  return files.flatMap(({ lines, name }) =>
    lines.map((text, i) => {
      const shown = text.replace(/\p{C}/gu, " ").trim();
      const place = files.length > 1 ? `${name}:${i + 1}` : `line ${i + 1}`;
      return `${place}: ${shown.slice(0, MAX_QUOTED_CHARS)}${shown.length > MAX_QUOTED_CHARS ? "…" : ""}`;
    })
  );
}

/** One sentence for each line, in the order of events. */
export function describeLines({ story: { groups, locate } }: Findings): readonly string[] {
  const events = groups.flatMap(({ events }) => [...eventsOfLog(events, "logged")]);
  return [...groupBy(events, ({ line }) => line)].map(([line, eventsOfLine]) =>
    `line ${locate(line).line}: ${describeEvents(eventsOfLine)}`
  );
}

/** Describes the events of one line. */
function describeEvents(events: readonly RunEvent[]): string {
  const [first] = events;
  switch (first.type) {
    case "applied":
      return `node ${first.applied.node} states what it has applied at index ${first.applied.index}`;
    case "step": {
      const { changes, node } = foldLine(events.filter((event) => event.type === "step"));
      // Only ticks share a line.
      const input = events.length > 1 ? `${events.length} ticks` : describeInputOf(first.message);
      return `node ${node} gets ${input}${changes.length === 0 ? "" : `: ${changes.join(", ")}`}`;
    }
    default: {
      if (first.type !== "start" || !isEmpty(first.state)) return describeState(first.state, STATE_VERBS[first.type]);
      const ids = events.flatMap((event) => "state" in event ? [event.state.id] : []);
      const subject = ids.length === 1 ? `node ${ids[0]} starts` : `nodes ${listInWords(ids)} start`;
      return `${subject} empty, with voters ${listInWords(first.state.configuration.voters)}`;
    }
  }
}

function describeInputOf(message: Message): string {
  if (!("from" in message) || message.from !== message.to) return describeMessage(message);
  return [`${message.type} from itself`, `term ${message.term}`, detailsOf(message)].filter(Boolean).join(", ");
}

const STATE_VERBS = { start: "starts", restart: "restarts", jump: "continues in another state," };

function describeState({ commit, configuration, id, log, role, term, vote }: Node, verb: string): string {
  const voted = O.isSome(vote) ? `a vote for ${vote.value}` : "no vote";
  return `node ${id} ${verb} as a ${roleInWords(role)} in term ${term}, with ${voted}, ` +
    `last entry ${position(log.last)}, commit ${commit} and voters ${listInWords(configuration.voters)}`;
}
