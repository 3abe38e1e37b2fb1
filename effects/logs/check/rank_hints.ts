// Chooses the hints to show for each test, or for each group of a log without tests, and orders them by likelihood.
//
// A hint points at behavior that breaks no safety rule, but may explain a failure. `check_log.ts` calls this file once
// all groups are checked. A "shell" is one of raftfold's own hosts, whose user needs other advice than the author of a
// host.
import type { Shell } from "../../json/shell_tags.ts";
import { groupBy } from "../../base/group_by.ts";
import { adviseAuthor, adviseOnEmptyNode, adviseUserOf, describeDiagnosis } from "../../checks/mod.ts";
import type { Hint } from "../events/log_event.ts";
import { isHostHint } from "../fold/host_contract/host_check.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
import { type CheckedGroup, type CheckedLog, hasFailed, type ParsedLog } from "./checked_log.ts";
import { explainFailure, hintOf, hintsFromPassingTests, type ToleratedDeviations } from "./explain_failure.ts";
import { findHints } from "./hints/find_hints.ts";
import { isHandlerHint } from "./hints/kinds.ts";

/** The number of hints kept for each test, or for each group of a log without tests. */
const MAX_HINTS = 5;

/**
 * The hints that are shown even for a test that passes. A test's partitions and restarts explain most other hints, but
 * not why a follower campaigns while heartbeats reach it, or why a node loses entries that it has acknowledged.
 */
const ALWAYS_SHOWN: readonly string[] = ["campaigns-despite-heartbeats", "lost-data"];

/** The hints that are shown beside a host's mistake. They describe its consequences, and do not blame the reducer. */
const SHOWN_TO_HOSTS: readonly string[] = ["split-votes", "no-quorum", "lost-data"];

/** These hints assume that a message that has not arrived was never sent, but a shell always sends it. */
const NEVER_TRUE_OF_SHELLS: readonly string[] = ["lagging-follower", "no-entry-of-term", "proposal-not-sent"];

/** The test in `docs/guides/tinykv.md` that asserts nothing and leaves all checking to replay. */
const PROBE = /^TestProbe\//;

/** The missed timer resets that a passing test needs for a hint. A node that is being removed may miss a few. */
const MIN_TIMER_DEVIATIONS = 50;

/** Hints, each with the test that it is about. */
type Hints = CheckedLog["hints"];

/** Adds the causes that the program's own output reports. They replace the hints that its messages only suggest. */
export function withReportedCauses(hints: Hints, { causes, isGo, tests }: ParsedLog): Hints {
  const failed = tests.filter(hasFailed);
  // In the output of `go test`, a cause outside every test is attributed to each test that failed.
  const isShared = isGo && failed.length > 0;
  const sharedCauses = isShared ? causes : [];
  const withoutTest = isShared ? [] : forTest(null, causes);
  const reported = failed.flatMap((test) => forTest(test, [...sharedCauses, ...test.causes]));

  const explainedTests = new Set(reported.map(({ test }) => test));
  const remaining = hints.filter((hint) => !explainedTests.has(hint.test) || isHandlerHint(hint));
  return [...withoutTest, ...reported, ...remaining];
}

/** The hints of a log: first those that explain failures, and then those about tests that pass. */
export function hintsOf(groups: readonly CheckedGroup[], tests: readonly LoggedTest[]): Hints {
  const passed = groups.filter(({ test }) => test !== null && !hasFailed(test));
  const tolerated: ToleratedDeviations = new Map(
    passed.flatMap(({ result }) => result.deviations).reverse().map((deviation) => [deviation.kind, deviation]),
  );
  const suspect = groups.filter(({ test }) => test === null || hasFailed(test));
  const suspectByTest = groupBy(suspect, (group) => group.test ?? group);
  // A test can fail before its first step, in a helper that inspects a node.
  const testsWithSteps = new Set(groups.map(({ test }) => test));
  const failedWithoutSteps = tests.filter((test) => hasFailed(test) && !testsWithSteps.has(test));

  return [
    ...[...suspectByTest.values()].flatMap((ofTest) => bestExplanations(ofTest, tolerated)),
    ...failedWithoutSteps.flatMap((test) => forTest(test, hintsFromPassingTests(tolerated))),
    ...passed.filter(({ test }) => PROBE.test(test?.name ?? "")).flatMap(hintsOfProbe),
    ...passed.filter(({ isUnit }) => !isUnit).flatMap(hintsDespitePassing),
  ];
}

/** The most likely hints for the groups of one test. A mistake in the deployment or the host comes first. */
function bestExplanations(groups: readonly CheckedGroup[], tolerated: ToleratedDeviations): Hints {
  const [{ result: { deploymentHints, duplicateId, hostHints, isOwnReducer, shell }, test }] = groups;
  // What follows from a host's mistake would suggest a bug in the reducer.
  const isHostAtFault = hostHints.length > 0 || duplicateId !== undefined ||
    (shell === undefined && deploymentHints.length > 0);
  // A malformed message may be the very one that another hint misses.
  const hasMalformed = hostHints.some((hint) => isHostHint(hint) && hint.finding.mistake.kind === "malformed-input");
  const candidates = (hasMalformed ? [] : explainFailure(groups, tolerated))
    .filter(({ kind }) => !isOwnReducer || kind !== "votes-without-leader") // the reducer counts every vote that it gets
    .filter(({ kind }) => !isHostAtFault || SHOWN_TO_HOSTS.includes(kind))
    .filter(({ kind }) => shell === undefined || !NEVER_TRUE_OF_SHELLS.includes(kind));
  const firstOfEachKind = [...groupBy(candidates, ({ kind }) => kind).values()].map(([first]) => first);

  const isForAuthor = isOwnReducer && shell === undefined;
  const hints = [...hostHints, ...isForAuthor ? firstOfEachKind.map(rewordForAuthor) : firstOfEachKind];
  const advised = shell === undefined ? hints : hints.map((hint) => rewordForShell(shell, hint, hostHints.at(0)));
  return forTest(test, [...deploymentHints, ...advised].slice(0, MAX_HINTS));
}

/** The deviations in a probe's last step, which is the one that it tests. */
function hintsOfProbe({ events, result, test }: CheckedGroup): Hints {
  const lastLine = events.findLast(({ happened }) => happened.kind === "message")?.line;
  const deviations = result.deviations.filter(({ input }) => input.line === lastLine);
  return forTest(test, deviations.map((deviation) => hintOf(deviation)));
}

/** A test that passes needs little explanation, because its partitions and timeouts are intended. */
function hintsDespitePassing(group: CheckedGroup): Hints {
  const missedResets = group.result.deviations.filter(({ kind }) => kind === "timer-not-reset");
  const timerHints = missedResets.length >= MIN_TIMER_DEVIATIONS ? [hintOf(missedResets[0])] : [];
  const others = findHints(group).filter((hint) => ALWAYS_SHOWN.includes(hint.kind) || isHandlerHint(hint));
  return forTest(group.test, [...timerHints, ...others]);
}

function forTest(test: LoggedTest | null, hints: readonly Hint[]): Hints {
  return hints.map((hint) => ({ ...hint, test }));
}

/** Rewords a hint for the user of a shell, who cannot change the host's code. */
function rewordForShell(shell: Shell, hint: Hint, firstHostHint: Hint | undefined): Hint {
  if (hint.diagnosis === undefined) return hint;
  const isAboutEmptyNode = hint === firstHostHint && showsEmptyNode(hint);
  const diagnosis = isAboutEmptyNode ? adviseOnEmptyNode(shell) : adviseUserOf(shell, hint.diagnosis);
  const message = hint.kind === "no-heartbeats"
    ? "leaders are replaced, because their heartbeats do not arrive"
    : hint.message;
  return { ...hint, message, diagnosis, cause: describeDiagnosis(diagnosis) };
}

function rewordForAuthor(hint: Hint): Hint {
  if (hint.diagnosis === undefined) return hint;
  const diagnosis = adviseAuthor(hint.diagnosis);
  return { ...hint, diagnosis, cause: describeDiagnosis(diagnosis) };
}

/** Whether a node with an empty log got a commit index, which means that it has lost all its data. */
function showsEmptyNode(hint: Hint): boolean {
  if (!isHostHint(hint)) return false;
  const { mistake } = hint.finding;
  return mistake.kind === "objection" && mistake.reason.type === "CommitBeyondLog" && mistake.reason.last === 0;
}
