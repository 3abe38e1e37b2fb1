// Answers the queries of `explain`: for a key, a client error, an index, a term, a step or a ticket.
import {
  activeTerms,
  type DescribeOptions,
  explainClientError,
  explainIndex,
  explainKey,
  explainStep,
  explainTerm,
  explainTicket,
  findKeyWrites,
  findNodeStep,
  formatExtent,
  type KeyWrites,
  knowsIndex,
  onlyDescriber,
  similarKeys,
  stepsWithTicket,
  type Timeline,
  timeRangeOf,
} from "../../debugger/mod.ts";
import type { Sentence } from "../../describe/sentence.ts";
import { many } from "../../describe/describe.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { formatTimeRange, resolveTimeRange, type TimeOptions } from "./time_options.ts";
import type { ExplainOptions } from "./options.ts";
import { listInWords, nodesInWords } from "../../base/words.ts";
import { NotFound } from "./failures.ts";

/** A titled section of an explanation. */
export interface Chapter {
  readonly title: string;
  readonly sentences: readonly Sentence[];
}

export interface Explanation {
  /** One per cluster. */
  readonly timelines: readonly Timeline[];
  readonly chapters: readonly Chapter[];
}

/** Answers a query for a key, error, index, term, step or ticket. Returns null if there is no such query. */
export function answerQuery(
  timeline: Timeline,
  options: ExplainOptions,
  words: DescribeOptions,
): readonly Chapter[] | null {
  const { clientError, index, key, node, step, term, ticket } = options;
  if (clientError !== undefined) return [clientErrorChapter(timeline, clientError, words)];
  if (key !== undefined) {
    const found = selectKeyWrites(timeline, { ...options, key }, words);
    return [{ title: `Key ${found.key}`, sentences: explainKey(timeline, found, words) }];
  }
  if (index !== undefined) {
    if (!knowsIndex(timeline, index)) throw indexNotFound(timeline, index);
    return [{ title: `Index ${index}`, sentences: explainIndex(timeline, index, onlyDescriber(words)) }];
  }
  if (term !== undefined) {
    const terms = activeTerms(timeline);
    if (!terms.includes(term)) throw termNotFound(term, terms);
    return [{ title: "", sentences: explainTerm(timeline, term) }];
  }
  if (step !== undefined) {
    return [{ title: "", sentences: explainStep(timeline, resolveStep(timeline, step), onlyDescriber(words)) }];
  }
  if (ticket !== undefined) {
    return [{ title: "", sentences: explainTicket(timeline, findTicketSteps(timeline, ticket, node), words) }];
  }
  return null;
}

/** The overview explains this many of the latest terms in full. */
export const MAX_TERMS = 6;

/** The writes to a key, optionally filtered by index or time. */
function selectKeyWrites(
  timeline: Timeline,
  { index, key, ...options }: Pick<ExplainOptions, "index"> & TimeOptions & { readonly key: string },
  words: DescribeOptions,
): KeyWrites {
  const range = resolveTimeRange(timeline, options);
  const found = findKeyWrites(timeline, key, words);
  const { leftOut, writes } = found;
  const chosen = writes.filter(({ at, id }) =>
    (index === undefined || id?.index === index) &&
    (range === null || (at !== null && at >= range.from && at <= range.to))
  );
  if (chosen.length > 0) return { ...found, writes: chosen };
  if (writes.length > 0) {
    const where = range === null ? `at index ${index}` : `from ${formatTimeRange(range, timeline)}`;
    throw new NotFound(`--key: ${found.key} is not written ${where}. Use --key alone to list all its writes.`);
  }
  if (leftOut > 0) {
    throw new NotFound(
      `--key: these recordings omit the payloads of ${many(leftOut, "command")}, so keys cannot be searched ` +
        "(serve --record-payloads). Use --at or --index instead.",
    );
  }
  const similar = similarKeys(timeline, key, MAX_SIMILAR_KEYS);
  const hint = similar.length > 0
    ? `Similar keys are ${listInWords(similar)}.`
    : "Reads are not in the log. If the commands are neither RaftKV's nor JSON, use --data to describe them.";
  throw new NotFound(`--key: no write of ${found.key} is in these recordings. ${hint}`);
}

/** Explains a client's request, identified by its error message. */
function clientErrorChapter(timeline: Timeline, text: string, words: DescribeOptions): Chapter {
  const { clues, meaning, sentences } = explainClientError(timeline, text, words);
  if (sentences.length > 0) return { title: `Found by ${clues.join(", ")}`, sentences };
  const explanation = meaning === "" ? "" : `${meaning} `;
  if (clues.length === 0) {
    throw new BadInput(
      `--client-error: ${explanation}The text contains no log index, timestamp or recorded key. Paste the whole log line, or ` +
        "use --key or --at.",
    );
  }
  const extent = timeRangeOf(timeline);
  const extentClause = extent === null ? "" : `, which run ${formatExtent(extent)}`;
  throw new NotFound(
    `--client-error: ${explanation}Nothing matches ${clues.join(", ")} in these recordings${extentClause}.`,
  );
}

const MAX_SIMILAR_KEYS = 5;

/** Resolves `--step`: `12` is a timeline step, and `2:12` is step 12 in the latest run of node 2 that has one. */
export function resolveStep(timeline: Timeline, text: string): number {
  const [, node, step] = /^(?:(\d+):)?(\d+)$/.exec(text) ?? [];
  if (step === undefined) throw new BadInput(`--step: "${text}" is neither a step nor <node>:<step>.`);
  const number = Number(step);
  if (node !== undefined) return resolveNodeStep(timeline, Number(node), number);
  if (number >= 1 && number <= timeline.length) return number;
  throw new NotFound(`--step: there is no step ${number}; these recordings contain steps 1 to ${timeline.length}.`);
}

function resolveNodeStep(timeline: Timeline, node: number, step: number): number {
  const runs = timeline.runs.filter((run) => run.node === node);
  if (runs.length === 0) {
    throw new NotFound(`--step: there is no node ${node}; these are recordings of ${nodesInWords(timeline.nodes)}.`);
  }
  const found = findNodeStep(timeline, node, step);
  if (found !== null) return found;
  const known = runs.map(({ before, run, first, last }) => {
    const count = first === 0 ? 0 : timeline.step(last).step - before;
    return `${before + 1} to ${before + count} in run ${run} of node ${node}`;
  });
  throw new NotFound(
    `--step: node ${node} has no step ${step} in these recordings; its recorded steps are ${known.join(", ")}.`,
  );
}

/** The steps that submitted `ticket`, optionally on one node. */
function findTicketSteps(
  timeline: Timeline,
  ticket: number,
  node: number | undefined,
): readonly number[] {
  if (node !== undefined && !timeline.nodes.includes(node)) {
    throw new NotFound(`--node: there is no node ${node}; these are recordings of ${nodesInWords(timeline.nodes)}.`);
  }
  const steps = stepsWithTicket(timeline, ticket, node ?? null);
  if (steps.length > 0) return steps;
  const who = node === undefined ? "no host" : `the host of node ${node} never`;
  throw new NotFound(`--ticket: ${who} submitted a request with ticket ${ticket} in these recordings.`);
}

function indexNotFound(timeline: Timeline, index: number): NotFound {
  const ends = [...timeline.state(timeline.length).values()].map(({ log }) => log.last.index);
  return new NotFound(`--index: no recorded node held index ${index}; the highest index is ${Math.max(...ends)}.`);
}

function termNotFound(term: number, terms: readonly number[]): NotFound {
  const first = terms[0];
  const last = terms[terms.length - 1];
  const range = first === last ? `term ${first}` : `terms ${first} to ${last}`;
  const known = terms.length === 0 ? "no term" : range;
  return new NotFound(`--term: no node campaigned for or led term ${term}; these recordings contain ${known}.`);
}
