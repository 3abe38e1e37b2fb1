// Hosts the nodes of one run on simulated time.
//
// Each timer runs the code of one node, and the clock drains all microtasks before the next one. So whatever happens
// between two timers is one step of that node, even in async code.
import { entryOf } from "../../base/collections/entry_of.ts";
import { SimulatedClock } from "../../base/clock/simulated_clock.ts";
import { isInstance } from "../../base/realm.ts";
import { randomStream } from "../trials/random_stream.ts";
import { catchRejections, replaceGlobals } from "./globals.ts";
import type { RaftHost } from "./host.ts";
import type { MessageReader } from "./messages.ts";
import { Network } from "./network.ts";
import { StateMachines } from "./state_machines.ts";
import { Transcript } from "./transcript.ts";
import { type Delivery, type Envelope, lineOf } from "./envelope.ts";
import { copyOf, jsonOf } from "./values.ts";
import { canCompact, requireMethods, type RunSettings } from "./run_settings.ts";
import { Timers } from "./timers.ts";
import { call, type CallContext, type Instance, LostCall, type Posting } from "./calls.ts";

export interface Thrown {
  readonly node: number;
  readonly error: unknown;
  /** The line of the message that the node was handling. */
  readonly input: string | null;
}

export class Cluster {
  readonly clock: SimulatedClock = new SimulatedClock();
  readonly reader: MessageReader;
  readonly machines: StateMachines;
  readonly network: Network;
  readonly ids: readonly number[];
  readonly lines: readonly string[];
  /** The proposals and faults so far, in words. */
  readonly story: string[] = [];
  /** The first error of a node. It ends the run. */
  thrown: Thrown | null = null;
  /** The nodes that have crashed at least once. */
  readonly crashed: Set<number> = new Set();
  /** The latest error of `propose` on each node. */
  readonly refusals: Map<number, unknown> = new Map();
  /** The nodes that have not caught the rejection of a lost call. That alone is no failure. */
  readonly uncaughtLosses: Set<number> = new Set();
  proposed = 0;
  steps = 0;
  usesStore = false;
  /** `repeat` delivers the message again. */
  onDelivery: (line: string, from: number, to: number, repeat: () => void) => void = () => {};
  /** If set, it gets each message in place of the network. */
  route: ((envelope: Envelope, deliver: () => void, lose?: () => void) => void) | null = null;
  readonly #transcript: Transcript;
  readonly #instances = new Map<number, Instance>();
  /** What each node keeps across its crashes. */
  readonly #servers = new Map<number, { readonly disk: Map<string, unknown>; readonly random: () => number }>();
  readonly #timers = new Timers(this.clock);
  /** The node whose step has begun last, and the delivery that caused that step, if any. */
  #running: RaftHost;
  #delivery: Delivery | null = null;
  readonly #calls: CallContext;

  /** `name` heads the log. */
  constructor(readonly settings: RunSettings, name: string = `seed ${settings.seed}`) {
    const { electionMs, seed, size } = settings;
    this.network = new Network(this.clock, seed, electionMs);
    this.ids = Array.from({ length: size }, (_, i) => i + 1);
    this.#transcript = new Transcript(this.clock, name, this.ids);
    this.lines = this.#transcript.lines;
    this.reader = this.#transcript.reader;
    this.machines = new StateMachines(this.#transcript, settings.snapshots ?? false);
    this.#calls = { electionMs, post: (...args) => this.#post(...args) };
    this.#running = this.#hostOf(1);
    for (const id of this.ids) this.start(id);
  }

  /** Advances by at most `ms`, until `isDone` or until a node throws. */
  async runUntil(isDone: () => boolean, ms: number): Promise<void> {
    const { globals, subject: { pending = () => null } } = this.settings;
    const end = this.clock.now() + ms;
    const stopCatching = catchRejections((error) => this.#fail(this.#running, error));
    const restoreGlobals = globals ? replaceGlobals(() => this.#running) : null;
    try {
      // While a child process computes a step, `pending` returns its promise, and simulated time must stand still.
      while (true) {
        await this.clock.runUntil(() => pending() !== null || this.thrown !== null || isDone(), end - this.clock.now());
        if (pending() === null) return;
        await pending();
      }
    } finally {
      restoreGlobals?.();
      stopCatching();
    }
  }

  note(text: string): void {
    const line = `${this.clock.now()} ms: ${text}`;
    this.story.push(line);
    this.#transcript.lines.push(`# ${line}`);
  }

  /** Starts a node, unless it is running. */
  start(id: number): void {
    if (this.#instances.has(id)) return;
    const host = this.#hostOf(id);
    const instance: Instance = { host, node: null };
    this.#instances.set(id, instance);
    this.clock.soon(() =>
      this.#step(host, async () => {
        const node = await this.settings.subject.create(host, (error) => this.#fail(host, error));
        requireMethods(node, this.settings);
        instance.node = node;
        if (node.tick !== undefined) host.clock.setInterval(() => node.tick?.(), this.settings.tickMs);
      })
    );
  }

  crash(id: number): void {
    if (this.#instances.delete(id)) this.#transcript.addFact("crash", id);
    this.crashed.add(id);
    this.machines.reset(id);
  }

  /** Asks a node, in a step of its own, to replace its log up to an index that it has applied. */
  compact(id: number, index: number): void {
    const instance = this.#instances.get(id);
    if (instance === undefined) return;
    this.clock.soon(() =>
      this.#step(instance.host, () => {
        if (!canCompact(instance.node)) return null;
        const snapshot = this.machines.takeSnapshot(id, index);
        return snapshot === null ? null : instance.node.compact(index, snapshot);
      })
    );
  }

  /** Offers a command to one node. By default each node gets its own, because a deposed leader must get some too. */
  propose(only?: number): void {
    for (const [id, instance] of this.#instances) {
      if (only !== undefined && id !== only) continue;
      this.proposed++;
      const command = `cmd${this.proposed}`;
      this.clock.soon(() => this.#step(instance.host, () => this.#offer(instance, command)));
    }
  }

  /** A node may refuse a command by throwing, for example because it is not the leader. */
  async #offer({ host, node }: Instance, command: string): Promise<void> {
    try {
      await node?.propose(command);
    } catch (error) {
      this.refusals.set(host.id, error);
    }
  }

  #isUp(host: RaftHost): boolean {
    return this.#instances.get(host.id)?.host === host;
  }

  #step(host: RaftHost, run: () => unknown, delivery: Delivery | null = null): void {
    if (!this.#isUp(host)) return;
    this.steps++;
    this.#running = host;
    this.#delivery = delivery;
    try {
      const result = run();
      if (isInstance(result, Promise)) result.catch((error) => this.#fail(host, error));
    } catch (error) {
      this.#fail(host, error);
    }
  }

  #fail({ id }: RaftHost, error: unknown): void {
    if (error instanceof LostCall) {
      this.uncaughtLosses.add(id);
      return;
    }
    this.thrown ??= { node: id, error, input: this.#delivery?.envelope.to === id ? lineOf(this.#delivery) : null };
  }

  #hostOf(id: number): RaftHost {
    const { disk, random } = entryOf(this.#servers, id, () => ({
      disk: new Map(),
      random: randomStream(this.settings.seed, `node ${id}`).next,
    }));
    const host: RaftHost = {
      id,
      peers: this.ids.filter((other) => other !== id),
      send: (to, message) => this.#send(host, to, message),
      call: <Response>(to: number, request: unknown) => call(host, to, request, this.#calls) as Promise<Response>,
      store: {
        get: <Value>(key: string) => copyOf(disk.get(key)) as Value | undefined,
        set: (key, value) => {
          this.usesStore = true;
          if (!this.#isUp(host)) return;
          disk.set(key, copyOf(value));
          this.#transcript.addNodeEvent("write", id);
        },
      },
      clock: this.#timers.clockFor({ isUp: () => this.#isUp(host), run: (callback) => this.#step(host, callback) }),
      random,
      apply: (index, command) => this.#apply(host, index, command),
    };
    return host;
  }

  #apply(host: RaftHost, index: number, command: unknown): void {
    if (!this.#isUp(host)) return;
    if (!Number.isSafeInteger(index) || index < 0) {
      return this.#fail(host, new TypeError(`apply needs a log index as its first argument, got ${jsonOf(index)}.`));
    }
    this.machines.apply(host.id, index, command);
  }

  #send(host: RaftHost, to: number, message: unknown): void {
    const cause = this.#delivery?.envelope.from === to ? this.#delivery : null;
    this.#post(host, to, message, { cause, handle: ({ node }, copy) => node?.receive(copy, host.id) });
  }

  /** Copies a message, adds it to the transcript, and gives it to the network. */
  #post(sender: RaftHost, to: number, message: unknown, { cause, handle, lose }: Posting): void {
    if (!this.#isUp(sender)) return;
    if (!this.ids.includes(to)) {
      return this.#fail(
        sender,
        new TypeError(`the receiver must be one of the numbers ${this.ids.join(", ")}, got ${jsonOf(to)}.`),
      );
    }
    const from = sender.id;
    const sent = copyOf(message);
    const step = this.#delivery?.envelope.to === from ? this.#delivery : undefined;
    const envelope = { from, to, body: jsonOf(message), cause, step, isCall: lose !== undefined };
    this.#transcript.addSend(envelope);
    let hasArrived = false;
    const deliver = (): void => {
      const receiver = this.#instances.get(to);
      if (!receiver?.node) return lose?.();
      if (!this.#isUp(sender)) this.#transcript.addFact("sentBeforeCrash", from);
      const delivery = this.#transcript.addDelivery(envelope, hasArrived);
      hasArrived = true;
      this.#step(receiver.host, () => handle(receiver, copyOf(sent), delivery), delivery);
      this.onDelivery(lineOf(delivery), from, to, deliver);
    };
    if (this.route === null) this.network.transmit(from, to, deliver, lose);
    else this.route(envelope, deliver, lose);
  }
}
