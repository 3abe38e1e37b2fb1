// Drives one cluster: through a schedule and the recovery after it, or through a trial that measures its pace.
import { Cluster } from "./cluster.ts";
import type { RunSettings } from "./run_settings.ts";
import { Director, type Situation } from "./directed/director.ts";
import { isDirected, type Move } from "./directed/moves.ts";
import { checkOf } from "./directed/scripts.ts";
import { findFollowerBehind, findWrongRefusal } from "./directed/warnings.ts";
import { checkObservation } from "./directed/role_warnings.ts";
import type { Warning } from "./directed/warning.ts";
import { inject, MAX_WAIT } from "./inject.ts";
import type { ScheduledEvent } from "./scheduled_event.ts";

/** The election timeouts and the messages within which a healthy cluster must apply a new command. */
export const RECOVERY_TIMEOUTS = 200;
const MAX_RECOVERY_MESSAGES = 50_000;
/** A violation often causes an endless exchange, so a recovery with this many messages is checked for one. */
const SUSPECT_RECOVERY_MESSAGES = 1_000;
/** The faults end early after this many messages, which bounds the cost of a talkative implementation. */
const MAX_FAULTY_MESSAGES = 5_000;
/** A directed schedule ends after this many election timeouts, even if its moves keep waiting for the nodes. */
const MAX_DIRECTED_TIMEOUTS = 24;
/** An idle cluster fails if it has this many leaders within this many election timeouts. Its start may take two. */
const UNSTABLE_LEADERS = 5;
const IDLE_TIMEOUTS = 20;

/** A random schedule has only events, and a directed one only moves. */
export type Schedule = readonly (ScheduledEvent | Move)[];

/** A wait for progress that has ended without it. */
export interface Stall {
  /** The nodes that were up and connected, and those of them that made no progress. */
  readonly nodes: readonly number[];
  readonly behind: readonly number[];
  /** The line and the time at which the wait began. */
  readonly since: number;
  readonly startMs: number;
  readonly elapsedMs: number;
  /** The number of messages during the wait. */
  readonly messages: number;
}

/** The elections of a run without faults. */
export interface Churn {
  readonly leaders: number;
  readonly elapsedMs: number;
}

export interface Run {
  readonly cluster: Cluster;
  readonly stall: Stall | null;
  /** What a program printed during the run. */
  readonly output?: string | undefined;
  readonly churn?: Churn;
  /** Whether the trials have shown that these nodes commit without faults. */
  readonly followsTrials?: boolean;
  /** For each part of the schedule that has begun, the length of the log at that time. */
  readonly starts?: readonly number[];
  /** The types of event that the schedule has used. */
  readonly used?: ReadonlySet<string>;
  readonly reached?: ReadonlySet<Situation>;
  /** The bugs that have delayed progress. They fail no run. */
  readonly warnings?: readonly Warning[];
}

async function withOutput(run: Run): Promise<Run> {
  return { ...run, output: await run.cluster.settings.subject.takeOutput?.() };
}

function describeWait({ electionsOnly }: RunSettings): string {
  return electionsOnly
    ? "the nodes run until they have a leader"
    : "commands are proposed until every node applies one";
}

export async function runSchedule(
  settings: RunSettings,
  schedule: Schedule,
  hasViolation: (cluster: Cluster) => boolean,
  recoveryTimeouts: number = RECOVERY_TIMEOUTS,
): Promise<Run> {
  const { electionMs } = settings;
  const cluster = new Cluster(settings);
  const faults = isDirected(settings.seed)
    ? await runMoves(cluster, schedule, recoveryTimeouts)
    : await runEvents(cluster, schedule);
  if (cluster.thrown !== null) return await withOutput({ ...faults, cluster, stall: null });
  cluster.note(`all faults end, and ${describeWait(settings)}`);
  const checkAt = cluster.network.sent + SUSPECT_RECOVERY_MESSAGES;
  let isViolated: boolean | undefined;
  const hasFailed = (): boolean => cluster.network.sent >= checkAt && (isViolated ??= hasViolation(cluster));
  const stall = await awaitProgress(cluster, cluster.ids, electionMs / 2, recoveryTimeouts * electionMs, hasFailed);
  return await withOutput({ ...faults, cluster, stall, followsTrials: true });
}

async function runEvents(cluster: Cluster, schedule: Schedule): Promise<Pick<Run, "starts" | "used">> {
  const events = schedule.filter((part) => "at" in part);
  const starts: number[] = [];
  const stopFaults = inject(cluster, events, () => starts.push(cluster.lines.length));
  const end = Math.max(0, ...events.map(({ at }) => at + MAX_WAIT));
  await cluster.runUntil(
    () => cluster.network.sent > MAX_FAULTY_MESSAGES,
    Math.round(end * cluster.settings.electionMs),
  );
  if (cluster.thrown === null) stopFaults();
  return { starts, used: new Set(events.map(({ type }) => type)) };
}

async function runMoves(
  cluster: Cluster,
  schedule: Schedule,
  recoveryTimeouts: number,
): Promise<Pick<Run, "reached" | "starts" | "used" | "warnings">> {
  const { electionMs, electionsOnly, seed } = cluster.settings;
  const director = new Director(cluster, schedule.filter((part): part is Move => !("at" in part)));
  await cluster.runUntil(
    () => director.isDone || cluster.network.sent > MAX_FAULTY_MESSAGES,
    MAX_DIRECTED_TIMEOUTS * electionMs,
  );
  const isQuiet = checkOf(seed) === "replication" && !electionsOnly && cluster.thrown === null;
  const behind = isQuiet ? await awaitReplication(cluster, director, recoveryTimeouts * electionMs) : null;
  director.stop();
  const { observations, reached, starts, traffic, used } = director;
  const found = [
    ...observations.map((item) => checkObservation(traffic, item, cluster.settings)),
    behind,
    checkOf(seed) === "refusals" ? findWrongRefusal(traffic) : null,
  ];
  // A host of the reducer has none of the handlers that a warning would point at.
  const warnings = cluster.machines.transcript.isOwn ? [] : found.filter((item) => item !== null);
  return { reached, starts, used, warnings };
}

/** Ends the faults, and waits without new commands until every follower has been sent the leader's entries. */
async function awaitReplication(cluster: Cluster, director: Director, limitMs: number): Promise<Warning | null> {
  const { clock, ids, network, settings: { electionMs } } = cluster;
  const start = { ms: clock.now(), sent: network.sent };
  director.heal();
  cluster.note("all nodes are connected, and no command is proposed");
  // The check reads all messages, so it runs at growing intervals.
  for (let elapsed = 0; cluster.thrown === null; elapsed = clock.now() - start.ms) {
    const warning = findFollowerBehind(director.traffic, ids, elapsed);
    if (warning === null || elapsed >= limitMs) return warning;
    // A talkative leader may not have had the time to retry.
    const isCostly = (): boolean => network.sent - start.sent >= MAX_RECOVERY_MESSAGES;
    if (isCostly()) break;
    await cluster.runUntil(isCostly, Math.ceil(Math.min(Math.max(electionMs / 2, elapsed / 2), limitMs - elapsed)));
  }
  return null;
}

export interface Trial extends Run {
  readonly startMs: number;
  readonly failoverMs: number;
  /** The leader that was cut off, if the cluster got that far. */
  readonly formerLeader?: number;
}

/** Measures how long a healthy cluster takes to make progress after its start, and after it loses its leader. */
export async function runTrial(
  settings: RunSettings,
  limitMs: number,
): Promise<Trial> {
  const cluster = new Cluster(settings, `trial ${settings.seed}`);
  const leaders: { readonly node: number; readonly at: number }[] = [];
  const addLeader = (node: number): unknown => leaders.push({ node, at: cluster.clock.now() });
  if (!settings.electionsOnly) cluster.machines.onCommit = addLeader;
  else cluster.onDelivery = (line, from) => cluster.reader.leaderTermIn(line) !== null && addLeader(from);
  cluster.note(describeWait(settings));
  const startStall = await awaitProgress(cluster, cluster.ids, settings.tickMs, limitMs);
  if (startStall !== null || cluster.thrown !== null) {
    return { ...await withOutput({ cluster, stall: startStall }), startMs: 0, failoverMs: 0 };
  }
  const leader = leaders[leaders.length - 1].node;
  const cutAt = cluster.clock.now();
  cluster.note(`lasting partition of node ${leader} from the others`);
  cluster.network.partition({
    type: "partitions",
    at: 0,
    duration: Infinity,
    nodes: [leader],
    after: null,
    effect: "drop",
  });
  const stall = await awaitProgress(cluster, cluster.ids.filter((id) => id !== leader), settings.tickMs, limitMs);
  const failoverMs = cluster.clock.now() - cutAt;
  return { ...await withOutput({ cluster, stall }), startMs: leaders[0].at, failoverMs, formerLeader: leader };
}

/** A cluster that keeps replacing its leader still commits between elections, so only a run without faults shows it. */
export async function runIdle(settings: RunSettings): Promise<Run> {
  const cluster = new Cluster(settings, "idle trial");
  const terms = new Set<number>();
  cluster.onDelivery = (line) => {
    const term = cluster.reader.leaderTermIn(line);
    if (term !== null) terms.add(term);
  };
  cluster.note("the nodes run without faults or commands");
  await cluster.runUntil(() => cluster.network.sent > MAX_FAULTY_MESSAGES, IDLE_TIMEOUTS * settings.electionMs);
  if (terms.size < UNSTABLE_LEADERS) return await withOutput({ cluster, stall: null });
  const churn = { leaders: terms.size, elapsedMs: cluster.clock.now() };
  return await withOutput({ cluster, stall: null, churn });
}

/** Returns a test of whether a node still has to make progress, counted from now. */
function watchProgress(cluster: Cluster): (id: number) => boolean {
  const { machines, onDelivery, proposed, reader, settings } = cluster;
  if (!settings.electionsOnly) return (id) => (machines.applied.get(id) ?? 0) <= proposed;
  const terms = new Map<number, number>();
  cluster.onDelivery = (line, from, to, repeat) => {
    onDelivery(line, from, to, repeat);
    const term = reader.leaderTermIn(line);
    if (term !== null) terms.set(from, term).set(to, term);
  };
  return (id) => terms.get(id) !== Math.max(...terms.values());
}

/** Returns null once all `nodes` have made progress. Proposals slow down, so a slow follower can catch up. */
async function awaitProgress(
  cluster: Cluster,
  nodes: readonly number[],
  pauseMs: number,
  limitMs: number,
  hasFailed: () => boolean = () => false,
): Promise<Stall | null> {
  const { clock, lines, network, settings: { electionsOnly } } = cluster;
  const start = { ms: clock.now(), sent: network.sent, line: lines.length };
  const isBehind = watchProgress(cluster);
  const isOver = (): boolean =>
    !nodes.some(isBehind) || network.sent - start.sent >= MAX_RECOVERY_MESSAGES || hasFailed();
  let elapsed = 0;
  while (elapsed < limitMs && !isOver() && cluster.thrown === null) {
    if (!electionsOnly) cluster.propose();
    await cluster.runUntil(isOver, Math.ceil(Math.min(Math.max(pauseMs, elapsed / 8), limitMs - elapsed)));
    elapsed = clock.now() - start.ms;
  }
  if (!nodes.some(isBehind)) return null;
  const messages = network.sent - start.sent;
  return { nodes, behind: nodes.filter(isBehind), since: start.line, startMs: start.ms, elapsedMs: elapsed, messages };
}
