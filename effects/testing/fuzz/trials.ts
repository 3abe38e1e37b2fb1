// Short runs with few or no faults that precede the seeds of `fuzzRaft`. They measure how long an election takes, which scales
// every schedule, and find out what the implementation supports.
import { BadInput } from "../../base/input/bad_input.ts";
import type { RunSettings } from "./run_settings.ts";
import type { Coverage } from "./coverage.ts";
import { SCRIPTED_SIZE } from "./directed/scripts.ts";
import { failureOf } from "./failure.ts";
import { RECOVERY_TIMEOUTS, type Run, runIdle, runTrial, type Trial } from "./run.ts";
import { verdictOn } from "./verdict.ts";

/** In election timeouts: how long four nodes may take to start, and to replace their leader. */
const SIZE_TRIAL_TIMEOUTS = 40;
const TRIAL_SEEDS = [1, 2, 3];
/** How long a trial waits for progress, unless a stated election timeout allows more. */
const TRIAL_LIMIT_MS = 120_000;
/** A lower bound on the measured election, which keeps the recovery time generous. */
const MIN_ELECTION_MS = 50;

/** The election timeout that a trial assumes, until one has been stated or measured. */
const ASSUMED_ELECTION_MS = 4 * MIN_ELECTION_MS;

/**
 * Returns the number of nodes for the scripted runs: four if the implementation passes a trial of that size, and otherwise
 * three, in which case `coverage.refusal` gets the reason. A Raft may refuse four nodes by throwing, and an adapter may be
 * written only for three and five.
 */
export async function chooseScriptedSize(settings: RunSettings, coverage: Coverage): Promise<number> {
  const trial = { ...settings, seed: TRIAL_SEEDS[0], size: SCRIPTED_SIZE };
  try {
    const run = await runTrial(trial, SIZE_TRIAL_TIMEOUTS * settings.electionMs);
    const hasFailed = run.cluster.thrown !== null;
    if (!hasFailed && run.stall === null && addressesFormerLeader(run)) return SCRIPTED_SIZE;
    coverage.refusal = hasFailed ? "error" : "stall";
  } catch (error) {
    // A program may state its refusal in place of an answer.
    if (!(error instanceof BadInput)) throw error;
    await settings.subject.reset?.();
    coverage.refusal = "error";
  }
  return SCRIPTED_SIZE - 1;
}

/**
 * Whether the other nodes still send to the former leader in the second half of the failover, when they no longer just answer
 * its messages. That shows that they know it as a member. Three nodes that ignore the fourth could otherwise pass the trial.
 */
function addressesFormerLeader({ cluster: { clock, machines }, failoverMs, formerLeader }: Trial): boolean {
  const since = clock.now() - failoverMs / 2;
  return machines.transcript.history.some((event) =>
    event.kind === "send" && event.at >= since && event.envelope.to === formerLeader &&
    event.envelope.from !== formerLeader
  );
}

interface Measurements {
  /** The stated duration of an election, or else the measured one. */
  readonly electionMs: number;
  readonly measuredMs: number;
  /** False if the checker cannot tell a refusal from consent in some response, so that it must skip the rules that need that. */
  readonly trustsResponses: boolean;
  /** Whether the implementation has stored anything, without which it cannot be restarted. */
  readonly usesStore: boolean;
  /** The trial in which the nodes elected a leader but applied no command. Only their elections were measured. */
  readonly unapplied: Run | null;
}

/**
 * Measures the implementation's pace, and finds out which features it has. The trials have fixed seeds, so a seed runs
 * alone as it does among others.
 */
export async function measure(
  base: Omit<RunSettings, "electionMs">,
  statedMs: number | undefined,
): Promise<Measurements> {
  const limitMs = Math.max(TRIAL_LIMIT_MS, RECOVERY_TIMEOUTS * (statedMs ?? 0));
  const trials: Trial[] = [];
  for (const seed of TRIAL_SEEDS) {
    const trial = await runTrial({ ...base, seed, electionMs: statedMs ?? ASSUMED_ELECTION_MS }, limitMs);
    trials.push(trial);
    const trustsResponses = trials.every(hasReadableResponses);
    if (trials.length === 1 && appliesNothing(trial, trustsResponses)) {
      return { ...await measure({ ...base, electionsOnly: true }, statedMs), unapplied: trial };
    }
    requirePass(trial, trustsResponses, base.seed);
  }

  // The fastest trial is the one without split votes.
  const startMs = Math.min(...trials.map((trial) => trial.startMs));
  const failoverMs = Math.min(...trials.map((trial) => trial.failoverMs));
  const measuredMs = Math.max(MIN_ELECTION_MS, startMs, failoverMs);
  const electionMs = statedMs ?? measuredMs;
  const trustsResponses = trials.every(hasReadableResponses);
  requirePass(await runIdle({ ...base, seed: TRIAL_SEEDS[0], electionMs }), trustsResponses, base.seed);
  const usesStore = trials.some(({ cluster }) => cluster.usesStore);
  return { electionMs, measuredMs, trustsResponses, usesStore, unapplied: null };
}

function hasReadableResponses({ cluster: { lines, reader } }: Run): boolean {
  return !lines.some((line) => reader.hidesVerdict(line));
}

/** Throws the failure of a trial in the name of `seed`, the first seed that the user has asked for. */
function requirePass(trial: Run, trustsResponses: boolean, seed: number): void {
  const verdict = verdictOn(trial, trustsResponses);
  if (verdict.rule === null) return;
  throw failureOf(seed, trial, verdict, ["This run precedes every seed. It is a trial, which any seed repeats."]);
}

/** Whether the nodes elect a leader, but fail only because no command is applied, as in an unfinished implementation. */
function appliesNothing(trial: Run, trustsResponses: boolean): boolean {
  return onlyElects(trial) && verdictOn(trial, trustsResponses).rule === "no-progress";
}

function onlyElects({ cluster: { lines, machines, reader, settings } }: Run): boolean {
  return !settings.electionsOnly && !machines.hasAppliedCommand &&
    lines.some((line) => reader.leaderTermIn(line) !== null);
}
