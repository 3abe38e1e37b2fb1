// The results of a conformance check.
import type { RoleChanged } from "../../core/mod.ts";
import type { Difference } from "./difference.ts";
import { MAX_EXCLUDED_SHARE, type RuleName } from "./exclusions.ts";
import type { RunKind } from "./recorded.ts";

/**
 * Counts of checked lines by outcome.
 *
 * @ignore
 */
export interface Tally {
  /** All checked lines. */
  total: number;
  /** Lines on which the reducer matches the recording. */
  agree: number;
  /** Lines that an exclusion rule covers. */
  excluded: number;
  /** Lines on which the reducer and the recording differ. */
  disagree: number;
}

/**
 * A line on which the reducer and the recording differ.
 *
 * @ignore
 */
export interface Disagreement {
  /** The name of the file. */
  readonly file: string;
  /** The number of the line, from 1. */
  readonly line: number;
  /** The name of the run. */
  readonly run: string;
  /** The key of the node within the run. */
  readonly node: string;
  /** The kind of line. */
  readonly what: "transition" | "ready" | "init";
  /** The input, as recorded. */
  readonly input: unknown;
  /** The fields that differ. */
  readonly differences: readonly Difference[];
}

/**
 * Counts of the events in the recorded runs.
 *
 * @ignore
 */
export interface Summary {
  /** Recorded runs. */
  runs: number;
  /** Node starts, including restarts. */
  nodes: number;
  /** Nodes that became leader. */
  elected: number;
  /** Entries that nodes learned to be committed, counted on each node. */
  committed: number;
  /** Snapshots that were sent. */
  snapshotsSent: number;
  /** Snapshots that replaced a log. */
  snapshotsInstalled: number;
  /** Inputs that were refused, as recorded. */
  refused: number;
  /** Campaigns by reason. */
  readonly campaigns: Map<RoleChanged["reason"]["type"], number>;
  /** Step-downs and leader changes by reason. */
  readonly followings: Map<RoleChanged["reason"]["type"], number>;
}

/**
 * The results of a conformance check, updated in place for each line.
 *
 * @ignore
 */
export interface Report {
  /** The tally of transition lines. */
  readonly transitions: Tally;
  /** The tally of `Ready` lines. */
  readonly ready: Tally;
  /** The tally of load lines that start a node. */
  readonly init: Tally;
  /** The number of excluded lines, by rule. */
  readonly exclusions: Map<RuleName, number>;
  /** The counts of checked transitions, per kind of recorded run. */
  readonly byKind: Map<RunKind, Tally>;
  /** The first disagreements. */
  readonly samples: Disagreement[];
  /** Event counts. */
  readonly summary: Summary;
}

/** The maximum number of disagreements kept in detail. */
export const MAX_SAMPLES = 20;

export function emptyReport(): Report {
  return {
    transitions: emptyTally(),
    ready: emptyTally(),
    init: emptyTally(),
    exclusions: new Map(),
    byKind: new Map(),
    samples: [],
    summary: {
      runs: 0,
      nodes: 0,
      elected: 0,
      committed: 0,
      snapshotsSent: 0,
      snapshotsInstalled: 0,
      refused: 0,
      campaigns: new Map(),
      followings: new Map(),
    },
  };
}

export function emptyTally(): Tally {
  return { total: 0, agree: 0, excluded: 0, disagree: 0 };
}

export function addReport(whole: Report, part: Report): void {
  addTally(whole.transitions, part.transitions);
  addTally(whole.ready, part.ready);
  addTally(whole.init, part.init);
  for (const [rule, count] of part.exclusions) incrementCount(whole.exclusions, rule, count);
  for (const [kind, tally] of part.byKind) addTally(tallyOf(whole, kind), tally);
  whole.samples.push(...part.samples.slice(0, MAX_SAMPLES - whole.samples.length));
  const { summary } = whole;
  summary.runs += part.summary.runs;
  summary.nodes += part.summary.nodes;
  summary.elected += part.summary.elected;
  summary.committed += part.summary.committed;
  summary.snapshotsSent += part.summary.snapshotsSent;
  summary.snapshotsInstalled += part.summary.snapshotsInstalled;
  summary.refused += part.summary.refused;
  for (const [reason, count] of part.summary.campaigns) incrementCount(summary.campaigns, reason, count);
  for (const [reason, count] of part.summary.followings) incrementCount(summary.followings, reason, count);
}

/** The tally of the transitions in runs of `kind`. */
export function tallyOf({ byKind }: Report, kind: RunKind): Tally {
  let tally = byKind.get(kind);
  if (tally === undefined) byKind.set(kind, tally = emptyTally());
  return tally;
}

export function incrementCount<K>(counts: Map<K, number>, key: K, count = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}

/** One message for each kind of run that exceeds its exclusion limit. */
export function exclusionLimitErrors({ byKind }: Report): readonly string[] {
  return [...byKind].flatMap(([kind, { total, excluded }]) =>
    excluded <= MAX_EXCLUDED_SHARE[kind] * total ? [] : [
      `${excluded} of ${total} transitions of ${kind} runs are excluded; at most ${
        MAX_EXCLUDED_SHARE[kind] * 100
      } % may be.`,
    ]
  );
}

/** Whether there are no disagreements and the exclusions are within their limits. */
export function isPassing(report: Report): boolean {
  const { transitions, ready, init } = report;
  return transitions.disagree + ready.disagree + init.disagree === 0 && exclusionLimitErrors(report).length === 0;
}

function addTally(whole: Tally, part: Tally): void {
  whole.total += part.total;
  whole.agree += part.agree;
  whole.excluded += part.excluded;
  whole.disagree += part.disagree;
}
