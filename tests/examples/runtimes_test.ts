/**
 * One cluster of a process in Deno, one in Node and one in Bun.
 *
 * @module
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { NodeId } from "../../core/entry.ts";
import { linesOf } from "../support/lines.ts";
import { freeAddresses } from "../support/ports.ts";
import { RELEASE, runsReleaseTests, tieredTest } from "../support/tiers.ts";
import { isGranted } from "../support/permissions.ts";
import { makeFolder } from "../runtime/transport/tls_world.ts";
import { bundleFor } from "./bundle.ts";
import type { MemberOptions } from "./member.ts";
import { find } from "./programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { spawnProcess } from "../support/process.ts";

const GRANTED = runsReleaseTests && isGranted("read", "write", "run", "env", "net");
const [NODE, BUN] = GRANTED ? await Promise.all([find(["node"]), find(["bun"])]) : [];
if (GRANTED && (NODE === undefined || BUN === undefined)) {
  console.warn("SKIPPED: the cluster of Deno, Node and Bun, because they are not all on this machine.");
}

tieredTest({
  ...RELEASE,
  name: "a mixed Deno, Node and Bun cluster survives kills, and each runtime opens the others' data",
  ignore: NODE === undefined || BUN === undefined,
  async fn() {
    const certificates = makeFolder();
    const folder = tempDirectory();
    const addresses = freeAddresses(3);
    const runtimes = [[Deno.execPath(), "run", "--quiet", "--no-config", "--allow-all"], [NODE ?? ""], [BUN ?? ""]];
    const running = new Map<NodeId, Member>();
    let sum = 0;

    /** Starts node `id`, with the assignment of runtimes rotated by `by`. */
    const start = (id: NodeId, by: number, options: Partial<MemberOptions> = {}): Member => {
      const cluster = Object.fromEntries(addresses.map((address, i) => [i + 1, address]));
      const member = { id, cluster, folder: `${folder}/${id}`, ...options };
      return new Member([...runtimes[(id - 1 + by) % 3], `${folder}/member.js`, JSON.stringify(member)]);
    };
    const startAll = (by: number, options: (id: NodeId) => Partial<MemberOptions> = () => ({})): void => {
      for (const id of [1, 2, 3]) running.set(id, start(id, by, options(id)));
    };
    const stopAll = async (): Promise<void> => {
      await Promise.all(Array.from(running.values(), (member) => member.kill()));
      running.clear();
    };
    const addEverywhere = async (): Promise<void> => {
      for (const [id, member] of running) assertEquals(await member.add(id), sum += id, `node ${id}`);
    };

    try {
      await bundleFor("deno", folder, "member.ts");
      startAll(0);
      await addEverywhere();
      for (const id of [1, 2, 3]) {
        // The next runtime finds the folder locked.
        assertStringIncludes(await start(id, 1).failure(), "another process has the folder open");
        await running.get(id)?.kill();
        running.delete(id);
        await addEverywhere(); // the quorum now includes the previously restarted node
        running.set(id, start(id, 0));
      }
      await stopAll();
      startAll(1, (id) => ({ tls: certificates.files(id) }));
      await addEverywhere();
    } finally {
      await stopAll();
      certificates.remove();
    }
  },
});

/** A process with a node, which adds up numbers. */
class Member {
  readonly #process: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #sums: ReadableStreamDefaultReader<string>;
  readonly #errors: Promise<string>;

  constructor([program, ...args]: readonly string[]) {
    this.#process = spawnProcess(program, args, { stdin: "piped", stdout: "piped", stderr: "piped" });
    this.#input = this.#process.stdin.getWriter();
    this.#sums = linesOf(this.#process.stdout)
      .getReader();
    this.#errors = new Response(this.#process.stderr).text();
  }

  /** Proposes a number and returns the sum. */
  async add(by: number): Promise<number> {
    await this.#input.write(new TextEncoder().encode(`${by}\n`));
    const { value, done } = await this.#sums.read();
    if (done) throw new Error(`The node has ended: ${await this.#errors}`);
    return Number(value);
  }

  /** Waits for the process to exit and returns its stderr. */
  async failure(): Promise<string> {
    await this.#ended();
    return await this.#errors;
  }

  async kill(): Promise<void> {
    try {
      this.#process.kill("SIGKILL");
    } catch (error) {
      if (!(error instanceof TypeError)) throw error; // a TypeError means it has already exited
    }
    await this.#ended();
  }

  async #ended(): Promise<void> {
    await this.#process.status;
    await this.#input.abort().catch(() => {});
    await this.#sums.cancel();
    await this.#errors;
  }
}
