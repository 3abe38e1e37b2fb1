// Runs a service through a seeded series of everyday events, and optionally plants one mistake in it.
//
// Before it plants the mistake, a run fails if any node has raised an alarm or has stopped, or if the nodes have different states.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { isDeepStrictEqual } from "node:util";
import type { MarkKind } from "../../../../../core/marks/mark.ts";
import { managedOf } from "../../../../../effects/machine/abilities.ts";
import * as raft from "../../../../../effects/mod.ts";
import { right } from "../../../../support/either.ts";
import { type Machine, type Options, PERIOD_MS, Service, type State, STATE_CODEC } from "./service.ts";

export const MISTAKES = ["random number", "clock", "changed rule", "faulty decode"] as const;
export type Mistake = typeof MISTAKES[number];

/** How the machine's state is hashed. */
export const STYLES = ["plain", "stateCodec", "digest"] as const;
export type Style = typeof STYLES[number];

/** What the replies show. Only those of the first two kinds are the same on every node. */
const REPLIES = ["nothing", "the command", "the time", "a random number", "a counter of the process"] as const;

export interface Outcome {
  /** How many nodes the mistake has stopped. */
  readonly stops: number;
  /** How often a node has hashed its state at an index that it had hashed before its restart. */
  readonly replayChecks: number;
  /** How often a node has hashed its state at an index at which a peer has too. */
  readonly commonMarks: number;
  readonly events: readonly string[];
  /** Whether the nodes that still answer agree with each other. */
  readonly isConsistent: boolean;
  /** Whether they still have every row from before the mistake. */
  readonly isIntact: boolean;
}

/** What varies between the releases of the service. None of it but `mistake` changes a logged command. */
interface Code {
  appVersion: number;
  reordersKeys: boolean;
  wording: number;
  /** Changes the bytes of a `stateCodec`, and a digest. */
  indent: number;
  digestPrefix: string;
  /** The command on which `apply` throws after half of its changes. */
  throwsOn: string | null;
  knowsSwitch: boolean;
  skipEntries: readonly number[];
  mistake: Mistake | null;
}

class Run {
  readonly service: Service;
  readonly events: string[] = [];
  readonly counts = { replayChecks: 0, commonMarks: 0 };
  readonly code: Code = {
    appVersion: 1,
    reordersKeys: false,
    wording: 0,
    indent: 0,
    digestPrefix: "",
    throwsOn: null,
    knowsSwitch: false,
    skipEntries: [],
    mistake: null,
  };
  /** The release of raftfold on the nodes that have not been upgraded. */
  readonly libraries = new Map<number, typeof raft>();
  readonly replies: typeof REPLIES[number];
  members = [1, 2, 3];
  #calls = 0;
  readonly #options: Options;
  /** The nodes that have hashed their state, by kind and index. */
  readonly #hashed = new Map<string, Set<number>>();

  constructor(seed: number, readonly style: Style) {
    this.service = new Service({ seed });
    this.replies = this.pick(REPLIES);
    this.#options = { compaction: this.pick([{}, { entries: 40, keep: 5 }]) };
  }

  pick<A>(items: readonly A[]): A {
    return items[Math.floor(this.service.random.next() * items.length)];
  }

  #machine(): Machine {
    const { indent, knowsSwitch, mistake, reordersKeys, throwsOn, wording } = this.code;
    const { clock, random } = this.service;
    const replyTo = (command: unknown) =>
      ({
        "nothing": () => null,
        "the command": () => ({ text: `stored ${command} (${wording})` }),
        "the time": () => Math.floor(Date.now() / 86_400_000) + clock.now(),
        "a random number": () => random.next(),
        "a counter of the process": () => this.#calls++,
      })[this.replies]() as null;
    const stateCodec: raft.Codec<State> = {
      encode: (state) => new TextEncoder().encode(JSON.stringify(state, null, indent)),
      decode: (data) =>
        E.map((state: State) => mistake === "faulty decode" ? withoutFees(state) : state)(STATE_CODEC.decode(data)),
    };
    return {
      ...this.style !== "plain" && { stateCodec },
      initial: { rows: {} },
      apply(state, command) {
        if (command === "upgrade" && knowsSwitch) return [{ version: 2, count: 0, ...state }, null];
        if (state.count !== undefined) state.count++;
        if (command === throwsOn) throw new Error("A bug.");
        const amount = typeof command === "number" ? command : 0;
        const fee = amount * (mistake === "changed rule" ? 3 : 2);
        const note = mistake === "clock" ? clock.now() : mistake === "random number" ? random.next() : undefined;
        state.rows[command] = reordersKeys
          ? { note, change: -0, fee, amount }
          : { amount, fee, change: 0, ...note && { note } };
        return [state, replyTo(command)];
      },
    };
  }

  async start(id: number): Promise<void> {
    const library = this.libraries.get(id) ?? raft;
    const inner = library.stateMachineOf(this.#machine());
    const { digestPrefix } = this.code;
    const digest = async () => {
      this.#count(id, "digested", this.service.nodes.get(id)?.status().applied ?? -1);
      return digestPrefix + canonical(await inner.query(null));
    };
    const marking = managedOf(inner)?.marking;
    // A node of 0.16.0 has no such part.
    if (marking) {
      const { hash } = marking;
      marking.hash = (kind, index) => (this.#count(id, kind, index), hash(kind, index));
    }
    const stateMachine = {
      ...inner,
      ...this.style === "digest" && { digest },
    };
    const { appVersion, skipEntries } = this.code;
    const skips = skipEntries.length > 0 && { skipEntries };
    await this.service.start(id, this.#machine(), { ...this.#options, ...skips, appVersion, library, stateMachine });
  }

  #count(id: number, kind: MarkKind, index: number): void {
    const nodes = this.#hashed.get(`${kind} ${index}`) ?? new Set();
    if (nodes.has(id)) this.counts.replayChecks++;
    else if (nodes.size > 0) this.counts.commonMarks++;
    this.#hashed.set(`${kind} ${index}`, nodes.add(id));
  }

  async startAll(): Promise<void> {
    for (const id of this.members) await this.start(id);
  }

  /** Restarts one node at a time under load. */
  async deploy(): Promise<void> {
    for (const id of this.members) {
      this.libraries.delete(id);
      await this.start(id);
      await this.write();
    }
  }

  /** Stops writing after an alarm, because a node may have stopped. */
  async write(): Promise<void> {
    const { service } = this;
    const gapMs = this.pick([0, 100, PERIOD_MS / 3]);
    for (let count = this.pick([1, 4, 8]); count > 0 && service.alarms.length === 0; count--) {
      await service.wait(
        service.node(this.pick(this.members)).propose(++service.written, { idempotencyKey: `${service.written}` }),
      );
      await service.clock.advance(gapMs);
    }
  }

  /** Commits a command that stops every node, and returns its index. */
  async poison(): Promise<number> {
    const { service } = this;
    this.code.throwsOn = `poison ${this.events.length}`;
    await this.deploy();
    const reason = service.wait(Promise.race(this.members.map((id) => service.node(id).stopped)));
    void service.node(1).propose(this.code.throwsOn, { timeoutMs: 30_000 });
    const index = Number(/skipEntries: \[(\d+)\]/.exec(JSON.stringify(await reason))?.[1]);
    await service.clock.advance(PERIOD_MS);
    for (const id of this.members) await service.close(id);
    return index;
  }
}

function withoutFees(state: State): State {
  return {
    ...state,
    rows: Object.fromEntries(Object.entries(state.rows).map(([key, row]) => [key, { ...Object(row), fee: 0 }])),
  };
}

function canonical(state: State): string {
  const sorted = (value: unknown) =>
    Object(value) === value ? Object.fromEntries(Object.entries(value!).sort()) : value;
  return JSON.stringify(state, (_, value) => sorted(value));
}

const EVENTS: Readonly<Record<string, (run: Run) => Promise<unknown>>> = {
  idle: ({ service }) => service.settle(),
  restart: (run) => run.start(run.pick(run.members)),
  async kill(run) {
    const id = run.pick(run.members);
    await run.service.kill(id);
    await run.start(id);
  },
  async "power failure"(run) {
    await run.service.kill(...run.members);
    await run.startAll();
  },
  async "killed process"(run) {
    const id = run.pick(run.members);
    await run.service.killProcess(id);
    await run.start(id);
  },
  async "all processes killed"(run) {
    await run.service.killProcess(...run.members);
    await run.startAll();
  },
  async "reworded replies"(run) {
    run.code.wording++;
    await run.deploy();
  },
  async "reworded replies, deployed by kills"(run) {
    await run.deploy(); // A node of 0.16.0 is no witness.
    run.code.wording++;
    for (const id of run.members) {
      await run.service.killProcess(id);
      await run.start(id);
      await run.service.state(id);
      await run.write();
    }
  },
  async "lagging member"(run) {
    const [{ service }, id] = [run, run.pick(run.members.slice(1))];
    await service.close(id);
    await service.write(50);
    await run.start(id);
  },
  compact: (run) => run.service.wait(run.service.node(run.pick(run.members)).compact()),
  async repair(run) {
    for (const id of run.members) await run.service.state(id);
    await run.service.repair(run.pick(run.members.slice(1)), 1);
  },
  async restore(run) {
    // As the upgrade guide requires, one release restores all members. Each then starts with its own.
    const [previous] = run.libraries.values();
    await run.service.restoreFromBackup(previous);
    run.members = [1, 2, 3];
    run.code.skipEntries = [];
    await run.startAll();
  },
  async join(run) {
    if (run.members.includes(4)) return;
    await run.start(4);
    right(
      await run.service.wait(run.service.node(1).changeMembers({ add: new Map([[4, "n4"]]) }, { timeoutMs: 60_000 })),
    );
    run.members = [...run.members, 4];
  },
  async "full disk"(run) {
    await run.service.clock.advance(500);
    const disk = run.service.disk(run.pick(run.members));
    disk.resize(disk.used() + 4_096);
    await run.service.settle();
    disk.resize(Infinity);
  },
  async "reordered keys"(run) {
    run.code.reordersKeys = !run.code.reordersKeys;
    await run.deploy();
  },
  async "changed codec"(run) {
    run.code.indent = 1 - run.code.indent;
    await run.deploy();
  },
  async "changed digest"(run) {
    Object.assign(run.code, { digestPrefix: `${run.events.length}`, appVersion: run.code.appVersion + 1 });
    await run.deploy();
  },
  async "the guide's release"(run) {
    Object.assign(run.code, { knowsSwitch: true, appVersion: run.code.appVersion + 1 });
    await run.deploy();
    await run.service.propose("upgrade");
  },
  async "fixed apply"(run) {
    await run.poison();
    run.code.throwsOn = null;
    await run.startAll();
  },
  async skipEntries(run) {
    run.code.skipEntries = [...run.code.skipEntries, await run.poison()];
    await run.startAll();
  },
};

export const EVENT_NAMES: readonly string[] = Object.keys(EVENTS);

const EVENTS_PER_RUN = 5;

/** With `previous`, the nodes begin on that release of raftfold, and are upgraded in the course of the run. */
export async function simulateService(
  seed: number,
  { mistake, previous, style }: { readonly mistake?: Mistake; readonly previous?: typeof raft; readonly style: Style },
): Promise<Outcome> {
  const run = new Run(seed, style);
  await using service = run.service;
  for (const id of previous === undefined ? [] : run.members) run.libraries.set(id, previous!);
  await run.startAll();
  for (let i = 0; i < EVENTS_PER_RUN; i++) {
    await run.write();
    run.libraries.delete(i); // takes effect at the next start of node `i`
    // The first event goes round the list, so that a few seeds cover all of them.
    const event = i === 0 ? EVENT_NAMES[seed % EVENT_NAMES.length] : run.pick(EVENT_NAMES);
    run.events.push(event);
    await EVENTS[event](run);
  }
  await run.deploy();
  await service.settle();
  // 0.16.0 raises an alarm for any other reply.
  const hasSameReplies = run.replies === "nothing" || (run.replies === "the command" && run.code.wording === 0);
  const alarms = service.alarms.filter(({ message }) => previous === undefined || !message.includes("the reply"));
  assertEquals(alarms, [], `false alarms of seed ${seed} after ${run.events}`);
  if (hasSameReplies) {
    const warnings = service.warnings.filter((line) => line.includes("other replies"));
    assertEquals(warnings, [], `seed ${seed} after ${run.events}`);
  }
  const stateAt = async (id: number) => JSON.parse(JSON.stringify(await service.state(id)));
  for (const id of run.members) assertEquals(await stateAt(id), await stateAt(1), `seed ${seed}`);
  const { rows } = await stateAt(1);
  if (mistake !== undefined) {
    run.events.push(mistake);
    Object.assign(run.code, { mistake, appVersion: run.code.appVersion + run.pick([0, 1]) });
    if (run.pick([true, false])) await run.deploy();
    else await EVENTS["power failure"](run).then(() => run.write());
    await service.clock.advance(6 * PERIOD_MS);
  }
  const answers: State[] = [];
  for (const id of run.members) {
    const answer = await service.wait(service.node(id).read(null, { consistency: "stale" }));
    if (E.isRight(answer)) answers.push(JSON.parse(JSON.stringify(answer.right)));
  }
  return {
    stops: service.stopped.length,
    isConsistent: answers.every((state) => isDeepStrictEqual(state, answers[0])),
    isIntact: answers.every((state) => isDeepStrictEqual({ ...state.rows, ...rows }, state.rows)),
    ...run.counts,
    events: run.events,
  };
}
