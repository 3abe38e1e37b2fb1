// Repeats a node's part of a message log on a real host, and throws if that host breaks the contract for hosts. It knows
// nothing about the host, so copy it unchanged. log_test.ts shows its use.
//
// Only what came from outside is taken from the log: messages of peers, ticks, requests, the moments of snapshots, and
// crashes. The host itself reports its writes and applies, and restarts from what it has stored. A fixed host therefore
// takes other steps than the recorded one. They are recorded again, and `checkLog` judges them.
import { setImmediate } from "node:timers";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "@raftfold/raftfold/core";
import { checkLog, Message, recordLog, scanLog, type ScannedStep } from "@raftfold/raftfold/log";

/** What a host gets in place of its real disk, network and reducer. After a crash, none of it has an effect. */
export interface Surroundings {
  readonly id: number;
  /** The first voters of the cluster. */
  readonly voters: readonly number[];
  /** Call it instead of the reducer's `step`. */
  readonly step: typeof raft.step;
  /** Survives crashes. Call `set` at the moment when a write becomes durable. */
  readonly store: { get<Value>(key: string): Value | undefined; set(key: string, value: unknown): void };
  /** Await it where the real host waits, as before `store.set`. It resolves when the log shows the result of the wait. */
  delay(): Promise<void>;
  /** Takes each message for a peer, as it is or as the JSON that `peerMessageFor` encodes. */
  send(json: unknown): void;
  /** Takes an error that would stop the host, and fails the test with it. */
  fail(error: unknown): void;
}

/** Gives an input to the host. `SnapshotAvailable` and `Compact` each ask it to take a snapshot and to compact. */
export type GiveInput = (input: Message) => unknown;

export type StartHost = (surroundings: Surroundings) => GiveInput | Promise<GiveInput>;

/** The inputs that a host produces by itself, besides the messages that wait for its writes. */
const REPORTS = ["Applied", "ApplyConfChange", "SnapshotStatus", "SnapshotUnavailable"];

const LOOKAHEAD_STEPS = 20;

/** `log` is one log, or the concatenated logs of a cluster's nodes. Without a hint about the host, all of it is repeated. */
export async function rerun(log: string, start: StartHost): Promise<void> {
  const [hint] = hostHintsIn(log);
  const steps = orThrow(scanLog(log));
  const quoted = hint?.evidence.map(({ line }) => stepAt(steps, line)) ?? steps;
  // The peers' later messages answer the mistake, so they would not fit a fixed host.
  const end = steps.findLastIndex((step) => quoted.includes(step));
  const changes = new Map<string, string>();
  for (const id of new Set(quoted.map(({ node }) => node).reverse())) {
    const own = steps.slice(0, end + 1).filter(({ node }) => node === id);
    for (const finishesWrites of [false, true]) await new Rerun(own, start, changes).run(finishesWrites);
  }
}

class Rerun {
  readonly #log = recordLog();
  readonly #store = new Map<string, unknown>();
  readonly #errors: unknown[] = [];
  /** The first message that left too early. It counts only if the host's writes go to the store. */
  #earlyMessage: string | null = null;
  #usesStore = false;
  #process = new Process();

  /** `changes` has the results of the membership changes, which all nodes must share. */
  constructor(
    readonly steps: readonly ScannedStep[],
    readonly start: StartHost,
    readonly changes: Map<string, string>,
  ) {}

  /** Ends with a crash, before or after the writes that are still in flight. */
  async run(finishesWrites: boolean): Promise<void> {
    const [{ before: first, node }] = this.steps;
    if (first.term > 0) throw new Error(`The log lacks the first start of node ${node}, so its disk is unknown.`);
    await this.#restart();
    for (const [i, step] of this.steps.entries()) {
      if (step.followsRestart && i === this.steps.length - 1) break;
      if (step.followsRestart) await this.#finishWrites().then(() => this.#restart());
      await this.#repeat(step, this.steps.slice(i + 1, i + LOOKAHEAD_STEPS));
    }
    // A log shows a node's state only through its next step.
    const tick = () => this.#call(() => this.#process.give({ type: "Tick", random: 0.99 }));
    if (finishesWrites) await this.#finishWrites().then(tick);
    this.#assertNoMistake();
    await this.#restart().then(tick);
    this.#process.hasCrashed = true;
    this.#assertNoMistake();
  }

  #assertNoMistake(): void {
    if (this.#log.lines.length === 0) throw this.#errors[0] ?? new Error("The host never calls the given step.");
    const [hint] = hostHintsIn(this.#log.text());
    if (hint !== undefined) throw new Error(`${hint.kind}: ${hint.message}. ${hint.cause}`);
    if (this.#errors.length > 0) throw this.#errors[0];
    if (this.#earlyMessage !== null && this.#usesStore) {
      throw new Error(`host-rule-2: the host sends ${this.#earlyMessage} before the write that it waits for.`);
    }
  }

  async #repeat({ before, message }: ScannedStep, later: readonly ScannedStep[]): Promise<void> {
    const { taken, writes } = this.#process;
    const key = keyOf(message);
    const isRestore = message.type === "SnapshotAvailable" && message.index === before.log.snapshot.index;
    if (isOwn(message) || isRestore || REPORTS.includes(message.type)) {
      // The disk is as slow as it was in the log, and finishes writes in the same order.
      if (!taken.includes(key) && later.some((step) => overtakes(message, step.message))) writes.reverse();
      await this.#finishWrites(() => !taken.includes(key));
    } else if (!taken.includes(key)) {
      await this.#call(() => this.#process.give(message));
    }
    if (taken.includes(key)) taken.splice(taken.indexOf(key), 1);
    // A fixed host must not seem to hang where the log lacks a report.
    const ticks = this.#process.ticks += Number(message.type === "Tick");
    await this.#finishWrites(() => ticks - writes[0].tick > before.options.electionTick);
  }

  async #finishWrites(isDue: () => boolean = () => true): Promise<void> {
    const { writes } = this.#process;
    while (writes.length > 0 && isDue()) await this.#call(() => writes.shift()?.finish());
  }

  /** Lets the host work until it waits for a write. Its result is not awaited, because a request may never end. */
  async #call(work: () => unknown): Promise<void> {
    new Promise((resolve) => resolve(work())).catch((error) => this.#errors.push(error));
    await new Promise((resolve) => setImmediate(resolve));
  }

  async #restart(): Promise<void> {
    this.#process.hasCrashed = true;
    const process = this.#process = new Process();
    const [{ before: { configuration: { voters }, id } }] = this.steps;
    const unlessCrashed = <A extends unknown[]>(work: (...values: A) => void) => (...values: A): void => {
      if (!process.hasCrashed) work(...values);
    };
    const surroundings: Surroundings = {
      id,
      voters,
      step: (node, message) => process.hasCrashed ? raft.step(node, message) : this.#step(node, message),
      store: {
        get: <Value>(key: string) => this.#store.get(key) as Value | undefined,
        set: unlessCrashed((key, value) => {
          this.#store.set(key, value);
          this.#usesStore ||= process.give !== Process.NOT_STARTED;
          for (const key of process.waiting.splice(0)) process.released.add(key);
        }),
      },
      delay: () => new Promise((finish) => process.writes.push({ finish, tick: process.ticks })),
      send: unlessCrashed((json) => this.#checkSent(json)),
      fail: unlessCrashed((error) => this.#errors.push(error)),
    };
    await this.#call(async () => process.give = await this.start(surroundings));
    await this.#finishWrites(() => process.give === Process.NOT_STARTED);
  }

  #step(before: raft.Node, message: Message): raft.Step {
    const [after, outbox] = this.#log.step(before, message);
    const { released, taken, waiting } = this.#process;
    taken.push(keyOf(message));
    for (const { sync, then } of outbox.filter((effect) => effect.type === "Persist")) {
      if (sync || waiting.length > 0) waiting.push("", ...then.map(keyOf));
      else for (const one of then) released.add(keyOf(one));
    }
    if (message.type === "ApplyConfChange") this.#checkChange(before, after);
    return [after, outbox];
  }

  /** The log of one node does not show when its messages leave. */
  #checkSent(json: unknown): void {
    const { released, waiting } = this.#process;
    const message = Message.is(json) ? E.right(json) : Message.decode(json);
    const key = E.isRight(message) ? keyOf(message.right) : null;
    if (key === null) this.#errors.push(new Error(`send needs one message as JSON, got ${JSON.stringify(json)}`));
    else if (waiting.includes(key) && !released.has(key)) this.#earlyMessage ??= key;
  }

  /** Nor does it show what the other nodes make of a membership change. */
  #checkChange({ applied, commit, configuration, log }: raft.Node, after: raft.Node): void {
    const entry = log.slice(Math.max(applied + 1, log.first), commit).find(raft.isConfChange);
    const key = JSON.stringify([entry?.index, entry?.term, configuration]);
    const result = JSON.stringify(after.configuration);
    if ((this.changes.get(key) ?? result) !== result) {
      this.#errors.push(
        new Error(`host-rule-4: the change at index ${entry?.index} has different results on two nodes.`),
      );
    }
    this.changes.set(key, result);
  }
}

/** A host between a start and a crash. */
class Process {
  static readonly NOT_STARTED: GiveInput = () => {};
  give = Process.NOT_STARTED;
  hasCrashed = false;
  ticks = 0;
  /** The writes in flight, oldest first. */
  readonly writes: { readonly finish: () => void; readonly tick: number }[] = [];
  /** The inputs that the host has stepped, and that the log has not reached yet. */
  readonly taken: string[] = [];
  /** The messages that wait for a write since the host last stored anything, and those that may have left. */
  readonly waiting: string[] = [];
  readonly released = new Set<string>();
}

function isOwn(message: Message): boolean {
  return message.type === "Persisted" || ("from" in message && message.from === message.to);
}

/** Whether `message` reports a later write than one that follows it. */
function overtakes(message: Message, following: Message): boolean {
  if (message.type === "Persisted" && following.type === "Persisted") {
    return following.term <= message.term && following.last.term <= message.last.term &&
      following.last.index < message.last.index;
  }
  return message.type === "AppendResponse" && following.type === "AppendResponse" && isOwn(following) &&
    following.term === message.term && following.index < message.index;
}

/** Equal for messages that stand for each other. A host chooses its own tickets and contexts, and may merge reports. */
function keyOf(message: Message): string {
  if (message.type === "Propose") return JSON.stringify(Message.encode({ ...message, ticket: 0 }));
  if (message.type === "SnapshotAvailable") return `${message.type} ${message.index}`;
  return "from" in message || message.type === "Persisted" ? JSON.stringify(Message.encode(message)) : message.type;
}

/** The last step on a line, or else the step that follows the state on it. */
function stepAt(steps: readonly ScannedStep[], line: number): ScannedStep {
  const later = steps.filter((step) => step.line >= line);
  return later.length === 0 ? steps[steps.length - 1] : later.reduce((a, b) => b.line <= a.line ? b : a);
}

function hostHintsIn(log: string) {
  return orThrow(checkLog(log)).hints.filter(({ kind }) => kind.startsWith("host-rule-"));
}

function orThrow<Value>(result: E.Either<Error, Value>): Value {
  if (E.isLeft(result)) throw result.left;
  return result.right;
}
