// A world with real sockets on loopback and a real directory. Its simulated clock advances in small steps between turns
// of the event loop, so when a busy machine stalls the program, the clock stalls too.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { main } from "../../../../effects/cli.ts";
import * as raft from "../../../../mod.ts";
import { freeAddresses } from "../../../ports.ts";
import { type Options, range, World } from "./world.ts";

/** A wait begins with short steps. If it lasts, it is waiting for a timer, and long steps save CPU time. */
const [SHORT_STEP_MS, LONG_STEP_MS, SHORT_STEPS] = [5, 20, 40];

/** The limit of every wait in real time. Only a failing program reaches it. */
const REAL_TIMEOUT_MS = 60_000;

export function program(name: string, run: (machine: Machine) => Promise<void>): void {
  Deno.test(`0.5.0: ${name}`, async () => {
    await using machine = new Machine();
    await run(machine);
  });
}

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command line in this process. */
export async function raftfold(...args: readonly string[]): Promise<CommandResult> {
  const [out, err]: string[][] = [[], []];
  const code = await main(args, { out: (line) => out.push(line), err: (line) => err.push(line), terminal: false });
  return { code, out: out.join("\n"), err: err.join("\n") };
}

export class Machine extends World {
  readonly directory = Deno.makeTempDirSync({ prefix: "raftfold-manual-" });
  readonly #addresses = freeAddresses(8);
  #isSlowedDown = false;

  /** Keeps the clock from outrunning real time. Real disks and other processes do not stall with this one. */
  slowDown(): void {
    this.#isSlowedDown = true;
  }

  /** The peer address of process `id`, from 1 to 4. */
  peer(id: number): string {
    return this.#addresses[id - 1];
  }

  /** An address for the monitor of process `id`. */
  http(id: number): string {
    return this.#addresses[id + 3];
  }

  path(name: string | number): string {
    return `${this.directory}/${name}`;
  }

  /** Writes a file, and returns its path. */
  file(name: string, text: string): string {
    Deno.writeTextFileSync(this.path(name), text);
    return this.path(name);
  }

  /** The options that put the data of a process into a real directory. */
  onDisk(name: string | number): Options {
    this.slowDown();
    return { storage: undefined, dataDir: this.path(name), requestTimeoutMs: 300_000 };
  }

  override environment(id: number) {
    return { ...super.environment(id), transport: raft.tcpTransport({ listen: this.peer(id) }) };
  }

  override member(id: number, size = 3) {
    return { ...super.member(id, size), cluster: range(size).map((id) => this.peer(id)) };
  }

  override async until(condition: () => boolean, ms = Infinity): Promise<void> {
    const [end, realEnd] = [this.clock.now() + ms, performance.now() + REAL_TIMEOUT_MS];
    for (let steps = 0;; steps++) {
      const stepMs = steps < SHORT_STEPS ? SHORT_STEP_MS : LONG_STEP_MS;
      if (await this.clock.runUntil(condition, stepMs)) return;
      assert(
        this.clock.now() < end && performance.now() < realEnd,
        `Timed out: ${condition}\n${this.errors().join("\n")}`,
      );
      await delay(this.#isSlowedDown ? stepMs : 1);
    }
  }

  override async wait<A>(promise: Promise<A>, ms?: number): Promise<A> {
    let isSettled = false;
    promise.finally(() => isSettled = true).catch(() => {});
    await this.until(() => isSettled, ms);
    return promise;
  }

  pass(ms: number): Promise<void> {
    return this.wait(this.sleep(ms));
  }

  /** Repeats `check` until it no longer throws. */
  async eventually(check: () => unknown): Promise<void> {
    for (const end = performance.now() + REAL_TIMEOUT_MS;; await this.pass(250)) {
      try {
        return void await check();
      } catch (error) {
        if (performance.now() > end) throw error;
      }
    }
  }

  /** Runs a command line that must exit with `code`, and returns its output. */
  async exits(code: number, ...args: readonly string[]): Promise<string> {
    const result = await this.wait(raftfold(...args));
    assert.equal(
      result.code,
      code,
      `raftfold ${args.join(" ")} exited with ${result.code}:\n${result.out}\n${result.err}`,
    );
    return result.out || result.err;
  }

  /** Sends a request to the monitor of process `id`. */
  async get(id: number, path: string, init: RequestInit = {}) {
    const response = await this.wait(fetch(`http://${this.http(id)}${path}`, init));
    return { status: response.status, headers: response.headers, text: await this.wait(response.text()) };
  }

  async statuses(id: number, paths: readonly string[], token?: string): Promise<number[]> {
    const statuses: number[] = [];
    const init = token === undefined ? {} : { headers: { authorization: `Bearer ${token}` } };
    for (const path of paths) statuses.push((await this.get(id, path, init)).status);
    return statuses;
  }

  override async close(): Promise<void> {
    await super.close();
    Deno.removeSync(this.directory, { recursive: true });
  }
}

/** Binds a loopback address. Throws if it is in use. */
export function occupy(address: string): Deno.Listener {
  return Deno.listen({ hostname: "127.0.0.1", port: Number(address.split(":")[1]) });
}

const pathOf = (file: string) => fileURLToPath(new URL(`../../../../${file}`, import.meta.url));

/** Starts a command in a process of its own. `close` signals it, and resolves with its exit code. */
export function spawn(m: Machine, line: readonly string[], env: Record<string, string> = {}) {
  const args = ["run", "-A", "--quiet", `--config=${pathOf("deno.json")}`, pathOf("effects/cli.ts"), ...line];
  const child = new Deno.Command(Deno.execPath(), { args, env, stdin: "null", stdout: "piped", stderr: "piped" })
    .spawn();
  m.slowDown();
  const printed = { stdout: "", stderr: "" };
  const reading = (["stdout", "stderr"] as const).map(async (name) => {
    for await (const text of child[name].pipeThrough(new TextDecoderStream())) printed[name] += text;
  });
  let isRunning = true;
  const exited = Promise.all([child.status.finally(() => isRunning = false), ...reading]).then(([{ code }]) => code);
  return m.own({
    printed,
    exited,
    async ready() {
      await m.until(() => printed.stdout.includes("\n") || !isRunning);
      assert(isRunning, printed.stderr);
      return JSON.parse(printed.stdout);
    },
    close(signal: Deno.Signal = "SIGKILL") {
      if (isRunning) child.kill(signal);
      return exited;
    },
  });
}
