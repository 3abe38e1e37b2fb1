// `explain` for the log of another Raft implementation. Such a log shows terms and entries, but no states of raftfold's
// reducer, so it supports fewer queries. It may hold several independent runs ("groups"), such as the tests of a suite.
import type { Entry } from "../../../core/entry.ts";
import { many } from "../../describe/describe.ts";
import {
  buildLoggedTimeline,
  describeEntry,
  describeGroup,
  type DescribeOptions,
  explainLoggedEntry,
  explainLoggedStep,
  explainLoggedTerms,
  groupsByRelevance,
  loggedEntries,
  loggedTerms,
  type LoggedTimeline,
} from "../../debugger/mod.ts";
import { type CheckedGroup, describeReport, type LogReport, type LogStory, splitCause } from "../../logs/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { type Chapter, type Explanation, MAX_TERMS, resolveStep } from "./explain_chapters.ts";
import { NotFound } from "./failures.ts";
import type { ExplainOptions } from "./options.ts";
import { resolveTimeRange } from "./time_options.ts";

interface ForeignLog {
  readonly report: LogReport;
  readonly story: LogStory;
  readonly timeline: LoggedTimeline;
}

const MAX_GROUPS = 3;
const MAX_ENTRIES = 10;

export function explainForeignLog(
  { report, story }: Omit<ForeignLog, "timeline">,
  options: ExplainOptions,
  words: DescribeOptions,
): Explanation {
  const timeline = buildLoggedTimeline(story);
  const withNames = ({ sentences, title }: Chapter): Chapter => ({
    title: story.names.inText(title),
    sentences: sentences.map((sentence) => ({ ...sentence, text: story.names.inText(sentence.text) })),
  });
  const { cause, rest } = splitCause(report);
  const opening = cause.length === 0 ? [] : [{ title: "", sentences: cause }];
  const safety = { title: "Safety", sentences: describeReport(rest) };
  const chapters = answerQuery({ report, story, timeline }, options, words);
  return { timelines: [timeline], chapters: [...opening, safety, ...chapters.map(withNames)] };
}

function answerQuery(
  { story, timeline }: ForeignLog,
  options: ExplainOptions,
  words: DescribeOptions,
): readonly Chapter[] {
  const { clientError, index, key, logs, step, term, ticket } = options;
  if (clientError !== undefined || ticket !== undefined || logs.length > 0) {
    throw new BadInput(
      "--client-error, --ticket and --logs need raftfold's own recordings. Use --term, --index or --key.",
    );
  }
  if (step !== undefined) {
    return [{ title: "Step", sentences: explainLoggedStep(timeline, resolveStep(timeline, step)) }];
  }
  if (key !== undefined || index !== undefined) return entryChapters(story, options, words);
  const range = resolveTimeRange(timeline, options);
  const chapters = chaptersOf(story, "Leadership", (group) => {
    const terms = new Map([...loggedTerms(group, range)].filter(([logged]) => term === undefined || logged === term));
    return explainLoggedTerms(story, terms, MAX_TERMS);
  });
  if (term !== undefined && chapters.length === 0) throw new NotFound(`--term: the log shows nothing of term ${term}.`);
  return chapters;
}

/** Explains the latest entries that match `--index` and `--key`. */
function entryChapters(story: LogStory, { index, key }: ExplainOptions, words: DescribeOptions): readonly Chapter[] {
  const isWanted = (entry: Entry): boolean => {
    if (index !== undefined && entry.index !== index) return false;
    return key === undefined || new TextDecoder().decode(entry.data).includes(key) ||
      describeEntry(entry, words).includes(key);
  };
  const chapters = chaptersOf(story, "Entries", (group) => {
    const entries = loggedEntries(group, isWanted).slice(-MAX_ENTRIES);
    return entries.flatMap((entry) => explainLoggedEntry(story, group, entry, words));
  });
  if (chapters.length > 0) return chapters;
  throw new NotFound(
    key === undefined ? `--index: no logged append carries index ${index}.` : `--key: no logged entry contains ${key}.`,
  );
}

/** A chapter for each of the first groups that have something to say. Failed tests and violations come first. */
function chaptersOf(
  story: LogStory,
  title: string,
  explain: (group: CheckedGroup) => Chapter["sentences"],
): readonly Chapter[] {
  const chapters = groupsByRelevance(story)
    .map((group) => ({
      title: story.groups.length === 1 ? title : `${title} of ${describeGroup(group)}`,
      sentences: explain(group),
    }))
    .filter(({ sentences }) => sentences.length > 0);
  if (chapters.length <= MAX_GROUPS) return chapters;
  const text = `The log has ${many(chapters.length - MAX_GROUPS, "more group")}. --run <name> selects a test.`;
  return [...chapters.slice(0, MAX_GROUPS), { title: "", sentences: [{ depth: 0, text, steps: [] }] }];
}
