// A node in a child process that can be stopped, paused and killed.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { isInstance } from "../../../effects/base/realm.ts";
import { linesOf } from "../../support/lines.ts";
import { spawnChild } from "../../support/children.ts";

/** The JSON line that a node prints when it is ready for clients. */
export interface ReadyLine {
  readonly id: number;
  readonly peer: string;
  /** The address for Redis clients. */
  readonly resp: string;
  /** The address for HTTP clients. */
  readonly http: string;
}

/** How to start a node. */
export interface NodeProcessOptions {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** The file that stdout and stderr are appended to. */
  readonly log: string;
}

/** How a process ended. */
export interface ExitStatus {
  /** The exit code, or 128 plus the signal number. */
  readonly code: number;
  /** The signal that terminated the process. */
  readonly signal: string | null;
}

const STARTUP_TIMEOUT_MS = 120_000;

/** A child process that is killed when the parent exits, even if the parent is killed. */
export class NodeProcess {
  readonly pid: number;
  /** Resolves when the node is ready, or with the reason why it failed to start. */
  readonly ready: Promise<Either<string, ReadyLine>>;
  /** Resolves when the process has exited and its output is in the log file. */
  readonly exited: Promise<ExitStatus>;
  readonly #child: Deno.ChildProcess;
  #hasExited = false;
  #exitExpected = false;

  constructor({ command, log }: NodeProcessOptions) {
    const [program, ...args] = command;
    this.#child = spawnChild(new Deno.Command(program, { args, stdin: "null", stdout: "piped", stderr: "piped" }));
    this.pid = this.#child.pid;
    const file = Deno.openSync(log, { create: true, append: true });
    const ready = Promise.withResolvers<Either<string, ReadyLine>>();
    const fail = (why: string): void => ready.resolve(E.left(`Cannot start a node: ${why}. Its output is in ${log}.`));
    const output = Promise.all([
      copyToLog(this.#child.stdout, file, (line) => {
        const said = parseReadyLine(line);
        if (said !== undefined) ready.resolve(E.right(said));
      }),
      copyToLog(this.#child.stderr, file, () => {}),
    ]);
    const timer = setTimeout(() => fail(`it was not ready after ${STARTUP_TIMEOUT_MS / 1000} s`), STARTUP_TIMEOUT_MS);
    this.ready = ready.promise.finally(() => clearTimeout(timer));
    this.exited = this.#wait(output, file);
    void this.exited.then(({ code }) => fail(`it ended with code ${code}`));
  }

  get isRunning(): boolean {
    return !this.#hasExited;
  }

  /** Whether the process exited without a call to `kill` or `stop`. */
  get endedUnexpectedly(): boolean {
    return this.#hasExited && !this.#exitExpected;
  }

  /** Sends SIGKILL and waits for the exit. */
  async kill(): Promise<ExitStatus> {
    this.#end("SIGKILL");
    return await this.exited;
  }

  /** Sends SIGTERM and waits for the exit. */
  async stop(): Promise<ExitStatus> {
    this.#end("SIGTERM");
    return await this.exited;
  }

  pause(): void {
    this.#signal("SIGSTOP");
  }

  resume(): void {
    this.#signal("SIGCONT");
  }

  #end(signal: Deno.Signal): void {
    if (!this.#hasExited) this.#exitExpected = true;
    this.#signal(signal);
  }

  #signal(signal: Deno.Signal): void {
    if (!this.#hasExited) sendSignal(signal, this.#child);
  }

  async #wait(output: Promise<unknown>, file: Deno.FsFile): Promise<ExitStatus> {
    const guard = killOnParentExit(this.pid);
    const { code, signal } = await this.#child.status;
    this.#hasExited = true;
    await guard.end();
    await output;
    file.close();
    return { code, signal };
  }
}

/**
 * Kills process `pid` if this program exits before calling `end`. A shell waits for EOF on its stdin, which arrives
 * even if this program is killed.
 */
function killOnParentExit(pid: number): { readonly end: () => Promise<void> } {
  // The shell ignores Ctrl-C because it must outlive this program.
  const script = 'trap "" HUP INT TERM; while read -r _; do :; done; kill -KILL "$0"';
  const args = ["-c", script, String(pid)];
  const guard = spawnChild(new Deno.Command("sh", { args, stdin: "piped", stdout: "null", stderr: "null" }));
  return {
    async end() {
      sendSignal("SIGKILL", guard); // before closing stdin, which would trigger the kill
      await guard.status;
      await guard.stdin.close();
    },
  };
}

function sendSignal(signal: Deno.Signal, child: Deno.ChildProcess): void {
  try {
    child.kill(signal);
  } catch (error) {
    // The process may have just exited.
    if (!isInstance(error, TypeError) && !(error instanceof Deno.errors.NotFound)) throw error;
  }
}

async function copyToLog(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  file: Deno.FsFile,
  seen: (line: string) => void,
): Promise<void> {
  const lines = linesOf(stream);
  for await (const line of lines) {
    file.writeSync(new TextEncoder().encode(`${line}\n`));
    seen(line);
  }
}

function parseReadyLine(line: string): ReadyLine | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    const { ready, id, peer, resp, http } = JSON.parse(line);
    return ready === true ? { id, peer, resp, http } : undefined;
  } catch {
    return undefined;
  }
}
