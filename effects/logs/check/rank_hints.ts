// Chooses the hints to show for each test, or for each group of a log without tests, and orders them by likelihood.
import * as O from "fp-ts/lib/Option.js";
import type { Shell } from "../../json/shell_marks.ts";
import { groupBy } from "../../base/group_by.ts";
import {
  adviseOnEmptyNode,
  adviseUserOf,
  describeDiagnosis,
  type Deviation,
  type DeviationKind,
} from "../../checks/mod.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { type Hint, peerMessageOf } from "../events/log_event.ts";
import { isHostHint } from "../fold/host_contract/host_check.ts";
import type { LoggedTest } from "../foreign/test_output/test_reader.ts";
import { type CheckedGroup, type CheckedLog, hasFailed, type ParsedLog } from "./checked_log.ts";
import { findHints } from "./hints/find_hints.ts";
import { isHandlerHint } from "./hints/kinds.ts";

/** The number of hints kept for each test, or for each group of a log without tests. */
const MAX_HINTS = 5;

/** The number of groups of a failed test that are searched for hints, starting with the latest. */
const MAX_ROWS = 10;

/**
 * The hints that are shown even for a test that passes. A test's partitions and restarts explain most other hints, but
 * not why a follower campaigns while heartbeats reach it, or why a node loses entries that it has acknowledged.
 */
const ALWAYS_SHOWN: readonly string[] = ["campaigns-despite-heartbeats", "lost-data"];

/** The hints that are shown beside a host's mistake. They describe its consequences, and do not blame the reducer. */
const SHOWN_TO_HOSTS: readonly string[] = ["split-votes", "no-quorum", "lost-data"];

/** These take a message that has not arrived for one that the leader has not sent. */
const NEVER_TRUE_OF_SHELLS: readonly string[] = ["lagging-follower", "no-entry-of-term", "proposal-not-sent"];

/** No working solution has these deviations by design, so they count even if tests pass with them. */
const TELLING: readonly DeviationKind[] = [
  "majority-ignored",
  "no-entry-of-term",
  "vote-refused",
  "match-rejected",
  "leader-not-accepted",
  "wrong-append",
];

/** The test in `docs/guides/tinykv.md` that asserts nothing and leaves all checking to replay. */
const PROBE = /^TestProbe\//;

/** The missed timer resets that a passing test needs for a hint. A node that is being removed may miss a few. */
const MIN_TIMER_DEVIATIONS = 50;

/** A test that checks one step reports it within the lines of that step's messages. */
const ADJACENT_LINES = 8;

/** What the program says about its failure replaces what the messages only suggest. */
export function withReportedCauses(
  hints: CheckedLog["hints"],
  { causes, isGo, tests }: ParsedLog,
): CheckedLog["hints"] {
  const failed = tests.filter(hasFailed);
  const isShared = isGo && failed.length > 0;
  const own = failed.flatMap((test) => [...isShared ? causes : [], ...test.causes].map((hint) => ({ ...hint, test })));
  const explained = new Set<LoggedTest | null>(own.map(({ test }) => test));
  const others = hints.filter((hint) => !explained.has(hint.test) || isHandlerHint(hint));
  return [...isShared ? [] : causes.map((hint) => ({ ...hint, test: null })), ...own, ...others];
}

/** A test that passes needs little explanation, because its partitions and timeouts are intended. */
export function hintsOf(groups: readonly CheckedGroup[], tests: readonly LoggedTest[]): CheckedLog["hints"] {
  const passed = groups.filter(({ test }) => test !== null && !hasFailed(test));
  const tolerated = new Map(passed.flatMap(({ result }) => result.deviations).reverse().map((one) => [one.kind, one]));
  const suspects = groupBy(
    groups.filter(({ test }) => test === null || hasFailed(test)),
    (group) => group.test ?? group,
  );
  const despitePassing = passed.filter(({ isUnit }) => !isUnit).flatMap((group) => {
    const timers = group.result.deviations.filter(({ kind }) => kind === "timer-not-reset");
    const hints = [
      ...timers.length >= MIN_TIMER_DEVIATIONS ? [hintOf(timers[0], "")] : [],
      ...findHints(group).filter((hint) => ALWAYS_SHOWN.includes(hint.kind) || isHandlerHint(hint)),
    ];
    return hints.map((hint) => ({ ...hint, test: group.test }));
  });
  // A probe's last step is the one that it tests.
  const probed = passed.filter(({ test }) => PROBE.test(test?.name ?? "")).flatMap(({ events, result, test }) => {
    const last = events.findLast(({ happened }) => happened.kind === "message")?.line;
    return result.deviations.filter(({ input }) => input.line === last).map((one) => ({ ...hintOf(one, ""), test }));
  });
  const explanations = [...suspects.values()].flatMap((rows) => {
    // What follows from a host's mistake would suggest a bug in the reducer.
    const { deploymentHints, duplicateId, hostHints, shell } = rows[0].result;
    const isExplained = hostHints.length > 0 || duplicateId !== undefined;
    const hints = explainFailure(rows, tolerated).filter(({ kind }) =>
      (!isExplained || SHOWN_TO_HOSTS.includes(kind)) && (shell === undefined || !NEVER_TRUE_OF_SHELLS.includes(kind))
    );
    const distinct = hints.filter(({ kind }, i) => hints.findIndex((other) => other.kind === kind) === i);
    const advised = [...hostHints, ...distinct].map((hint) =>
      shell === undefined ? hint : forUserOf(shell, hint, hint === hostHints[0])
    );
    return [...deploymentHints, ...advised].slice(0, MAX_HINTS).map((hint) => ({ ...hint, test: rows[0].test }));
  });
  // A test can fail before its first step, in a helper that inspects a node.
  const stepped = new Set(groups.map(({ test }) => test));
  const withoutSteps = tests.filter((test) => hasFailed(test) && !stepped.has(test))
    .flatMap((test) => hintsFromPassingTests(tolerated).map((hint) => ({ ...hint, test })));
  return [...explanations, ...withoutSteps, ...probed, ...despitePassing];
}

function forUserOf(shell: Shell, hint: Hint, isFirst: boolean): Hint {
  if (hint.diagnosis === undefined) return hint;
  const mistake = isFirst && isHostHint(hint) ? hint.finding.mistake : undefined;
  const isEmpty = mistake?.kind === "objection" && mistake.reason.type === "CommitBeyondLog" &&
    mistake.reason.last === 0;
  const diagnosis = isEmpty ? adviseOnEmptyNode(shell) : adviseUserOf(shell, hint.diagnosis);
  const message = hint.kind === "no-heartbeats"
    ? "leaders are replaced, because their heartbeats do not arrive"
    : hint.message;
  return { ...hint, message, diagnosis, cause: describeDiagnosis(diagnosis) };
}

/** The hints for the groups of one test, most likely first. `tolerated` has the deviations of the passing tests. */
function explainFailure(all: readonly CheckedGroup[], tolerated: ReadonlyMap<string, Deviation>): readonly Hint[] {
  // In a table-driven test, the row that failed ends just before the first assertion.
  const [{ test }] = all;
  const failure = test?.assertions.at(0)?.line ?? (test?.outcome === "failed" ? Number.MAX_SAFE_INTEGER : Infinity);
  const rows = all.filter(({ events }) => events.get(0).line < failure).reverse();
  const deviations = rows.flatMap(({ result }) => result.deviations).filter(({ line }) => line < failure);
  const isAdjacent = ({ line }: Deviation): boolean => failure - line <= ADJACENT_LINES;
  const isTelling = ({ kind }: Deviation): boolean =>
    TELLING.includes(kind) || (!tolerated.has(kind) && kind !== "vote-cleared");
  const explain = (one: Deviation): Hint =>
    hintOf(one, tolerated.has(one.kind) ? " Tests that pass show this too." : "");
  // Peers that a test plays answer only when it suits the test.
  const clusters = rows.filter(({ events, isUnit }) =>
    !isUnit || new Set(events.map(peerMessageOf).filter((one) => one !== null).map(({ to }) => to)).size > 1
  );
  const searched = clusters.slice(0, MAX_ROWS).filter(({ result }) => !result.hasLostSteps).flatMap(findHints);
  // Nothing says that this run went wrong, and healthy runs have most of the deviations.
  if (failure === Infinity) {
    return [...deviations.filter(({ kind }) => TELLING.includes(kind)).map(explain), ...searched];
  }
  return [
    ...applyErrorHint(rows.at(0)),
    ...deviations.filter((one) => isTelling(one) && isAdjacent(one)).map(explain),
    ...deviations.filter(isTelling).map(explain),
    ...deviations.filter(isAdjacent).map(explain),
    ...searched,
    ...deviations.filter(({ kind }) => kind !== "vote-cleared").map(explain),
    ...hintsFromPassingTests(tolerated),
    ...lastStepHint(rows.at(0), failure),
  ];
}

function hintsFromPassingTests(tolerated: ReadonlyMap<string, Deviation>): readonly Hint[] {
  return TELLING.flatMap((kind) => tolerated.get(kind) ?? []).map((one) =>
    hintOf(one, " This step is from another test, which passes.")
  );
}

function hintOf({ cause, input, kind, line, message, reducer }: Deviation, caveat: string): Hint {
  const note = reducer === undefined ? "the result" : `the reply. With the reducer: ${reducer}`;
  return { kind, message, evidence: [input, { line, note }], cause: cause + caveat };
}

/** The 6.5840 tester names the server that applied the wrong entry. That server's last request usually caused it. */
function applyErrorHint(row: CheckedGroup | undefined): readonly Hint[] {
  const { line: failure = 0, text = "" } = row?.test?.assertions.at(0) ?? {};
  const server = /apply error: .{0,99}?server[= ](\d+)/.exec(text)?.[1];
  const events = row?.events.filter(({ line }) => line < failure) ?? LazyList.of([]);
  const at = events.findLastIndex((event) => row?.nameOf(event.node) === server && peerMessageOf(event) !== null);
  const [request, reply] = [at, at + 1].map((i) => at < 0 ? null : events.map(peerMessageOf).at(i));
  if (request?.type !== "Append" && request?.type !== "InstallSnapshot") return [];
  const verb = reply?.type === "AppendResponse" && O.isSome(reply.hint) ? "rejects" : "gets";
  const [what, cause] = request.type === "Append"
    ? [
      `an append that carries commit index ${request.commit}`,
      "A follower may raise its commit index only after it accepts an append, and only up to that append's last entry. Entries must be applied in order, by one goroutine.",
    ]
    : [
      `a snapshot at index ${request.snapshot.index}`,
      "A snapshot must be applied in order with the entries, and must raise lastApplied and the commit index.",
    ];
  const message = `just before the apply error, node ${request.to} ${verb} ${what}`;
  return [{ kind: "apply-error", message, evidence: [{ line: events.get(at).line, note: "its last request" }], cause }];
}

/** Where the steps show nothing wrong, the last one at least says where to look. */
function lastStepHint(row: CheckedGroup | undefined, failure: number): readonly Hint[] {
  const last = row?.events.findLast(({ happened, line }) => happened.kind === "step" && line < failure)?.happened;
  if (last?.kind !== "step") return [];
  const { afterLine, line, message, node } = last.step;
  return [{
    kind: "last-step",
    message: `the last step before the failure is node ${node}'s ${message.type}`,
    evidence: [{ line, note: `the state of node ${node}, and its input` }, { line: afterLine, note: "the result" }],
    cause: "The trace does not cover the code outside Step, such as tick, Ready and the storage.",
  }];
}
