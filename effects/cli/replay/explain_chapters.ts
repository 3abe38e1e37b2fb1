// Builds the output of `explain` for each kind of query.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { DescribeOptions } from "../../replay/explain/describe_entry.ts";
import { explainClientError } from "../../replay/explain/client_error.ts";
import { explainIndex, knowsIndex } from "../../replay/explain/entry.ts";
import { explainKey } from "../../replay/explain/key.ts";
import { findKeyWrites, type KeyWrites, similarKeys } from "../../replay/explain/key_writes.ts";
import { activeTerms, explainLeadership, explainTerm } from "../../replay/explain/leadership.ts";
import { explainFindings } from "../../replay/explain/findings.ts";
import { explainOddities } from "../../replay/explain/anomalies.ts";
import type { Sentence } from "../../replay/common/sentence.ts";
import { explainStep, explainTicket, stepsWithTicket } from "../../replay/explain/step.ts";
import { explainRange } from "../../replay/explain/time_range.ts";
import { many } from "../../replay/common/describe.ts";
import { describeReport, type LogReport as SafetyReport } from "../../replay/message_log/report.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { formatExtent, type TimeRange, timeRangeOf } from "../../replay/explain/format_time.ts";
import { findNodeStep } from "../../replay/timeline/index/runs.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import { formatTimeRange, hasTimeOption, resolveTimeRange, type TimeOptions } from "./time_options.ts";
import { NotFound } from "./failures.ts";
import type { LogReport } from "./read_logs.ts";
import type { ExplainOptions } from "./options.ts";
import { listInWords, nodesInWords } from "../../runtime/words.ts";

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

/** Joins the answers about each cluster. A query fails only if it fails for every cluster. */
export function combineClusters(
  timelines: readonly Timeline[],
  answers: readonly Either<Problem, readonly Chapter[]>[],
): Either<Problem, readonly Chapter[]> {
  if (answers.length === 1 || answers.every(E.isLeft)) return answers[0];
  const say = (text: string): Sentence => ({ depth: 0, text, steps: [] });
  const intro =
    `The recordings belong to ${timelines.length} different clusters. Each has its own terms, indexes and step numbers.`;
  return E.right([
    { title: "", sentences: [say(intro)] },
    ...timelines.flatMap((timeline, i): readonly Chapter[] => {
      const [answer, extent, name] = [answers[i], timeRangeOf(timeline), `Cluster ${i + 1}`];
      const scope = say(
        `Recorded on ${nodesInWords(timeline.nodes)}${extent === null ? "" : `, ${formatExtent(extent)}`}.`,
      );
      const chapters = E.isLeft(answer) ? [{ title: "", sentences: [say(answer.left.message)] }] : answer.right;
      const untitled = chapters.filter(({ title }) => title === "").flatMap(({ sentences }) => sentences);
      return [
        { title: name, sentences: [scope, ...untitled] },
        ...chapters.filter(({ title }) => title !== "").map((one) => ({ ...one, title: `${name}: ${one.title}` })),
      ];
    }),
  ]);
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
    return E.right([{ title: `Index ${index}`, sentences: explainIndex(timeline, index, words) }]);
  }
  if (term !== undefined) {
    const terms = activeTerms(timeline);
    if (!terms.includes(term)) return E.left(termNotFound(term, terms));
    return E.right([{ title: "", sentences: explainTerm(timeline, term) }]);
  }
  if (step !== undefined) {
    return pipe(
      resolveStep(timeline, step),
      E.map((number) => [{ title: "", sentences: explainStep(timeline, number, words) }]),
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

/** The overview of a timeline or time range, starting with the findings and related log messages. */
export function buildOverview(
  timeline: Timeline,
  { findings, logs, range }: {
    readonly findings: readonly Finding[];
    readonly logs: LogReport | null;
    readonly range: TimeRange | null;
  },
  words: DescribeOptions,
): readonly Chapter[] {
  const rest = { title: "Logs", sentences: logs?.rest ?? [] };
  const chapters = range === null
    ? [
      { title: "", sentences: explainFindings(timeline, findings, logs?.elsewhere) },
      { title: "Leadership", sentences: explainLeadership(timeline, MAX_TERMS) },
      { title: "Other anomalies", sentences: explainOddities(timeline) },
      rest,
    ]
    : [
      {
        title: formatTimeRange(range, timeline),
        sentences: explainRange(timeline, range, words, { findings, elsewhere: logs?.elsewhere }),
      },
      rest,
    ];
  return chapters.filter(({ sentences }) => sentences.length > 0);
}

/**
 * Adds the safety check of message logs to an explanation. Findings and anomalies assume that correct reducers sent the
 * messages, so the overview omits them for a log that is foreign or violates Raft.
 */
export function withSafetyReport(
  chapters: readonly Chapter[],
  reports: readonly SafetyReport[],
  isOverview: boolean,
): readonly Chapter[] {
  const safety = { title: "Safety", sentences: reports.flatMap(describeReport) };
  const isIllustration = reports.some((report) => report.isIllustration);
  if (!isIllustration && reports.every(({ violations }) => violations.length === 0)) {
    return isOverview && reports.length > 0 ? [...chapters, safety] : chapters;
  }
  const caveat = isIllustration
    ? "Timeouts are inferred, and the logged nodes may have acted differently."
    : "A message that is not in the log counts as undelivered.";
  const text = `The rest shows what the reducer does with these messages. ${caveat}`;
  return [
    safety,
    { title: "Illustration", sentences: [{ depth: 0, text, steps: [] }] },
    ...chapters.filter(({ title }) => !isOverview || title === "Leadership" || title === "Logs"),
  ];
}

/** The writes to a key, optionally filtered by index or time. */
function keyChapters(
  timeline: Timeline,
  { index, key, ...options }: Pick<ExplainOptions, "index"> & TimeOptions & { readonly key: string },
  words: DescribeOptions,
): Either<Problem, KeyWrites> {
  const range = hasTimeOption(options) ? resolveTimeRange(timeline, options) : E.right(null);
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
    : "Reads are not in the log. If the program is not RaftKV, use --data to describe its commands.";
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
  const [first, last] = [terms[0], terms[terms.length - 1]];
  const known = terms.length === 0 ? "no term" : first === last ? `term ${first}` : `terms ${first} to ${last}`;
  return new NotFound(`--term: no node campaigned for or led term ${term}; these recordings contain ${known}.`);
}
