// Repeats one node's recorded steps on the host under test, records what the host does, and checks that record against
// the rules for hosts ("host-rule-N").
//
// A recorded step is either an input (a tick, a request or a peer's message), which is given to the host, or a report
// (such as `Persisted`), which the host must produce itself. The host's I/O is replaced by `delay()`, so this class
// decides when each write finishes: when the log shows its report.
//
// The host need not take the recorded steps. It may have been fixed, and its queue may order inputs and reports
// differently. So the two runs are never compared: only the new one can prove a mistake.
import * as E from "fp-ts/lib/Either.js";
import { type Outbox, step } from "../../../core/mod.ts";
import { isFromPeer, isSelfAddressed } from "../../../core/message_origin.ts";
import { Message } from "../../recorder/mod.ts";
import { PATIENT_TICK, type ScannedStep } from "../../logs/mod.ts";
import { HostProcess, keyOf, remove } from "./host_process.ts";
import { type Pace, pollUntil } from "./pace.ts";
import type { StartHost, Surroundings } from "./surroundings.ts";
import { hasObjection, HostRecord } from "./host_record.ts";
import { isReport, overtakes } from "./reports.ts";

/** What all runs of one call of `rerun` share. */
export interface Trial {
  readonly start: StartHost;
  /** Whether the log shows a mistake of the host. */
  readonly hasMistake: boolean;
  /** The results of the membership changes, on which all nodes must agree. */
  readonly changes: Map<string, string>;
  readonly pace: Pace;
}

/** How far ahead to look for a report that the recorded disk has finished out of order. */
const LOOKAHEAD_STEPS = 20;
const START_TIMEOUT_MS = 2_000;

/** A host that flushes in a loop always has a delay pending. It counts as idle after this many without a result. */
const MAX_IDLE_DELAYS = 64;
/** A host that has results after this many delays in a row never stops working. */
const MAX_DELAYS = 100_000;

const USE_DELAY = "Replace its timers and its I/O by delay() and store.";

/** A log does not show whether an input came during the write of a vote. If it has a mistake, that may be the cause. */
const QUEUE_INPUTS = "The host was given an input before it had handled the previous one. " +
  "If its real caller awaits each input, queue the inputs in the function that start returns.";

export class NodeRun {
  readonly #record: HostRecord;
  readonly #errors: unknown[] = [];
  #hasOverlappedInputs = false;
  #process = new HostProcess();
  /** The key of the latest report that the recorded node waits for, until the log has it. */
  #awaitedReport: string | null = null;

  constructor(readonly steps: readonly ScannedStep[], readonly trial: Trial) {
    this.#record = new HostRecord(trial.changes);
  }

  /** Ends with a crash after at most `maxWrites` of the writes that are still in flight. Returns how many have finished. */
  async run(maxWrites: number): Promise<number> {
    try {
      await this.#restart();
      for (const [i, step] of this.steps.entries()) {
        if (step.followsRestart) {
          if (i === this.steps.length - 1) break;
          await this.#finishDelays().then(() => this.#restart());
        }
        await this.#repeat(step, this.steps.slice(i + 1, i + LOOKAHEAD_STEPS));
      }
      let finished = 0;
      await this.#finishDelays(() => {
        finished++;
        return finished <= maxWrites;
      });
      const latest = this.#record.latestState;
      const hasFinishedAllWrites = maxWrites === Infinity;
      // A host that is about to crash may still owe reports, so only the restart is checked.
      if (hasFinishedAllWrites) await this.#check();
      await this.#restart();
      await this.#check();
      if (hasFinishedAllWrites) {
        this.#require(this.#record.whyNotFollowed(latest, this.steps[this.steps.length - 1].after));
      }
      return Math.min(finished, maxWrites);
    } finally {
      this.#process.hasCrashed = true;
    }
  }

  // ---- Driving the host ----

  async #repeat({ before, message, outbox }: ScannedStep, later: readonly ScannedStep[]): Promise<void> {
    const process = this.#process;
    const { delays, produced } = process;
    const key = keyOf(message);
    if (isReport(message, before)) {
      // The disk is as slow as it was in the log, and finishes writes in the same order.
      const isEarly = this.trial.hasMistake && later.some((step) => overtakes(message, step.message));
      if (isEarly && !produced.includes(key)) delays.reverse();
      await this.#waitUntil(() => produced.includes(key));
      remove(produced, key);
    } else if (!remove(produced, key)) {
      if (isFromPeer(message) && !hasObjection(outbox)) this.#record.accepted.add(key);
      await this.#give(message);
    }
    // The real caller may await each input. Only a report that the log still lacks shows that the next input came during
    // a write. The host's own writes show nothing: it can write where the recorded node did not.
    this.#noteAwaitedReport(key, outbox);
    if (!this.trial.hasMistake && this.#awaitedReport === null) {
      await this.#finishDelays(() => !process.latestInput.isHandled);
    }
    // A fixed host must not seem to hang where the log lacks a report.
    await this.#finishDelays(() => process.ticksGiven - delays[0].tick > before.options.electionTick);
  }

  #noteAwaitedReport(steppedKey: string, outbox: Outbox): void {
    if (steppedKey === this.#awaitedReport) this.#awaitedReport = null;
    const report = outbox.flatMap((effect) => effect.type === "Persist" ? effect.then : []).findLast(isSelfAddressed);
    if (report !== undefined) this.#awaitedReport = keyOf(report);
  }

  async #give(message: Message): Promise<void> {
    const process = this.#process;
    // A host that waits for nothing has dropped what it has not stepped, such as a read on a follower.
    if (process.delays.length === 0 && !this.trial.pace.usesRealTime) process.queued.length = 0;
    process.queued.push(keyOf(message));
    if (message.type === "Tick") process.ticksGiven++;
    this.#hasOverlappedInputs ||= !process.latestInput.isHandled;
    const input = { isHandled: false };
    process.latestInput = input;
    await this.#call(async () => {
      await process.give?.(message);
      input.isHandled = true;
    });
  }

  async #waitUntil(isDone: () => boolean): Promise<void> {
    for (let count = 0; count < MAX_IDLE_DELAYS; count++) {
      await this.#finishDelays(() => !isDone());
      if (isDone() || this.#errors.length > 0 || !await this.trial.pace.resumes()) return;
    }
  }

  /** Finishes the host's delays, oldest first, for as long as `isDue` holds and the host is not idle. */
  async #finishDelays(isDue: () => boolean = () => true): Promise<void> {
    const { delays } = this.#process;
    const { pace } = this.trial;
    for (let count = 0, idle = 0; delays.length > 0 && idle < MAX_IDLE_DELAYS && isDue(); count++) {
      if (count === MAX_DELAYS) throw this.#cannotDrive("it never stops working. Let it rest until its next input.");
      const callsBefore = pace.calls;
      const delaysBefore = delays.length;
      await this.#call(() => delays.shift()?.finish());
      const hasOnlyDelayedAgain = pace.calls === callsBefore + 1 && delays.length === delaysBefore;
      idle = hasOnlyDelayedAgain ? idle + 1 : 0;
    }
  }

  /** Lets the host work until it waits. Its result is not awaited, because a request may never end. */
  async #call(work: () => unknown): Promise<void> {
    const process = this.#process;
    new Promise((resolve) => resolve(work())).catch((error) => {
      if (!process.hasCrashed) this.#errors.push(error);
    });
    await this.trial.pace.settle();
  }

  async #restart(): Promise<void> {
    this.#process.hasCrashed = true;
    this.#awaitedReport = null;
    const process = new HostProcess();
    this.#process = process;
    const hasEnded = (): boolean => process.give !== null || this.#errors.length > 0;
    await this.#call(async () => {
      const give = await this.trial.start(this.#surroundingsOf(process));
      if (typeof give !== "function") throw this.#cannotDrive(`start must return a function, got ${typeof give}.`);
      process.give = give;
    });
    for (let count = 0; !hasEnded(); count++) {
      const isWorking = await pollUntil(() => hasEnded() || process.delays.length > 0, START_TIMEOUT_MS);
      if (!isWorking || count === MAX_IDLE_DELAYS) {
        throw this.#cannotDrive(`start does not finish. It must not wait for a leader or a peer. ${USE_DELAY}`);
      }
      await this.#finishDelays(() => process.give === null);
    }
  }

  // ---- The host's calls ----

  #surroundingsOf(process: HostProcess): Surroundings {
    const { configuration: { voters }, id } = this.steps[0].before;
    const unlessCrashed = <A>(work: () => A): A | undefined => {
      if (process.hasCrashed) return undefined;
      this.trial.pace.calls++;
      return work();
    };
    return {
      id,
      voters,
      step: (node, message) => unlessCrashed(() => this.#record.step(process, node, message)) ?? step(node, message),
      store: {
        get: <Value>(key: string) => this.#record.store.get(key) as Value | undefined,
        set: (key, value) =>
          unlessCrashed(() => {
            this.#record.store.set(key, value);
            this.#record.usesStore ||= process.give !== null;
            process.stored();
          }),
      },
      delay: () =>
        new Promise((finish) => unlessCrashed(() => process.delays.push({ finish, tick: process.ticksGiven }))),
      send: (json) => unlessCrashed(() => this.#checkSent(json)),
      fail: (error) => void unlessCrashed(() => this.#errors.push(error)),
    };
  }

  #checkSent(json: unknown): void {
    const message = Message.is(json) ? E.right(json) : Message.decode(json);
    if (E.isLeft(message)) {
      this.#errors.push(this.#cannotDrive(`send needs one message as JSON, got ${JSON.stringify(json)}.`));
    } else {
      this.#record.sent(this.#process, message.right);
    }
  }

  // ---- The verdict ----

  /** Throws if the host has broken a rule, or if it cannot be tested. */
  async #check(): Promise<void> {
    const process = this.#process;
    // A log shows a node's state only through its next step.
    const { ticksStepped } = process;
    await this.#give(PATIENT_TICK);
    await this.#waitUntil(() => process.ticksStepped > ticksStepped);
    const hint = this.#record.firstHint();
    if (hint === undefined && this.#errors.length > 0) throw this.#errors[0];
    const breach = hint === undefined
      ? this.#record.breachOutsideLog()
      : `${hint.kind}: ${hint.message}. ${hint.cause}`;
    if (breach === null && process.ticksStepped > ticksStepped) return;

    const { pace } = this.trial;
    if (pace.usesRealTime || await pace.actsLater()) throw this.#cannotDrive(`it waits in real time. ${USE_DELAY}`);
    this.#require(this.#record.whyStartIsNotEmpty());
    if (this.#record.hidesWrites) {
      throw this.#cannotDrive(`it never calls store.set, so its writes cannot be seen. ${USE_DELAY}`);
    }
    if (breach !== null) throw new Error(this.#hasOverlappedInputs ? `${breach} ${QUEUE_INPUTS}` : breach);
    throw this.#cannotDrive(`it does not pass a Tick to the given step. Call that step for each input. ${USE_DELAY}`);
  }

  /** Throws if there is a reason why the host cannot be tested. */
  #require(obstacle: string | null): void {
    if (obstacle !== null) throw this.#cannotDrive(obstacle);
  }

  #cannotDrive(reason: string): Error {
    return new Error(`rerun cannot drive the host of node ${this.steps[0].node}: ${reason}`);
  }
}
