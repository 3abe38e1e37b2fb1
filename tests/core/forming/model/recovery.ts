// What it means that a deployment has recovered, and the search for steps that go on forever without getting there.
import { BeyondLimit, type Limit, mayLoseMajority } from "./limits.ts";
import { ALL_TAKE_A_TURN } from "./moves.ts";
import { Shell } from "./shell.ts";
import { expectIn, hasQuorum, type Log, type Process, runs, type Scenario, stageOf, type World } from "./world.ts";

/** A limit excuses a state only if the faults are beyond it, and they have also really destroyed a majority. */
export type Verdict = "Recovered" | "Pending" | Limit;

export function verdictOf(scenario: Scenario, world: World): Verdict {
  const { configs } = scenario;
  if (isRecovered(scenario, world)) return "Recovered";
  const isLost = mayLoseMajority(world.faults, expectIn(configs)) && hasLostMajority(scenario, world);
  return isLost ? "lostMajority" : "Pending";
}

/** Whether the faults have ended, and every process has joined or names a remedy. */
function isRecovered({ configs }: Scenario, world: World): boolean {
  const { clusters, processes } = world;
  if (hasAbsentProcess(world)) return false;
  const held = heldClusters(world);
  if (held.length > 1) return held.slice(1).every(({ isChanged }) => isChanged) && keepAlarms(configs, world);
  const shell = new Shell(configs, world);
  const leaders = processes.filter(({ leader }, i) => leader === i);
  const isSettled = (one: Process, i: number): unknown =>
    one.end || (one.leader !== undefined && stageOf(one) === "Member") ||
    // It was about to join a cluster of which nothing is left. Its outage report names the remedy.
    (runs(one) && !one.disk.log && clusters.some(({ members }) => members.length === 0) &&
      one.disk.place!.id > one.disk.place!.founders.size) ||
    // The start fails at its deadline, and says that the members must accept it.
    (one.round && !leaders[0].state!.config.acceptsJoins) ||
    // A plain node that its peers refuse keeps running, and its status names the remedy.
    (!configs[i].isProgram && (shell.isRefused(i) || one.knowsRemoval));
  if (leaders.length !== 1 || !processes.every(isSettled)) return false;
  const { members } = leaders[0].disk.log!;
  return members.every(({ ephemeralExpect, incarnation, isVoter }) => {
    const owner = processes.find(({ disk }) => disk.incarnation === incarnation);
    if (owner?.leader !== undefined) return isVoter;
    return ephemeralExpect === 0 || (isVoter && members.length <= ephemeralExpect);
  });
}

function hasLostMajority({ configs }: Scenario, world: World): boolean {
  const { clusters, processes } = world;
  const keepsMajority = (log: Log): boolean =>
    hasQuorum(
      log,
      ({ incarnation }) => processes.some(({ disk, end }) => disk.incarnation === incarnation && !disk.copy && !end),
    );
  // A commit that no survivor knows of leaves them with the former voters.
  const canElect = ({ cluster }: Log): boolean =>
    keepsMajority(clusters[cluster - 1]) &&
    processes.some(({ disk: { log } }) => log?.cluster === cluster && keepsMajority(log));
  if (clusters.length > 0 && !clusters.some(canElect)) return true;
  if (hasAbsentProcess(world)) return false;
  const [oldest, ...others] = heldClusters(world);
  if (others.length > 0) {
    // Without a leader, the survivors of the oldest cluster can claim only the changes that they hold themselves.
    const hasClaim = canElect(oldest) ||
      processes.some(({ disk: { log } }) => log?.cluster === oldest.cluster && log.isChanged);
    return others.every((log) => log.isChanged || !canElect(log) || !hasClaim) && keepAlarms(configs, world);
  }
  if (clusters.length > 0) return oldest === undefined || !canElect(oldest);
  // Founders have lost their places before the first election, and the others remember them.
  const isGone = (incarnation: string): boolean => !processes.some(({ disk }) => disk.incarnation === incarnation);
  if (processes.some(({ disk: { met } }) => 2 * [...met?.values() ?? []].filter(isGone).length >= processes.length)) {
    return true;
  }
  const waiting = processes.filter(({ disk }) => !disk.place && disk.stored.sawCluster).length;
  return 2 * waiting >= processes.length || (waiting > 0 && !processes.some(({ disk }) => disk.place));
}

function hasAbsentProcess({ processes }: World): boolean {
  return processes.some(({ end, isIsolated, state }) => !end && (isIsolated || !state));
}

function heldClusters({ clusters, processes }: World): readonly Log[] {
  return clusters.filter(({ cluster }) => processes.some((one) => runs(one) && one.disk.log?.cluster === cluster));
}

/** The model lets an alarm expire while no other process takes a turn, so the next turns may raise it again. */
function keepAlarms(configs: Scenario["configs"], world: World): boolean {
  const shell = new Shell(configs, world);
  try {
    for (let turn = 0; turn < 2 && !allRaiseAlarms(shell.world); turn++) ALL_TAKE_A_TURN.run(shell, 0);
  } catch (error) {
    if (!(error instanceof BeyondLimit)) throw error;
  }
  return allRaiseAlarms(shell.world);
}

function allRaiseAlarms(world: World): boolean {
  return heldClusters(world).every(({ cluster }) =>
    world.processes.some(({ disk, state }) =>
      disk.log?.cluster === cluster && state?.phase === "Running" && state.rivals.size > 0
    )
  );
}

/** A state in the graph of the moves that need no fault. */
export interface Vertex {
  verdict: Verdict;
  /** Whether only the processes' turns may follow, as under the schedule `prompt`. */
  isTransient: boolean;
  /** The state that each possible step leads to, by the number of that step. */
  readonly steps: Map<number, this>;
}

/**
 * Returns an unrecovered state to which the steps can return forever, although every step that stays possible is taken
 * again and again. That is a deadlock or a livelock, even if it passes through recovered states or has an exit.
 */
export function findEndless<V extends Vertex>(vertices: readonly V[]): V | undefined {
  for (const component of components(vertices)) {
    const pending = component.find(({ verdict }) => verdict === "Pending");
    if (pending !== undefined && isFair(component)) return pending;
  }
  return undefined;
}

function isFair(component: readonly Vertex[]): boolean {
  const inside = new Set<Vertex | undefined>(component);
  const resting = component.filter(({ isTransient }) => !isTransient);
  const choosing = resting.length > 0 ? resting : component;
  return [...choosing[0].steps.keys()].every((step) =>
    choosing.some(({ steps }) => !steps.has(step) || inside.has(steps.get(step)))
  );
}

/** The strongly connected components among `vertices` (Tarjan). Paths without faults are short enough for recursion. */
function components<V extends Vertex>(vertices: readonly V[]): readonly (readonly V[])[] {
  const unvisited = new Set(vertices);
  const stack: V[] = [];
  const positions = new Map<V, number>();
  const found: V[][] = [];
  const visit = (vertex: V): number => {
    if (!unvisited.delete(vertex)) return positions.get(vertex) ?? Infinity;
    const position = stack.push(vertex) - 1;
    positions.set(vertex, position);
    const lowest = Math.min(position, ...[...vertex.steps.values()].map(visit));
    if (lowest < position) return lowest;
    const component = stack.splice(position);
    for (const member of component) positions.delete(member);
    found.push(component);
    return Infinity;
  };
  vertices.forEach(visit);
  return found;
}
