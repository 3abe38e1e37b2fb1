// Starts processes of `job_worker.ts` in one working directory, and collects their events.
import { linesOf } from "../../support/lines.ts";
import { sharedDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";
import type { WorkerEvent } from "./job_worker.ts";
import { bundled, type Runtime, RUNTIMES } from "../replicate/runtimes.ts";
import { spawnChild } from "../../support/children.ts";

export interface WorkerProcess {
  readonly options: object;
  send(command: string): Promise<void>;
  /** Makes the worker call `close`, and resolves with its exit code. */
  close(): Promise<number>;
  kill(): Promise<void>;
}

type Event = WorkerEvent & { readonly worker: WorkerProcess };

export class JobWorkers {
  readonly directory: string = sharedDirectory();
  readonly running: Set<WorkerProcess> = new Set();
  stderr = "";
  readonly #events: Event[] = [];
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  async start(options: object): Promise<WorkerProcess> {
    const [command, ...args] = [
      ...RUNTIMES[this.#runtime](),
      await bundled("job_worker", import.meta.url),
      JSON.stringify(options),
    ];
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = spawnChild(new Deno.Command(command, { args, cwd: this.directory, ...pipes }));
    const input = child.stdin.getWriter();
    const worker: WorkerProcess = {
      options,
      send: (command) => input.write(new TextEncoder().encode(`${command}\n`)),
      async close() {
        await input.close().catch(() => {}); // the process may have ended
        return (await ended)[0].code;
      },
      kill: async () => {
        if (this.running.has(worker)) child.kill("SIGKILL");
        await worker.close();
      },
    };
    const ended = Promise.all([
      child.status.finally(() => this.running.delete(worker)),
      eachLine(child.stdout, (line) => this.#events.push({ ...JSON.parse(line), worker })),
      eachLine(child.stderr, (line) => this.stderr += `${line}\n`),
    ]);
    this.running.add(worker);
    await this.event("ready", 0, worker);
    return worker;
  }

  events(type: Event["type"], worker?: WorkerProcess): readonly Event[] {
    return this.#events.filter((event) => event.type === type && event.worker === (worker ?? event.worker));
  }

  /** Waits for the event of a type with the number `index`, from 0. */
  event(type: Event["type"], index: number, worker?: WorkerProcess): Promise<Event> {
    return waitFor(`${type} number ${index}`, () => this.events(type, worker)[index], { details: () => this.stderr });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.running].map((worker) => worker.kill()));
  }
}

async function eachLine(stream: Deno.ChildProcess["stdout"], receive: (line: string) => void): Promise<void> {
  for await (const line of linesOf(stream)) receive(line);
}
