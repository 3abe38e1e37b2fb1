// Visits every state of a scenario, in the order of the faults that lead to it, and then checks that each recovers.
import { BeyondLimit, type Limit, NO_FAULTS } from "./limits.ts";
import { ALL_TAKE_A_TURN, type Move, movesOf, TAKES_A_TURN, takeTurn, waitLong, WAITS_LONG } from "./moves.ts";
import { findEndless, verdictOf, type Vertex } from "./recovery.ts";
import { type Interruption, Shell } from "./shell.ts";
import { type Disk, INVARIANTS, type Scenario, type Schedule, Violation, type World } from "./world.ts";

/** Runs the first `count` processes without faults until they have formed a cluster and are established. */
function form(shell: Shell, count: number): World {
  const { processes } = shell.world;
  for (let round = 0; round < 12; round++) {
    for (let i = 0; i < count; i++) {
      if (!processes[i].state) shell.start(i);
      else if (round === 10) waitLong(shell, i);
      else takeTurn(shell, i);
      shell.settle();
    }
  }
  if (processes.slice(0, count).some(({ leader }) => leader === undefined)) {
    throw new Violation("recovery", "no cluster forms");
  }
  return shell.settle();
}

function setUp(
  { alone, configs, formed, hasPrematureCluster }: Scenario,
): { readonly world: World; readonly copy?: Disk } {
  const processes = configs.map((_, i) => ({ disk: { incarnation: `${i}.0`, stored: {} } }));
  const size = alone ? 1 : formed || configs.length;
  const empty: World = { processes, clusters: [], faults: { ...NO_FAULTS, size } };
  if (alone === undefined) return { world: form(new Shell(configs, empty), formed) };
  const first = new Shell(configs.with(0, alone), empty);
  const copy: Disk = { ...form(first, 1).processes[0].disk, copy: "unnoticed" };
  first.kill(0);
  const stopped = hasPrematureCluster ? foundPrematureCluster(configs, first.settle()) : first.settle();
  return { world: form(new Shell(configs, stopped), formed), copy };
}

function foundPrematureCluster(configs: Scenario["configs"], world: World): World {
  const shell = new Shell(configs, { ...world, foundsByMajority: true });
  const added = [...configs.keys()].slice(1);
  for (const i of added) shell.start(i);
  for (const i of added) takeTurn(shell, i);
  if (shell.settle().clusters.length !== 2) throw new Violation("recovery", "no premature cluster forms");
  for (const i of added) shell.kill(i);
  return { ...shell.settle(), foundsByMajority: undefined };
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
  /** How many states or moves each limit has excused. */
  readonly excused: Readonly<Partial<Record<Limit, number>>>;
  readonly violation?: { readonly invariant: string; readonly story: string };
}

interface Visited extends Vertex {
  readonly world: World;
  readonly parent?: Visited;
  readonly how: string;
}

/** `progress` is called whenever all states with a number of faults have been checked. */
export function explore(
  scenario: Scenario,
  schedule: Schedule,
  maxFaults: number,
  progress?: (faults: number, states: number) => void,
): Result {
  const interner = new Interner();
  const visited = new Map<string, Visited>();
  const excused: Partial<Record<Limit, number>> = {};
  const excuse = (limit: Limit): void => void (excused[limit] = (excused[limit] ?? 0) + 1);
  let current: Pick<Visited, "parent" | "how"> = { how: "the scenario is set up" };
  const visit = ({ clusters, faults, processes }: World, layer: Visited[]): Visited => {
    const world = {
      faults: interner.canonical(faults),
      clusters: interner.canonical(clusters),
      processes: processes.map((one) => interner.canonical(one)),
    };
    const key = [...world.processes, world.clusters, world.faults].map((part) => interner.numberOf(part)).join();
    if (visited.has(key)) return visited.get(key)!;
    const added: Visited = {
      world,
      ...current,
      verdict: verdictOf(scenario, world),
      isTransient: false,
      steps: new Map(),
    };
    if (added.verdict !== "Recovered" && added.verdict !== "Pending") excuse(added.verdict);
    layer.push(added);
    visited.set(key, added);
    return added;
  };
  const attempt = (parent: Visited, move: Move, i: number, interruption: Interruption = {}): Shell | undefined => {
    const kill = interruption.killAfter ? `, with a kill after durable action ${interruption.killAfter}` : "";
    const hidden = interruption.hidesCommit ? ", and only the leader learns of the commit" : "";
    current = { parent, how: `process ${i + 1} ${move.name}${kill}${hidden}` };
    const shell = new Shell(scenario.configs, parent.world, interruption);
    try {
      move.run(shell, i);
      shell.settle();
      if (shell.wasBlocked) excuse("blockedLeaver");
      return shell;
    } catch (error) {
      if (!(error instanceof BeyondLimit)) throw error;
      return void excuse(error.limit);
    }
  };
  try {
    const { copy, world } = setUp(scenario);
    const moves = movesOf(scenario, schedule, copy);
    const stepOf = (move: Move, i: number): number => moves.indexOf(move) * scenario.configs.length + i;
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
        if (move.kind === "step") from.steps.set(stepOf(move, i), to);
        if (scenario.onlyFaults) return to;
        for (let killAfter = 1; killAfter <= shell.durableCount; killAfter++) postpone(from, move, i, { killAfter });
        if (shell.hasChangedMembers) postpone(from, move, i, { hidesCommit: true });
        return to;
      };
      for (const from of layer) {
        from.isTransient = schedule === "prompt" && (follow(from, ALL_TAKE_A_TURN, 0) ?? from) !== from;
        if (from.isTransient) continue;
        for (const [i, process] of from.world.processes.entries()) {
          for (const move of moves) if (move.isEnabled(process, i, from.world)) follow(from, move, i);
        }
        // A long timer may beat a survey now and then, but not every time, so that order makes no livelock.
        const indexes = [...scenario.configs.keys()];
        const isBusy = (i: number): boolean => (from.steps.get(stepOf(TAKES_A_TURN, i)) ?? from) !== from;
        if (schedule === "any" && indexes.some(isBusy)) {
          for (const i of indexes) from.steps.delete(stepOf(WAITS_LONG, i));
        }
      }
      const stuck = findEndless(layer);
      if (stuck !== undefined) {
        current = stuck;
        throw new Violation("recovery", "the steps can return here forever without a recovery");
      }
      for (const { steps } of layer) steps.clear();
      progress?.(faults, visited.size);
      layer = [];
      for (const fault of pending) {
        const shell = attempt(...fault);
        if (shell !== undefined) visit(shell.world, layer);
      }
    }
    return { states: visited.size, excused };
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    const story = [error.message];
    for (let at: typeof current | undefined = current; at; at = at.parent) story.unshift(at.how);
    return {
      states: visited.size,
      excused,
      violation: { invariant: INVARIANTS[error.invariant], story: story.join("; ") },
    };
  }
}
