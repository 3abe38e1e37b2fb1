// Hosts the nodes of one run on simulated time, and writes its message log.
//
// Each timer runs the code of one node, and the clock drains all microtasks before the next one. So whatever happens
// between two timers is one step of that node, even in async code.
import { entryOf } from "../../replay/common/entry_of.ts";
import type { Cancel } from "../../runtime/clock/clock.ts";
import { SimulatedClock } from "../../runtime/clock/simulated_clock.ts";
import { isInstance } from "../../runtime/realm.ts";
import { randomStream } from "../trials/random_stream.ts";
import { catchRejections, replaceGlobals } from "./globals.ts";
import type { FuzzedNode, RaftHost, Subject } from "./host.ts";
import { MessageReader } from "./messages.ts";
import { Network } from "./network.ts";
import { copyOf, jsonOf } from "./values.ts";

export interface RunSettings {
  readonly subject: Subject;
  readonly seed: number;
  readonly size: number;
  readonly electionMs: number;
  readonly tickMs: number;
  readonly globals: boolean;
}

/** One life of a node, from a start to its crash. */
interface Instance {
  readonly host: RaftHost;
  node: FuzzedNode | null;
}

/** The arrival of a message. */
interface Delivery {
  readonly id: string;
  readonly from: number;
  /** The number of messages that the receiver sends back in the same step. */
  replies: number;
}

/** In election timeouts: how soon a lost call fails, and how soon one fails whose handler never returns. */
const LOST_CALL_TIMEOUT = 0.2;
const CALL_TIMEOUT = 8;

class LostCall extends Error {}

export class Cluster {
  readonly clock: SimulatedClock = new SimulatedClock();
  readonly reader: MessageReader = new MessageReader();
  readonly network: Network;
  readonly ids: readonly number[];
  readonly lines: string[];
  /** The proposals and faults so far, in words. */
  readonly story: string[] = [];
  /** The first error of a node. It ends the run. */
  thrown: { readonly node: number; readonly error: unknown } | null = null;
  /** The latest error of `propose` on each node. */
  readonly refusals: Map<number, unknown> = new Map();
  /** Commands are numbered from 1. This has the highest number that each node has applied since its start. */
  readonly applied: Map<number, number> = new Map();
  proposed = 0;
  steps = 0;
  usesStore = false;
  onDelivery: (line: string, from: number, to: number) => void = () => {};
  /** Called with the first node that applies an index. */
  onCommit: (node: number) => void = () => {};
  readonly #instances = new Map<number, Instance>();
  readonly #machines = new Map<number, { readonly disk: Map<string, unknown>; readonly random: () => number }>();
  readonly #timers = new Map<unknown, Cancel>();
  #timerCount = 0;
  #commit = -1;
  #running: RaftHost;
  #delivery: Delivery | null = null;

  constructor(readonly settings: RunSettings) {
    const { electionMs, seed, size } = settings;
    this.network = new Network(this.clock, seed, electionMs);
    this.ids = Array.from({ length: size }, (_, i) => i + 1);
    this.lines = [`raftfold: test seed ${seed}`, `raftfold: voters ${this.ids.join(" ")}`];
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
      for (;;) {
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
    this.lines.push(`# ${line}`);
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
        if (typeof node?.receive !== "function" || typeof node.propose !== "function") {
          throw new TypeError("createNode must return an object with the methods receive and propose.");
        }
        instance.node = node;
        if (node.tick !== undefined) host.clock.setInterval(() => node.tick?.(), this.settings.tickMs);
      })
    );
  }

  crash(id: number): void {
    this.#instances.delete(id);
    this.applied.delete(id);
  }

  /** Offers each node a command of its own, because a deposed leader must get some too. */
  propose(): void {
    for (const instance of this.#instances.values()) {
      const command = `cmd${++this.proposed}`;
      this.clock.soon(() =>
        this.#step(instance.host, async () => {
          try {
            await instance.node?.propose(command);
          } catch (error) {
            this.refusals.set(instance.host.id, error);
          }
        })
      );
    }
  }

  #isUp(host: RaftHost): boolean {
    return this.#instances.get(host.id)?.host === host;
  }

  #step(host: RaftHost, work: () => unknown, delivery: Delivery | null = null): void {
    if (!this.#isUp(host)) return;
    this.steps++;
    this.#running = host;
    this.#delivery = delivery;
    try {
      const result = work();
      if (isInstance(result, Promise)) result.catch((error) => this.#fail(host, error));
    } catch (error) {
      this.#fail(host, error);
    }
  }

  #fail({ id }: RaftHost, error: unknown): void {
    if (!(error instanceof LostCall)) this.thrown ??= { node: id, error };
  }

  #hostOf(id: number): RaftHost {
    const { disk, random } = entryOf(this.#machines, id, () => ({
      disk: new Map(),
      random: randomStream(this.settings.seed, `node ${id}`).next,
    }));
    const clear = (timer: unknown): void => this.#timers.get(timer)?.();
    const host: RaftHost = {
      id,
      peers: this.ids.filter((other) => other !== id),
      send: (to, message) => this.#send(host, to, message),
      call: <Response>(to: number, request: unknown) => this.#call(host, to, request) as Promise<Response>,
      store: {
        get: <Value>(key: string) => copyOf(disk.get(key)) as Value | undefined,
        set: (key, value) => {
          this.usesStore = true;
          if (this.#isUp(host)) disk.set(key, copyOf(value));
        },
      },
      clock: {
        now: () => this.clock.now(),
        setTimeout: (callback, ms) => this.#setTimer(host, callback, ms, false),
        setInterval: (callback, ms) => this.#setTimer(host, callback, ms, true),
        clearTimeout: clear,
        clearInterval: clear,
      },
      random,
      apply: (index, command) => this.#apply(host, index, command),
    };
    return host;
  }

  #setTimer(host: RaftHost, callback: () => unknown, ms: number | undefined, repeats: boolean): number {
    const timer = ++this.#timerCount;
    // A loop of immediate timers must not stop time.
    const arm = (): unknown => this.#timers.set(timer, this.clock.after(Math.max(1, Math.ceil(ms || 0)), fire));
    const fire = (): void => {
      if (repeats && this.#isUp(host)) arm();
      this.#step(host, callback);
    };
    arm();
    return timer;
  }

  #apply(host: RaftHost, index: number, command: unknown): void {
    if (!this.#isUp(host)) return;
    if (!Number.isSafeInteger(index) || index < 0) {
      return this.#fail(host, new TypeError(`apply needs a log index as its first argument, got ${jsonOf(index)}.`));
    }
    const text = jsonOf(command);
    this.lines.push(`raftfold: applied ${host.id} ${index} ${text}`);
    const number = Number(/cmd(\d+)/.exec(text)?.[1] ?? 0);
    this.applied.set(host.id, Math.max(number, this.applied.get(host.id) ?? 0));
    if (index <= this.#commit) return;
    this.#commit = index;
    this.onCommit(host.id);
  }

  #send(host: RaftHost, to: number, message: unknown): void {
    const cause = this.#delivery?.from === to ? this.#delivery : null;
    if (cause !== null) cause.replies++;
    this.#post(host, to, message, cause, ({ node }, copy) => node?.receive(copy, host.id));
  }

  #call(host: RaftHost, to: number, request: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const failAfter = (timeouts: number): number =>
        host.clock.setTimeout(
          () => reject(new LostCall(`node ${to} did not answer`)),
          timeouts * this.settings.electionMs,
        );
      const timer = failAfter(CALL_TIMEOUT);
      const lose = (): unknown => failAfter(LOST_CALL_TIMEOUT);
      const answer = (caller: Instance, response: unknown): void => {
        host.clock.clearTimeout(timer);
        if (caller.host === host) resolve(response);
      };
      this.#post(host, to, request, null, async (callee, copy, delivery) => {
        const response = await callee.node?.receive(copy, host.id);
        this.#post(callee.host, host.id, response, { ...delivery, replies: 1 }, answer, lose);
      }, lose);
    });
  }

  #post(
    sender: RaftHost,
    to: number,
    message: unknown,
    cause: Delivery | null,
    handle: (receiver: Instance, copy: unknown, delivery: Delivery) => unknown,
    lose?: () => void,
  ): void {
    if (!this.#isUp(sender)) return;
    if (!this.ids.includes(to)) {
      return this.#fail(
        sender,
        new TypeError(`the receiver must be one of the numbers ${this.ids.join(", ")}, got ${jsonOf(to)}.`),
      );
    }
    const from = sender.id;
    const sent = copyOf(message);
    const body = jsonOf(message);
    let copies = 0;
    this.network.transmit(from, to, () => {
      const receiver = this.#instances.get(to);
      if (!receiver?.node) return lose?.();
      const delivery = { id: `m${this.lines.length + 1}`, from, replies: 0 };
      // The paper's responses do not name their requests, and under these faults the checker could not infer them.
      const reply = cause?.replies === 1 ? `"inReplyTo":"${cause.id}",` : "";
      // The response to a snapshot has only a term, which is recognized only beside `inReplyTo`.
      const content = /^\{"term":\d+\}$/i.test(body) ? body.slice(1, -1) : `"body":${body}`;
      const line = `{"from":${from},"to":${to},"msgId":"${delivery.id}",${reply}${content}}`;
      const isAmbiguous = copies++ > 0 && reply === "" && this.reader.responseIn(line) !== null;
      this.lines.push(isAmbiguous ? `# node ${to} gets a duplicate of an answer from node ${from}` : line);
      this.#step(receiver.host, () => handle(receiver, copyOf(sent), delivery), delivery);
      this.onDelivery(line, from, to);
    }, lose);
  }
}
