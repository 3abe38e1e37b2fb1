// Runs several instances of an installed application on loopback, and follows the reports of their job.
import { assertEquals, assertGreaterOrEqual, assertNotEquals } from "@std/assert";
import { tempDirectory } from "../support/directory.ts";
import { freeAddresses } from "../support/ports.ts";
import { spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";
import { QUIET } from "./install.ts";

export interface App {
  readonly directory: string;
  /** The command that runs one instance in the foreground. */
  command(port: string): readonly string[];
  /** How many workers of an instance print "loaded". `deno serve` loses a signal that arrives before the last has. */
  readonly threads?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** A line of `apps/report.cjs`. */
export interface Report {
  readonly instance: number;
  readonly pid: number;
  readonly worker: string;
  readonly fence: number;
}

export const INSTANCES: readonly number[] = [0, 1, 2];

export class Fleet {
  readonly #directory = tempDirectory();
  readonly #http = freeAddresses(INSTANCES.length);
  readonly #peers = freeAddresses(INSTANCES.length);
  readonly #monitors = freeAddresses(INSTANCES.length);
  readonly #running = new Map<number, Deno.ChildProcess>();
  output = "";

  /** With `local`, the instances share one machine. With `cluster`, each stands for a machine. */
  constructor(readonly app: App, readonly form: "local" | "cluster") {
    Deno.writeTextFileSync(`${this.#directory}/reports`, "");
  }

  env(instance: number): Record<string, string> {
    const dataDir = `${this.#directory}/data-${this.form === "local" ? "shared" : instance}`;
    const place = this.form === "local" ? { local: "reports" } : {
      cluster: this.#peers,
      address: this.#peers[instance],
      ephemeralMember: true,
      monitor: this.#monitors[instance],
    };
    const [HOSTNAME, PORT] = this.#http[instance].split(":");
    return {
      ...QUIET,
      ...this.app.env,
      HOST: HOSTNAME,
      HOSTNAME,
      PORT,
      DATA_DIR: dataDir,
      INSTANCE: `${instance}`,
      JOB: JSON.stringify({ ...place, dataDir }),
      PM2_HOME: `${this.#directory}/pm2-${instance}`,
      REPORTS: `${this.#directory}/reports`,
    };
  }

  /** Resolves when the instance serves its own route. */
  async start(instance: number): Promise<void> {
    const env = this.env(instance);
    const [program, ...args] = this.app.command(env.PORT);
    const child = spawnProcess(program, args, { cwd: this.app.directory, env, stdout: "piped", stderr: "piped" });
    let printed = "";
    const collect = async (stream: typeof child.stdout): Promise<void> => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) {
        printed += text;
        this.output += `${instance}: ${text}`;
      }
    };
    const ended = Promise.all([child.status, collect(child.stdout), collect(child.stderr)]);
    this.#running.set(instance, child);
    void ended.then(() => this.#running.delete(instance));
    await this.#until("all threads to load", () => printed.split("loaded").length > (this.app.threads ?? 0));
    await this.untilServing(instance);
  }

  signal(instance: number, signal: Deno.Signal): void {
    const running = this.#running.get(instance);
    assertNotEquals(running, undefined, `Instance ${instance} has crashed.\n${this.output}`);
    running?.kill(signal);
  }

  async stop(instance: number, signal: Deno.Signal = "SIGTERM"): Promise<void> {
    this.signal(instance, signal);
    await this.#until(`instance ${instance} to end`, () => !this.#running.has(instance));
  }

  async untilServing(instance: number): Promise<void> {
    await this.#until(`instance ${instance} to serve`, async () => await get(this.#http[instance]) === "Hello");
  }

  /** Waits until every instance votes. */
  async untilFormed(): Promise<void> {
    if (this.form === "local") return;
    for (const monitor of this.#monitors) await this.#until(`${monitor} to be ready`, () => get(`${monitor}/ready`));
  }

  /** All reports so far. Fails if two runs have overlapped, or two workers have had the same fence. */
  reports(): Report[] {
    const lines = Deno.readTextFileSync(`${this.#directory}/reports`).split("\n").slice(0, -1);
    const reports: Report[] = lines.map((line) => JSON.parse(line));
    for (const [i, next] of reports.slice(1).entries()) {
      assertGreaterOrEqual(next.fence, reports[i].fence);
      if (next.fence === reports[i].fence) assertEquals(next, reports[i]);
    }
    return reports;
  }

  /** Waits for a new report, from a later run than that of `previous`. */
  nextReport(previous?: Report): Promise<Report> {
    const { length } = this.reports();
    const isLater = ({ fence }: Report): boolean => fence > (previous?.fence ?? 0);
    return this.#until("a report", () => this.reports().slice(length).findLast(isLater));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((instance) => this.stop(instance, "SIGKILL")));
  }

  #until<A>(what: string, condition: () => A | Promise<A>): Promise<Exclude<A, false | null | undefined>> {
    return waitFor(what, condition, { details: () => this.output });
  }
}

/** The body of a successful response, or else null. */
async function get(url: string): Promise<string | null> {
  try {
    const response = await fetch(`http://${url}`, { headers: { connection: "close" } });
    const body = await response.text();
    return response.ok ? body : null;
  } catch {
    return null; // nothing listens yet
  }
}
