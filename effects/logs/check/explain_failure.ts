// Lists the hints that may explain why one test failed, most likely first. `rank_hints.ts` shows the first few.
//
// Most hints come from deviations: steps in which the tested Raft did not do what raftfold's reducer would have done.
// Many deviations are harmless design choices, so one ranks higher if no passing test has it, and if it occurs just
// before the failed assertion. A table-driven test has one group of events for each of its rows.
import * as O from "fp-ts/lib/Option.js";
import type { Deviation, DeviationKind } from "../../checks/mod.ts";
import { type Hint, peerMessageOf } from "../events/log_event.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
import type { CheckedGroup } from "./checked_log.ts";
import { findHints } from "./hints/find_hints.ts";

/** The number of groups of a failed test that are searched for hints, starting with the latest. */
const MAX_SEARCHED_GROUPS = 10;

/** No working solution has these deviations by design, so they count even if tests pass with them. */
const NEVER_BY_DESIGN: readonly DeviationKind[] = [
  "majority-ignored",
  "no-entry-of-term",
  "vote-refused",
  "match-rejected",
  "leader-not-accepted",
  "wrong-append",
];

/** A test that checks one step reports it within the lines of that step's messages. */
const ADJACENT_LINES = 8;

/** The first deviation of each kind in the tests that pass. */
export type ToleratedDeviations = ReadonlyMap<string, Deviation>;

/** The hints for the groups of one test, most likely first. A hint may occur several times. */
export function explainFailure(groups: readonly CheckedGroup[], tolerated: ToleratedDeviations): readonly Hint[] {
  const failureLine = failureLineOf(groups[0].test);
  // In a table-driven test, the row that failed ends just before the first assertion.
  const latestFirst = groups.filter(({ events }) => events.get(0).line < failureLine).reverse();
  const deviations = latestFirst.flatMap(({ result }) => result.deviations).filter(({ line }) => line < failureLine);
  const searched = latestFirst.filter(isCluster).slice(0, MAX_SEARCHED_GROUPS);
  const fromMessages = searched.filter(({ result }) => !result.hasLostSteps).flatMap(findHints);
  const toHint = (deviation: Deviation): Hint =>
    hintOf(deviation, tolerated.has(deviation.kind) ? " Tests that pass show this too." : "");

  // Nothing says that this run went wrong, and healthy runs have most of the deviations.
  if (failureLine === Infinity) {
    return [...deviations.filter(({ kind }) => NEVER_BY_DESIGN.includes(kind)).map(toHint), ...fromMessages];
  }

  const isAdjacent = ({ line }: Deviation): boolean => failureLine - line <= ADJACENT_LINES;
  const suspicious = deviations.filter(({ kind }) =>
    NEVER_BY_DESIGN.includes(kind) || (!tolerated.has(kind) && kind !== "vote-cleared")
  );
  return [
    ...applyErrorHint(latestFirst.at(0)),
    ...suspicious.filter(isAdjacent).map(toHint),
    ...suspicious.map(toHint),
    ...deviations.filter(isAdjacent).map(toHint),
    ...fromMessages,
    ...deviations.filter(({ kind }) => kind !== "vote-cleared").map(toHint),
    ...hintsFromPassingTests(tolerated),
    ...lastStepHint(latestFirst.at(0), failureLine),
  ];
}

/** The line of the first failed assertion. After all lines if the test failed without one, and otherwise `Infinity`. */
function failureLineOf(test: LoggedTest | null): number {
  return test?.assertions.at(0)?.line ?? (test?.outcome === "failed" ? Number.MAX_SAFE_INTEGER : Infinity);
}

/** False for a unit test of one node. The test plays that node's peers, which answer only when it suits the test. */
function isCluster({ events, isUnit }: CheckedGroup): boolean {
  if (!isUnit) return true;
  const receivers = events.map(peerMessageOf).filter((message) => message !== null).map(({ to }) => to);
  return new Set(receivers).size > 1;
}

/** The deviations of passing tests that are bugs all the same, and so may explain another test's failure. */
export function hintsFromPassingTests(tolerated: ToleratedDeviations): readonly Hint[] {
  const deviations = NEVER_BY_DESIGN.flatMap((kind) => tolerated.get(kind) ?? []);
  return deviations.map((deviation) => hintOf(deviation, " This step is from another test, which passes."));
}

/** Presents a deviation as a hint. `caveat` is appended to its cause. */
export function hintOf({ cause, input, kind, line, message, reducer }: Deviation, caveat = ""): Hint {
  const note = reducer === undefined ? "the result" : `the reply. With the reducer: ${reducer}`;
  return { kind, message, evidence: [input, { line, note }], cause: cause + caveat };
}

/**
 * The tester of MIT's course 6.5840 names the server that applied the wrong entry. That server's last request usually
 * caused the error.
 */
function applyErrorHint(group: CheckedGroup | undefined): readonly Hint[] {
  const assertion = group?.test?.assertions.at(0);
  if (group === undefined || assertion === undefined) return [];
  const server = /apply error: .{0,99}?server[= ](\d+)/.exec(assertion.text)?.[1];
  const events = group.events.filter(({ line }) => line < assertion.line);
  const at = events.findLastIndex((event) => group.nameOf(event.node) === server && peerMessageOf(event) !== null);
  if (at < 0) return [];

  const messages = events.map(peerMessageOf);
  const request = messages.at(at);
  if (request?.type !== "Append" && request?.type !== "InstallSnapshot") return [];
  const reply = messages.at(at + 1);
  const verb = reply?.type === "AppendResponse" && O.isSome(reply.hint) ? "rejects" : "gets";
  const described = request.type === "Append"
    ? `an append that carries commit index ${request.commit}`
    : `a snapshot at index ${request.snapshot.index}`;
  return [{
    kind: "apply-error",
    message: `just before the apply error, node ${request.to} ${verb} ${described}`,
    evidence: [{ line: events.get(at).line, note: "its last request" }],
    cause: request.type === "Append"
      ? "A follower may raise its commit index only after it accepts an append, and only up to that append's last entry. Entries must be applied in order, by one goroutine."
      : "A snapshot must be applied in order with the entries, and must raise lastApplied and the commit index.",
  }];
}

/** Where the steps show nothing wrong, the last one at least says where to look. */
function lastStepHint(group: CheckedGroup | undefined, failureLine: number): readonly Hint[] {
  const last = group?.events.findLast(({ happened, line }) => happened.kind === "step" && line < failureLine)?.happened;
  if (last?.kind !== "step") return [];
  const { afterLine, line, message, node } = last.step;
  return [{
    kind: "last-step",
    message: `the last step before the failure is node ${node}'s ${message.type}`,
    evidence: [{ line, note: `the state of node ${node}, and its input` }, { line: afterLine, note: "the result" }],
    cause: "The trace does not cover the code outside Step, such as tick, Ready and the storage.",
  }];
}
