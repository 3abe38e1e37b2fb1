// Divides another implementation's log by Go test. A story is a parsed log, and a group is the events of one cluster in it.
import { type CheckedGroup, hasFailed, type LogStory } from "../../logs/mod.ts";

/** The groups of a log, with failed tests and violations first. */
export function groupsByRelevance({ groups }: LogStory): readonly CheckedGroup[] {
  const rank = ({ result, test }: CheckedGroup): number =>
    (test === null || hasFailed(test) ? 0 : 2) + (result.violations.length > 0 ? 0 : 1);
  return groups.toSorted((a, b) => rank(a) - rank(b));
}

/** The part of a log that belongs to one Go test, or to none. */
export interface TestStory extends LogStory {
  readonly test: CheckedGroup["test"];
}

/** Splits a log by test, the most relevant first. Each test has its own nodes, so it needs its own timeline. */
export function storiesByTest(story: LogStory): readonly TestStory[] {
  const tests = new Set(
    groupsByRelevance(story).filter(({ events }) => events.some(({ node }) => node !== 0)).map(({ test }) => test),
  );
  return [...tests].map((test) => ({ ...story, test, groups: story.groups.filter((group) => group.test === test) }));
}
