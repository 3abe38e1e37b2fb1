// Visits every state of a scenario, in the order of the faults that lead to it, and then checks that each can recover.
import { Shell } from "./shell.ts";
import {
  BeyondLimits,
  type Disk,
  INVARIANTS,
  type Log,
  type Process,
  runs,
  type Scenario,
  type Schedule,
  Violation,
  type World,
} from "./world.ts";

/** Longer than every timer of a running node. */
const LONG_MS = 100_000;

interface Move {
  readonly name: string;
  /** Recovery may use only steps. A program's request is no fault, but recovery must not depend on one. */
  readonly kind: "step" | "request" | "fault";
  readonly isEnabled: (process: Process, i: number) => unknown;
  readonly run: (shell: Shell, i: number) => unknown;
}

function stageOf({ state }: Process): string | undefined {
  return state?.phase === "Running" ? state.stage.type : undefined;
}

function takeTurn(shell: Shell, i: number): void {
  const process = shell.world.processes[i];
  if (process.round) shell.round(i);
  else if (stageOf(process) === "Listening") shell.observe(i, { type: "Listened" });
  else shell.tick(i, 0);
}

const ALL_TAKE_A_TURN: Move = {
  kind: "step",
  name: "and the others take a turn",
  isEnabled: () => true,
  run: (shell) => shell.configs.forEach((_, i) => (takeTurn(shell, i), shell.settle())),
};

function movesOf({ configs }: Scenario, schedule: Schedule, copy: Disk | undefined): readonly Move[] {
  const move = (kind: Move["kind"], name: string, isEnabled: Move["isEnabled"], run: Move["run"]): Move => ({
    kind,
    name,
    isEnabled,
    run,
  });
  // The first cluster stays unchanged, so that nothing but its age protects it.
  const mayWrite = ({ disk: { log }, leader }: Process, i: number): boolean =>
    leader === i && log!.cluster > 1 && !log!.isChanged;
  return [
    move("step", "starts", ({ end, state }) => !state && !end, (shell, i) => shell.start(i)),
    move("step", "probes, surveys or has listened", ({ state }) => state && schedule === "any", takeTurn),
    move("step", "waits long", runs, (shell, i) => shell.tick(i, LONG_MS)),
    move(
      "step",
      "is reconnected",
      ({ isIsolated }) => isIsolated,
      (shell, i) => shell.update(i, { isIsolated: undefined }),
    ),
    move("step", "is restarted as it asks", ({ round }) => round?.asksForRestart, (shell, i) => shell.kill(i)),
    move("request", "commits a change", mayWrite, (shell, i) => shell.commit(i, { isChanged: true })),
    move("fault", "is killed", ({ state }) => state, (shell, i) => shell.kill(i)),
    move(
      "fault",
      "is isolated",
      ({ end, isIsolated }) => !isIsolated && !end,
      (shell, i) => shell.update(i, { isIsolated: true }),
    ),
    move(
      "fault",
      "loses its disk",
      ({ disk, state }) => state || disk.place || disk.stored.sawCluster,
      (shell, i) => shell.wipe(i),
    ),
    move(
      "fault",
      "gets an old copy",
      ({ disk }, i) => copy && i === 0 && disk.log?.cluster === 1 && (disk.log?.index ?? 0) > copy.log!.index,
      (shell, i) => shell.kill(i, { disk: copy }),
    ),
    move(
      "fault",
      "closes",
      (one, i) => configs[i].isEphemeral && runs(one),
      (shell, i) => shell.observe(i, { type: "Closing" }),
    ),
    move(
      "fault",
      "is discarded",
      ({ disk }, i) => configs[i].isEphemeral && disk.log,
      (shell, i) => shell.kill(i, { end: "discarded", disk: { incarnation: "", stored: {} }, isIsolated: undefined }),
    ),
  ];
}

/** Runs the first `count` processes without faults until they have formed a cluster. */
function form(shell: Shell, count: number): World {
  const { processes } = shell.world;
  for (let round = 0; round < 12; round++) {
    for (let i = 0; i < count; i++) {
      if (!processes[i].state) shell.start(i);
      else takeTurn(shell, i);
      shell.settle();
    }
  }
  if (processes.slice(0, count).some(({ leader }) => leader === undefined)) {
    throw new Violation("recovery", "no cluster forms");
  }
  return shell.settle();
}

function setUp({ alone, configs, formed }: Scenario): { readonly world: World; readonly copy?: Disk } {
  const processes = configs.map((_, i) => ({ disk: { incarnation: `${i}.0`, stored: {} } }));
  const empty = { processes, clusters: [] };
  if (alone === undefined) return { world: form(new Shell(configs, empty), formed) };
  const first = new Shell(configs.with(0, alone), empty);
  const copy: Disk = { ...form(first, 1).processes[0].disk, copy: "unnoticed" };
  first.kill(0);
  return { world: form(new Shell(configs, first.settle()), formed), copy };
}

/** Whether the faults have ended, and every process has joined or has stopped, as far as the remaining data allows. */
function isRecovered({ configs }: Scenario, world: World): boolean {
  const { clusters, processes } = world;
  const keepsMajority = ({ members }: Log): boolean => {
    const voters = members.filter(({ isVoter }) => isVoter);
    const kept = voters.filter(({ incarnation }) =>
      processes.some(({ disk, end }) => disk.incarnation === incarnation && !disk.copy && !end)
    );
    return 2 * kept.length > voters.length;
  };
  if (clusters.length > 0 && !clusters.some(keepsMajority)) return true;
  if (processes.some(({ end, isIsolated, state }) => !end && (isIsolated || !state))) return false;
  const held = clusters.filter(({ cluster }) =>
    processes.some((one) => runs(one) && one.disk.log?.cluster === cluster)
  );
  if (held.length > 1) {
    const raisesAlarm = ({ cluster }: Log): boolean =>
      processes.some(({ disk, state }) =>
        disk.log?.cluster === cluster && state?.phase === "Running" && state.rivals.size > 0
      );
    // Without a leader, the survivors of the oldest cluster can claim only the changes that they hold themselves.
    const hasClaim = keepsMajority(held[0]) ||
      processes.some(({ disk: { log } }) => log?.cluster === held[0].cluster && log.isChanged);
    return held.slice(1).every((log) => log.isChanged || !keepsMajority(log) || !hasClaim) && held.every(raisesAlarm);
  }
  const lostCount = processes.filter(({ disk }) => !disk.place && disk.stored.sawCluster).length;
  // One founder has lost the only place that was assigned, and another, which had met it, had lost its disk before.
  if (clusters.length === 0 && lostCount > 0 && !processes.some(({ disk }) => disk.place)) return true;
  if (clusters.length > 0 ? !held.some(keepsMajority) : 2 * lostCount >= processes.length) return true;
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
  return members.every(({ ephemeralExpect, incarnation, isVoter }) =>
    ephemeralExpect === 0 || (isVoter && members.length <= ephemeralExpect) ||
    processes.some(({ disk }) => disk.incarnation === incarnation)
  );
}

/** Numbers equal values alike. It remembers objects, most of which a move leaves as they are. */
class Interner {
  readonly #byText = new Map<string, number>();
  readonly #byObject = new Map<object, number>();
  readonly #first: object[] = [];

  /** The first object that was equal to `value`. */
  canonical<A extends object>(value: A): A {
    return this.#first[this.numberOf(value)] as A;
  }

  numberOf(value: object): number {
    const known = this.#byObject.get(value);
    if (known !== undefined) return known;
    const text = this.#textOf(value);
    let number = this.#byText.get(text);
    if (number === undefined) {
      number = this.#first.push(value) - 1;
      this.#byText.set(text, number);
      this.#byObject.set(value, number);
      // The parts of a remembered object are remembered too, even if they are not the first of their kind.
      for (const part of Object.values(value)) {
        if (part instanceof Object) this.#byObject.set(part, this.numberOf(part));
      }
    }
    return number;
  }

  #textOf(value: object): string {
    if (Array.isArray(value)) return `[${value.map((item) => this.#part(item))}`;
    if (value instanceof Map) {
      return value.size === 0 ? "(" : `(${[...value].map(([key, item]) => `${key}=${this.#part(item)}`).sort()}`;
    }
    // States have a fixed order of fields.
    const keys = "phase" in value ? Object.keys(value) : Object.keys(value).sort();
    let text = "";
    for (const key of keys) {
      const item = Reflect.get(value, key);
      if (item !== undefined) text += `${key}=${this.#part(item)},`;
    }
    return text;
  }

  #part(value: unknown): unknown {
    return value instanceof Object ? `#${this.numberOf(value)}` : value;
  }
}

export interface Result {
  readonly states: number;
  /** How many moves were not followed, because they lead beyond the documented limits. */
  readonly beyondLimits: number;
  readonly violation?: { readonly invariant: string; readonly story: string };
}

interface Visited {
  readonly world: World;
  readonly parent?: Visited;
  readonly how: string;
  /** The states that reach this one in one step. */
  readonly sources: Visited[];
}

/** `progress` is called whenever all states with a number of faults have been checked. */
export function explore(
  scenario: Scenario,
  schedule: Schedule,
  maxFaults: number,
  progress?: (faults: number, states: number) => void,
): Result {
  const [interner, visited] = [new Interner(), new Map<string, Visited>()];
  let beyondLimits = 0;
  let current: Pick<Visited, "parent" | "how"> = { how: "the scenario is set up" };
  const visit = ({ clusters, processes }: World, layer: Visited[]): Visited => {
    const world = {
      clusters: interner.canonical(clusters),
      processes: processes.map((one) => interner.canonical(one)),
    };
    const key = `${world.processes.map((one) => interner.numberOf(one))} ${interner.numberOf(world.clusters)}`;
    if (!visited.has(key)) visited.set(key, layer[layer.push({ world, ...current, sources: [] }) - 1]);
    return visited.get(key)!;
  };
  const attempt = (parent: Visited, move: Move, i: number, killAfter = 0): Shell | undefined => {
    const kill = killAfter > 0 ? `, with a kill after durable action ${killAfter}` : "";
    current = { parent, how: `process ${i + 1} ${move.name}${kill}` };
    const shell = new Shell(scenario.configs, parent.world, killAfter);
    try {
      move.run(shell, i);
      shell.settle();
      return shell;
    } catch (error) {
      if (!(error instanceof BeyondLimits)) throw error;
      return void beyondLimits++;
    }
  };
  try {
    const { copy, world } = setUp(scenario);
    const moves = movesOf(scenario, schedule, copy);
    const recovering = new Set<Visited>();
    let layer: Visited[] = [];
    visit(world, layer);
    for (let faults = 0; faults <= maxFaults; faults++) {
      const pending: Parameters<typeof attempt>[] = [];
      const postpone = (...fault: Parameters<typeof attempt>) => faults < maxFaults && pending.push(fault);
      /** Returns the state that the move leads to, if it needs no fault. */
      const follow = (from: Visited, move: Move, i: number): Visited | undefined => {
        const shell = move.kind === "fault" ? undefined : attempt(from, move, i);
        if (move.kind === "fault" || shell?.wasSlow) postpone(from, move, i);
        if (shell === undefined || shell.wasSlow) return undefined;
        const to = visit(shell.world, layer);
        if (move.kind === "step" && to !== from) to.sources.push(from);
        for (let count = 1; count <= shell.durableCount; count++) postpone(from, move, i, count);
        return to;
      };
      for (const from of layer) {
        if (schedule === "prompt" && (follow(from, ALL_TAKE_A_TURN, 0) ?? from) !== from) continue;
        for (const [i, process] of from.world.processes.entries()) {
          for (const move of moves) if (move.isEnabled(process, i)) follow(from, move, i);
        }
        if (isRecovered(scenario, from.world)) recovering.add(from);
      }
      for (const { sources } of recovering) for (const source of sources.splice(0)) recovering.add(source);
      const stuck = layer.find((one) => !recovering.has(one));
      if (stuck !== undefined) {
        current = stuck;
        throw new Violation("recovery", "no steps lead from here to a recovered state");
      }
      progress?.(faults, visited.size);
      layer = [];
      for (const fault of pending) {
        const shell = attempt(...fault);
        if (shell !== undefined) visit(shell.world, layer);
      }
    }
    return { states: visited.size, beyondLimits };
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    const story = [error.message];
    for (let at: typeof current | undefined = current; at; at = at.parent) story.unshift(at.how);
    return {
      states: visited.size,
      beyondLimits,
      violation: { invariant: INVARIANTS[error.invariant], story: story.join("; ") },
    };
  }
}
