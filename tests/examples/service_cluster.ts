// Runs the servers of docs/guides/service.md as real processes. Node 3 runs in Node, if that is installed.
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { linesOf } from "../support/lines.ts";
import { freeAddresses } from "../support/ports.ts";
import { runProcess, spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";
import { ROOT } from "./manual.ts";
import { find } from "./programs.ts";
import { saveServiceGuide } from "./service_guide.ts";

export const IDS = [1, 2, 3];

const pathOf = (file: string): string => fileURLToPath(new URL(file, ROOT));
export const CONFIG = `--config=${pathOf("deno.json")}`;

export async function succeed(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const { code, stderr, stdout } = await runProcess(program, args, { cwd });
  assertEquals(code, 0, stdout + stderr);
  return stdout + stderr;
}

/** Returns the bundle's path. The tested Node may be too old to run TypeScript. */
export async function bundleForNode(cwd: string, file: string): Promise<string> {
  const output = `node/${file.replace(/\.ts$/, ".mjs")}`;
  await succeed(cwd, Deno.execPath(), "bundle", CONFIG, "--platform=deno", `--output=${output}`, file);
  return output;
}

export async function hasNode(): Promise<boolean> {
  return await find(["node"]) !== undefined;
}

/** `edit` patches the servers. Nothing runs until `start`. */
export async function serviceCluster(edit = (server: string): string => server) {
  const ports = freeAddresses(9).map((address) => Number(address.split(":")[1]));
  const [peers, clients, monitors] = [ports.slice(0, 3), ports.slice(3, 6), ports.slice(6)];
  const cwd = saveServiceGuide((server) =>
    edit(server).replace("7001 + i", `[${peers}][i]`).replace("7000 + id", `[${peers}][id - 1]`)
      .replace("8000 + id", `[${clients}][id - 1]`).replace("9000 + id", `[${monitors}][id - 1]`)
  );
  await succeed(cwd, "sh", pathOf("docs/deploy/make-secrets.sh"), "secrets");
  const usesNode = await hasNode();
  const children: Deno.ChildProcess[] = [];
  /** The lines that the servers have logged, by id. */
  const logs: string[][] = [];
  const launch = async (id: number, file: string, env: Record<string, string> = {}) => {
    const [program, ...args] = id === 3 && usesNode
      ? ["node", await bundleForNode(cwd, file)]
      : [Deno.execPath(), "run", "-A", CONFIG, file];
    const child = children[id] = spawnProcess(program, [...args, `${id}`], {
      cwd,
      env: { ...env, SECRETS: "secrets" },
      stderr: "piped",
    });
    const lines: string[] = logs[id] = [];
    const stderr = linesOf(child.stderr);
    const logged = stderr.pipeTo(new WritableStream({ write: (line) => void lines.push(line) }));
    return { exited: logged.then(() => child.status) };
  };
  return {
    cwd,
    peers,
    clients,
    monitors,
    logs,
    launch,
    async start(id: number, file: string, env?: Record<string, string>) {
      await launch(id, file, env);
      await retry(monitors[id - 1], "/ready");
    },
    async stop(id: number) {
      children[id].kill("SIGTERM");
      assertEquals((await children[id].status).code, 0);
    },
    get: async (id: number, lot: number) => JSON.parse(await retry(clients[id - 1], `/lot?lot=${lot}`)),
    post: async (id: number, path: string, key = path) =>
      JSON.parse(await retry(clients[id - 1], path, { method: "POST", headers: { "idempotency-key": key } })),
    statusOf(id: number) {
      const token = Deno.readTextFileSync(`${cwd}/secrets/token`).trim();
      return retry(monitors[id - 1], "/status", { headers: { authorization: `Bearer ${token}` } });
    },
    raftfold: (line: string) =>
      succeed(cwd, Deno.execPath(), "run", "-A", CONFIG, pathOf("effects/cli.ts"), ...line.split(" ")),
  };
}

/** Repeats a request after a 503 or a lost connection, as the guide says. */
export function retry(port: number, path: string, init?: RequestInit): Promise<string> {
  return waitFor(`${path} on port ${port}`, async () => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init).catch(() => null);
    const text = await response?.text();
    return response?.status !== 503 && text;
  });
}
