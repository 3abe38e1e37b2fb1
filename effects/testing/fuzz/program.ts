// Runs the nodes in a child process, which answers each JSON line on its standard input with one on its output.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import * as E from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { isInstance } from "../../base/realm.ts";
import { type Language, languageOf } from "./describe_renames.ts";
import { type CompactingNode, Hang, type RaftHost, type Subject } from "./host.ts";
import { killDescendants } from "./kill_descendants.ts";
import { type Answer, ANSWER_FORM, describeSilence, parseAnswer, quote } from "./program_output.ts";

const MAX_ANSWER_CHARS = 1 << 24;
/** Of a longer output of one run, the end is kept. */
const MAX_OUTPUT_CHARS = 1 << 24;
/** The number of turns in which the rest of that output is read. A program may print without end. */
const MAX_OUTPUT_READS = 20;
/** The first answer may have to wait for a compiler. */
const START_FACTOR = 6;
/** How long a program may take to exit after it has printed something other than an answer. */
const EXIT_WAIT_MS = 2_000;

/** One process hosts all nodes of all runs. It is started again after it has failed. */
export class Program implements Subject {
  wantsSnapshots = false;
  /** Called after each answer, with the number of answers so far. */
  onAnswer: (answers: number) => void = () => {};
  #answers = 0;
  #child: ChildProcessWithoutNullStreams | null = null;
  #pending: Promise<void> | null = null;
  #stdout = "";
  #stderr = "";
  /** How the process ended, such as "exited with code 1". Null while it runs. */
  #exitReason: string | null = null;
  #wake: () => void = () => {};

  constructor(readonly command: readonly string[], readonly timeoutMs: number) {}

  get language(): Language {
    return languageOf(this.command);
  }

  /** Rejects with a `BadInput` if the program does not follow the protocol. */
  readonly pending = (): Promise<void> | null => this.#pending;

  readonly create = (host: RaftHost, fail: (error: unknown) => void): CompactingNode => {
    const step = (type: string, fields: object = {}): void => {
      const input = JSON.stringify({ type, node: host.id, now: host.clock.now(), ...fields });
      this.#pending = this.#exchange(input).then((answer) => {
        if (isInstance(answer, Error)) fail(answer);
        else this.#perform(parseAnswer(answer, input), host);
        this.#pending = null;
      });
      this.#pending.catch(() => {}); // the cluster awaits it only after the clock has stopped
    };
    step("start", { peers: host.peers, store: host.store.get("") ?? null, seed: Math.floor(host.random() * 2 ** 31) });
    return {
      tick: () => step("tick"),
      receive: (message, from) => step("receive", { from, message }),
      propose: (command) => step("propose", { command }),
      compact: (index, snapshot) => step("compact", { index, snapshot }),
    };
  };

  readonly takeOutput = async (): Promise<string> => {
    // Standard error is another pipe, so it may lag behind the last answer.
    for (let reads = 0; reads < MAX_OUTPUT_READS; reads++) {
      const { length } = this.#stderr;
      await new Promise((resolve) => setTimeout(resolve, 1));
      if (this.#stderr.length === length) break;
    }
    const output = this.#stderr;
    this.#stderr = "";
    return output;
  };

  readonly reset = async (): Promise<void> => {
    await this.stop();
    this.#pending = null;
  };

  async stop(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    const { pid } = child;
    const isRunning = this.#exitReason === null && child.exitCode === null && child.signalCode === null;
    // Between two steps, the child of a launcher ends with its input. Within a step, it may never read again.
    if (isRunning && pid !== undefined && this.#pending !== null) {
      const killed = E.tryCatch(() => killDescendants(pid), String);
      if (E.isLeft(killed)) console.warn(`Child processes of the program may still be running (${killed.left}).`);
    }
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream?.destroy();
    if (!isRunning) return;
    await new Promise((resolve) => child.once("exit", resolve).kill("SIGKILL"));
  }

  #perform({ apply, send, snapshots = false, store = null }: t.TypeOf<typeof Answer>, host: RaftHost): void {
    this.wantsSnapshots ||= snapshots;
    if (store !== null) host.store.set("", store);
    // A program may iterate over its peers in a random order, as Go does over a map.
    for (const { message, to } of send?.toSorted((a, b) => a.to - b.to) ?? []) host.send(to, message);
    for (const { command, index } of apply ?? []) host.apply(index, command);
  }

  #addOutput(text: string): void {
    this.#stderr += text;
    if (this.#stderr.length <= MAX_OUTPUT_CHARS) return;
    this.#stderr = `(Earlier output was dropped.)\n${this.#stderr.slice(-MAX_OUTPUT_CHARS / 2)}`;
  }

  #start(): ChildProcessWithoutNullStreams {
    const child = spawn(this.command[0], this.command.slice(1));
    const update = (change: () => unknown): void => {
      if (this.#child !== child) return;
      change();
      this.#wake();
    };
    this.#stdout = "";
    this.#stderr = "";
    this.#exitReason = null;
    child.on("error", ({ message }) => update(() => this.#exitReason ??= `could not be started (${message})`));
    child.on("close", (code, signal) => update(() => this.#exitReason ??= `exited with ${signal ?? `code ${code}`}`));
    child.stdin?.on("error", () => {}); // the exit that broke the pipe says more
    child.stdout?.setEncoding("utf8").on("data", (text) => update(() => this.#stdout += text));
    child.stderr?.setEncoding("utf8").on(
      "data",
      (text) => update(() => this.#addOutput(text)),
    );
    return child;
  }

  /** Returns the answer, or the error of a program that worked until now. */
  async #exchange(input: string): Promise<string | Error> {
    const limitMs = this.timeoutMs * (this.#child === null ? START_FACTOR : 1);
    this.#child ??= this.#start();
    if (this.#stdout !== "") {
      throw new BadInput(`The program printed an extra line: ${quote(this.#stdout)}\n${ANSWER_FORM}`);
    }
    this.#child.stdin?.write(`${input}\n`);
    await this.#waitFor(() => this.#stdout.includes("\n") || this.#stdout.length >= MAX_ANSWER_CHARS, limitMs);
    const length = this.#stdout.length < MAX_ANSWER_CHARS ? this.#stdout.indexOf("\n") + 1 : MAX_ANSWER_CHARS;
    if (length === 0) return await this.#giveUp(input, limitMs);
    const answer = this.#stdout.slice(0, length);
    if (this.#mayBeCrashReport(answer)) {
      await this.#waitFor(() => this.#stdout.length >= MAX_ANSWER_CHARS, EXIT_WAIT_MS);
      if (this.#exitReason !== null) {
        this.#stderr += quote(this.#stdout);
        return await this.#giveUp(input, limitMs);
      }
    }
    this.#stdout = this.#stdout.slice(length);
    this.#answers++;
    this.onAnswer(this.#answers);
    return answer;
  }

  /** A test runner such as Go's reports a panic on standard output before it exits. */
  #mayBeCrashReport(line: string): boolean {
    const isJson = line.trimStart().startsWith("{");
    return !isJson && (this.#answers > 0 || line.startsWith("--- FAIL"));
  }

  /** Resolves once `isDone` holds, the process has ended or the time is up. */
  #waitFor(isDone: () => boolean, limitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, limitMs);
      this.#wake = () => {
        if (this.#exitReason === null && !isDone()) return;
        clearTimeout(timer);
        resolve();
      };
      this.#wake();
    });
  }

  /** Stops a program that has not answered. One that has never answered is the user's mistake, and not a finding. */
  async #giveUp(input: string, limitMs: number): Promise<Error> {
    const exitReason = this.#exitReason;
    const message = describeSilence(exitReason, input, limitMs, this.#stderr);
    await this.stop();
    if (this.#answers === 0) throw new BadInput(message);
    return exitReason === null ? new Hang(message) : new Error(message);
  }
}
