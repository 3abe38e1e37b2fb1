/**
 * Runs a program from `docs/examples` as three processes, patched to use free ports and a short election timeout and to
 * print when it listens and when it becomes leader.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { linesOf } from "../support/lines.ts";
import { freeAddresses } from "../support/ports.ts";
import { tempDirectory } from "../support/directory.ts";
import { spawnProcess } from "../support/process.ts";

const ROOT = new URL("../../", import.meta.url);

const SAY_WHO_LEADS = `(async () => {
  for await (const event of node.events()) if (event.type === "RoleChanged" && event.to === "leader") console.log("leader", id);
})();
`;

export class ThreeProcesses {
  /** The HTTP URL of each process. */
  readonly urls: readonly string[];
  /** The combined output of all processes. */
  readonly lines: string[] = [];
  readonly #folder: string;
  readonly #children = new Map<number, Deno.ChildProcess>();
  readonly #reading: Promise<void>[] = [];
  #wake = (): void => {};

  private constructor(folder: string, urls: readonly string[]) {
    this.#folder = folder;
    this.urls = urls;
  }

  /** Starts `program` as nodes 1 to 3, and waits until all listen and one leads. `edit` patches its source first. */
  static async start(program: string, edit = (source: string): string => source): Promise<ThreeProcesses> {
    const ports = freeAddresses(6).map((address) => address.split(":")[1]);
    const [forPeers, forClients] = [ports.slice(0, 3), ports.slice(3)];
    const source = await Deno.readTextFile(new URL(`docs/examples/${program}`, ROOT));
    const changed = edit(source)
      // The import map has test-only packages only for files inside the repository.
      .replace(/from "(hono.*)"/g, (_, name) => `from "${import.meta.resolve(name)}"`)
      .replace(/"127\.0\.0\.1:700(\d)"/g, (_, id) => `"127.0.0.1:${forPeers[id - 1]}"`)
      .replaceAll("7000 + id", `[${forPeers}][id - 1]`)
      .replaceAll("8000 + id", `[${forClients}][id - 1]`)
      .replace("stateMachine: ", "electionMs: 500, heartbeatMs: 50, stateMachine: ")
      .replace("Deno.serve({", 'Deno.serve({ onListen: () => console.log("listening", id),')
      .replace("node.stopped", `${SAY_WHO_LEADS}node.stopped`);
    const folder = tempDirectory();
    await Deno.writeTextFile(`${folder}/program.ts`, changed);
    const processes = new ThreeProcesses(folder, forClients.map((port) => `http://127.0.0.1:${port}`));
    for (const id of [1, 2, 3]) processes.run(id);
    // Two processes can elect a leader before the third has opened its port.
    for (const id of [1, 2, 3]) await processes.until(() => processes.lines.includes(`listening ${id}`));
    await processes.until(() => processes.#leader > 0);
    return processes;
  }

  /** Waits until `holds` returns true, checking after each line of output. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      if (this.#children.size === 0) throw new Error(`No process runs any more:\n${this.lines.join("\n")}`);
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  /** The leader's HTTP URL. */
  get leader(): string {
    return this.urls[this.#leader - 1];
  }

  /** Starts or restarts a process. */
  run(id: number): void {
    const config = fileURLToPath(new URL("deno.json", ROOT));
    const args = ["run", "--allow-all", "--no-check", "--quiet", `--config=${config}`, "program.ts", `${id}`];
    const child = spawnProcess(Deno.execPath(), args, { cwd: this.#folder, stdout: "piped", stderr: "piped" });
    this.#children.set(id, child);
    this.#reading.push(this.#read(child.stdout), this.#read(child.stderr));
    void child.status.then(() => {
      this.#children.delete(id);
      this.#wake();
    });
  }

  /** Kills the leader with SIGKILL and returns its id. */
  async killLeader(): Promise<number> {
    const id = this.#leader;
    await this.#kill(id);
    return id;
  }

  /** Kills all processes and removes their data. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#children.keys()].map((id) => this.#kill(id)));
    await Promise.all(this.#reading);
  }

  /** The latest leader's id, or NaN before the first election. */
  get #leader(): number {
    return Number(this.lines.findLast((line) => line.startsWith("leader "))?.split(" ")[1]);
  }

  async #kill(id: number): Promise<void> {
    const child = this.#children.get(id);
    child?.kill("SIGKILL");
    await child?.status;
  }

  async #read(output: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    for await (const line of linesOf(output)) {
      this.lines.push(line);
      this.#wake();
    }
  }
}
