// Controls the container that runs client_program.ts, and checks what its writes show.
import assert from "node:assert/strict";
import type { Workspace } from "./workspace.ts";

export const CLIENT_PROGRAM: string = Deno.readTextFileSync(new URL("client_program.ts", import.meta.url));

/** The shell command that runs the program. Its arguments follow. */
export const CLIENT_COMMAND = 'deno eval --no-config "$CLIENT_PROGRAM"';

/** How many consecutive writes must succeed before a step counts as done. */
const HEALTHY_WRITES = 10;

export interface Write {
  readonly n: number;
  /** The body of the response, if the write was acknowledged. */
  readonly reply?: string;
  readonly error?: string;
}

export class Client {
  readonly #workspace: Workspace;
  readonly #commands: { readonly exec: string; readonly logs: string };

  /** `exec` runs the words that follow it in the client's container, and `logs` prints the container's output. */
  constructor(workspace: Workspace, commands: { readonly exec: string; readonly logs: string }) {
    this.#workspace = workspace;
    this.#commands = commands;
    workspace.env.CLIENT_PROGRAM = CLIENT_PROGRAM;
  }

  /** Returns the body of a successful response, or throws. The token defaults to the admin token. */
  request(method: string, url: string, { body, token }: { body?: object; token?: string } = {}): Promise<string> {
    const words = [this.#commands.exec, token && `env TOKEN=${token}`, CLIENT_COMMAND, "request", method, `'${url}'`];
    return this.#workspace.run([...words, body && `'${JSON.stringify(body)}'`].filter(Boolean).join(" "));
  }

  async writes(): Promise<readonly Write[]> {
    const lines = (await this.#workspace.run(this.#commands.logs)).split("\n");
    return lines.filter((line) => /^\{.*\}$/.test(line)).map((line) => JSON.parse(line));
  }

  async acknowledged(): Promise<readonly Write[]> {
    return (await this.writes()).filter(({ reply }) => reply !== undefined);
  }

  /** Waits until new writes succeed, and returns all writes. */
  async untilWritesSucceed(): Promise<readonly Write[]> {
    let writes = await this.writes();
    const minLength = writes.length + HEALTHY_WRITES;
    await this.#workspace.until("writes to succeed", async () => {
      writes = await this.writes();
      const failed = writes.slice(-HEALTHY_WRITES).find(({ error }) => error !== undefined);
      if (failed !== undefined) throw new Error(failed.error);
      return writes.length >= minLength;
    });
    return writes;
  }

  /** Runs a step, after which writes must succeed. With `isSeamless`, none may fail during the step either. */
  step(name: string, body: () => Promise<void>, { isSeamless = false } = {}): Promise<void> {
    return this.#workspace.step(name, async () => {
      const before = (await this.writes()).length;
      await body();
      const writes = (await this.untilWritesSucceed()).slice(before);
      const failed = writes.filter(({ error }) => error !== undefined);
      if (isSeamless) assert.deepEqual(failed, []);
      return `${writes.length} writes, ${failed.length} failed`;
    });
  }
}

export interface Backups {
  /** The URL of a RaftKV node, or of a Service. */
  readonly url: string;
  readonly take: () => Promise<void>;
  readonly restore: () => Promise<void>;
}

/** The last steps for RaftKV: no write is lost so far, and a restore returns to the time of its backup. */
export async function checkRestore(client: Client, { restore, take, url }: Backups): Promise<void> {
  async function findStored(writes: readonly Write[]): Promise<readonly Write[]> {
    const keys = new Set<string>();
    for (let start: string | null = ""; start !== null;) {
      const page = JSON.parse(
        await client.request("GET", `${url}/raw/default?encoding=utf8&limit=1000&start=${start}`),
      );
      for (const { key } of page.pairs) keys.add(key);
      start = page.next;
    }
    return writes.filter(({ n }) => keys.has(String(n)));
  }

  const beforeBackup = await client.acknowledged();
  await client.step("a backup is taken and fetched", take);
  const all = await client.acknowledged();
  const afterBackup = all.slice(-1);
  assert(beforeBackup.length > 0, "No write was acknowledged.");
  await client.step("no acknowledged write is lost", async () => assert.deepEqual(await findStored(all), all));
  await client.step("a restore has the writes from before the backup, and no later one", async () => {
    await restore();
    await client.untilWritesSucceed();
    assert.deepEqual(await findStored([...beforeBackup, ...afterBackup]), beforeBackup);
  });
}
