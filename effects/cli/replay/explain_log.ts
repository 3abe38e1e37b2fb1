// `explain` for another implementation's log: the report, then what its lines show.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Entry } from "../../../core/entry.ts";
import { describeEntry, type DescribeOptions } from "../../replay/explain/describe_entry.ts";
import {
  describeGroup,
  explainLoggedEntry,
  explainLoggedStep,
  explainLoggedTerms,
  loggedEntries,
  loggedTerms,
} from "../../replay/explain/logged.ts";
import type { CheckedGroup, LogStory } from "../../replay/message_log/check_log.ts";
import { describeReport, type LogReport } from "../../replay/message_log/report.ts";
import { many } from "../../replay/common/describe.ts";
import { buildLoggedTimeline, groupsByRelevance, type LoggedTimeline } from "../../replay/timeline/logged_timeline.ts";
import { refused } from "../../runtime/input/bad_input.ts";
import { attemptNow, type Problem } from "../../runtime/problem.ts";
import { type Chapter, type Explanation, MAX_TERMS, resolveStep } from "./explain_chapters.ts";
import { NotFound } from "./input.ts";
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
): Either<Problem, Explanation> {
  const timeline = buildLoggedTimeline(story);
  const withNames = ({ sentences, title }: Chapter): Chapter => ({
    title: story.names.inText(title),
    sentences: sentences.map((sentence) => ({ ...sentence, text: story.names.inText(sentence.text) })),
  });
  const safety = { title: "Safety", sentences: describeReport(report) };
  return pipe(
    // The user's `--data` module may throw.
    E.flatten(attemptNow(() => answer({ report, story, timeline }, options, words))),
    E.map((chapters) => ({ timelines: [timeline], chapters: [safety, ...chapters.map(withNames)] })),
  );
}

function answer(
  { story, timeline }: ForeignLog,
  options: ExplainOptions,
  words: DescribeOptions,
): Either<Problem, readonly Chapter[]> {
  const { clientError, index, key, logs, step, term, ticket } = options;
  if (clientError !== undefined || ticket !== undefined || logs.length > 0) {
    return refused("--client-error, --ticket and --logs need raftfold's own recordings. Use --term, --index or --key.");
  }
  if (step !== undefined) {
    return pipe(
      resolveStep(timeline, step),
      E.map((number) => [{ title: "Step", sentences: explainLoggedStep(timeline, number) }]),
    );
  }
  if (key !== undefined || index !== undefined) {
    const isWanted = (entry: Entry): boolean =>
      (index ?? entry.index) === entry.index &&
      (key === undefined || new TextDecoder().decode(entry.data).includes(key) ||
        describeEntry(entry, words).includes(key));
    const chapters = chaptersOf(
      story,
      "Entries",
      (group) =>
        loggedEntries(group, isWanted).slice(-MAX_ENTRIES).flatMap((entry) =>
          explainLoggedEntry(story, group, entry, words)
        ),
    );
    const what = key === undefined
      ? `--index: no logged append carries index ${index}`
      : `--key: no logged entry contains ${key}`;
    return chapters.length > 0 ? E.right(chapters) : E.left(new NotFound(`${what}.`));
  }
  return pipe(
    resolveTimeRange(timeline, options),
    E.map((range) =>
      chaptersOf(story, "Leadership", (group) => {
        const terms = new Map([...loggedTerms(group, range)].filter(([one]) => one === (term ?? one)));
        return explainLoggedTerms(story, terms, MAX_TERMS);
      })
    ),
    E.filterOrElseW(
      (chapters) => term === undefined || chapters.length > 0,
      () => new NotFound(`--term: the log shows nothing of term ${term}.`),
    ),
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
  const text = `The log has ${many(chapters.length - MAX_GROUPS, "more group")}. --run <name> selects a Go test.`;
  return [...chapters.slice(0, MAX_GROUPS), { title: "", sentences: [{ depth: 0, text, steps: [] }] }];
}
