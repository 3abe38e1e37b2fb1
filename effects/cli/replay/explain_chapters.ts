// Answers the queries of `explain`: for a key, a client error, an index, a term, a step or a ticket.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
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
import { BadInput, refused } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import { formatTimeRange, resolveTimeRange, type TimeOptions } from "./time_options.ts";
import type { ExplainOptions } from "./options.ts";
import { listInWords, nodesInWords } from "../../base/words.ts";
import { NotFound } from "./input.ts";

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
): Either<Problem, readonly Chapter[]> | null {
  const { clientError, index, key, node, step, term, ticket } = options;
  if (clientError !== undefined) {
    return pipe(clientErrorChapters(timeline, clientError, words), E.map((chapter) => [chapter]));
  }
  if (key !== undefined) {
    return pipe(
      keyChapters(timeline, { ...options, key }, words),
      E.map((found) => [{ title: `Key ${found.key}`, sentences: explainKey(timeline, found, words) }]),
    );
  }
  if (index !== undefined) {
    if (!knowsIndex(timeline, index)) return E.left(indexNotFound(timeline, index));
    return E.right([{ title: `Index ${index}`, sentences: explainIndex(timeline, index, onlyDescriber(words)) }]);
  }
  if (term !== undefined) {
    const terms = activeTerms(timeline);
    if (!terms.includes(term)) return E.left(termNotFound(term, terms));
    return E.right([{ title: "", sentences: explainTerm(timeline, term) }]);
  }
  if (step !== undefined) {
    return pipe(
      resolveStep(timeline, step),
      E.map((number) => [{ title: "", sentences: explainStep(timeline, number, onlyDescriber(words)) }]),
    );
  }
  if (ticket !== undefined) {
    return pipe(
      findTicketSteps(timeline, ticket, node),
      E.map((steps) => [{ title: "", sentences: explainTicket(timeline, steps, words) }]),
    );
  }
  return null;
}

/** The overview explains this many of the latest terms in full. */
export const MAX_TERMS = 6;

/** The writes to a key, optionally filtered by index or time. */
function keyChapters(
  timeline: Timeline,
  { index, key, ...options }: Pick<ExplainOptions, "index"> & TimeOptions & { readonly key: string },
  words: DescribeOptions,
): Either<Problem, KeyWrites> {
  const range = resolveTimeRange(timeline, options);
  if (E.isLeft(range)) return range;
  const found = findKeyWrites(timeline, key, words);
  const { leftOut, writes } = found;
  const chosen = writes.filter(({ at, id }) =>
    (index === undefined || id?.index === index) &&
    (range.right === null || (at !== null && at >= range.right.from && at <= range.right.to))
  );
  if (chosen.length > 0) return E.right({ ...found, writes: chosen });
  if (writes.length > 0) {
    const where = range.right === null ? `at index ${index}` : `from ${formatTimeRange(range.right, timeline)}`;
    return notFound(`--key: ${found.key} is not written ${where}. Use --key alone to list all its writes.`);
  }
  if (leftOut > 0) {
    return notFound(
      `--key: these recordings omit the payloads of ${many(leftOut, "command")}, so keys cannot be searched ` +
        "(serve --record-payloads). Use --at or --index instead.",
    );
  }
  const similar = similarKeys(timeline, key, MAX_SIMILAR_KEYS);
  const hint = similar.length > 0
    ? `Similar keys are ${listInWords(similar)}.`
    : "Reads are not in the log. If the commands are neither RaftKV's nor JSON, use --data to describe them.";
  return notFound(`--key: no write of ${found.key} is in these recordings. ${hint}`);
}

/** Explains a client's request, identified by its error message. */
function clientErrorChapters(timeline: Timeline, text: string, words: DescribeOptions): Either<Problem, Chapter> {
  const { clues, meaning, sentences } = explainClientError(timeline, text, words);
  if (sentences.length > 0) return E.right({ title: `Found by ${clues.join(", ")}`, sentences });
  const said = meaning === "" ? "" : `${meaning.replace(/ The recordings say:$/, "")} `;
  if (clues.length === 0) {
    return refused(
      `--client-error: ${said}The text contains no log index, timestamp or recorded key. Paste the whole log line, or ` +
        "use --key or --at.",
    );
  }
  const extent = timeRangeOf(timeline);
  const whole = extent === null ? "" : `, which run ${formatExtent(extent)}`;
  return notFound(`--client-error: ${said}Nothing matches ${clues.join(", ")} in these recordings${whole}.`);
}

const MAX_SIMILAR_KEYS = 5;

/** Resolves `--step`: `12` is a timeline step, and `2:12` is step 12 in the latest run of node 2 that has one. */
export function resolveStep(timeline: Timeline, text: string): Either<Problem, number> {
  const [, node, step] = /^(?:(\d+):)?(\d+)$/.exec(text) ?? [];
  if (step === undefined) return E.left(new BadInput(`--step: "${text}" is neither a step nor <node>:<step>.`));
  const number = Number(step);
  if (node !== undefined) return resolveNodeStep(timeline, Number(node), number);
  if (number >= 1 && number <= timeline.length) return E.right(number);
  return notFound(`--step: there is no step ${number}; these recordings contain steps 1 to ${timeline.length}.`);
}

function resolveNodeStep(timeline: Timeline, node: number, step: number): Either<Problem, number> {
  const runs = timeline.runs.filter((run) => run.node === node);
  if (runs.length === 0) {
    return notFound(`--step: there is no node ${node}; these are recordings of ${nodesInWords(timeline.nodes)}.`);
  }
  const found = findNodeStep(timeline, node, step);
  if (found !== null) return E.right(found);
  const known = runs.map(({ before, run, first, last }) => {
    const count = first === 0 ? 0 : timeline.step(last).step - before;
    return `${before + 1} to ${before + count} in run ${run} of node ${node}`;
  });
  return notFound(
    `--step: node ${node} has no step ${step} in these recordings; its recorded steps are ${known.join(", ")}.`,
  );
}

/** The steps that submitted `ticket`, optionally on one node. */
function findTicketSteps(
  timeline: Timeline,
  ticket: number,
  node: number | undefined,
): Either<Problem, readonly number[]> {
  if (node !== undefined && !timeline.nodes.includes(node)) {
    return notFound(`--node: there is no node ${node}; these are recordings of ${nodesInWords(timeline.nodes)}.`);
  }
  const steps = stepsWithTicket(timeline, ticket, node ?? null);
  if (steps.length > 0) return E.right(steps);
  const who = node === undefined ? "no host" : `the host of node ${node} never`;
  return notFound(`--ticket: ${who} submitted a request with ticket ${ticket} in these recordings.`);
}

function notFound(why: string): Either<Problem, never> {
  return E.left(new NotFound(why));
}

function indexNotFound(timeline: Timeline, index: number): NotFound {
  const ends = [...timeline.state(timeline.length).values()].map(({ log }) => log.last.index);
  return new NotFound(`--index: no recorded node held index ${index}; the highest index is ${Math.max(...ends)}.`);
}

function termNotFound(term: number, terms: readonly number[]): NotFound {
  const first = terms[0];
  const last = terms[terms.length - 1];
  const known = terms.length === 0 ? "no term" : first === last ? `term ${first}` : `terms ${first} to ${last}`;
  return new NotFound(`--term: no node campaigned for or led term ${term}; these recordings contain ${known}.`);
}
