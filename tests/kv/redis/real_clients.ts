// Runs redis-server and its tools (Debian packages redis-server and redis-tools).
import { freeAddresses } from "../../support/ports.ts";
import { LANDING, runsLongTests } from "../../support/tiers.ts";
import { respServer } from "../../../effects/kv/redis/server.ts";
import { writeAll } from "../../../effects/kv/redis/socket.ts";
import { FakeNode } from "../fake_node.ts";
import { bytes, characters, request } from "./test_client.ts";
import { sharedDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";
import { spawnChild } from "../../support/children.ts";

export interface ProgramResult {
  readonly code: number;
  readonly out: string;
}

/** Defines a landing test that is ignored unless `program` from Redis 7.0 is installed. */
export async function withProgram(
  program: string,
  name: string,
  fn: () => Promise<void>,
): Promise<Deno.TestDefinition> {
  return { ...LANDING, name, ignore: !await hasRedis(program), fn };
}

export async function isInstalled(program: string): Promise<boolean> {
  try {
    await run(program, ["--version"]);
    return true;
  } catch (cause) {
    if (cause instanceof Deno.errors.NotFound) return false;
    throw cause;
  }
}

/** Runs a program and collects its output. */
export async function run(program: string, args: readonly string[], input = ""): Promise<ProgramResult> {
  const { code, stdout, stderr } = await runProcess(program, args, { input });
  return { code, out: stdout + stderr };
}

/** A redis-server process and a connection to it. */
export interface Redis {
  /** Sends a line, and returns the reply. */
  ask(line: string): Promise<string>;
  /** Begins a new connection. */
  reconnect(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts redis-server on loopback with a temporary directory. */
export async function startRedis(): Promise<Redis> {
  const folder = sharedDirectory();
  const [hostname, port] = freeAddresses(1)[0].split(":");
  const connect = () => Deno.connect({ hostname, port: Number(port) });
  const child = spawnChild(
    new Deno.Command("redis-server", {
      args: ["--bind", hostname, "--port", port, "--dir", folder, "--save", "", "--daemonize", "no", "--hz", "500"],
      env: { LC_ALL: "C" },
      stdin: "null",
      stdout: "piped",
      stderr: "null",
    }),
  );
  await ready(child.stdout);
  let connection = await connect();
  return {
    async ask(line) {
      await writeAll(connection, bytes(`${line}\r\n`));
      return await readReply(connection);
    },
    async reconnect() {
      connection.close();
      connection = await connect();
    },
    async stop() {
      connection.close();
      child.kill("SIGTERM");
      await child.status;
      await child.stdout.cancel();
    },
  };
}

/** Whether this is a long run and `program` is from Redis 7.0. RaftKV follows that version, and others reply differently. */
export async function hasRedis(program = "redis-server"): Promise<boolean> {
  if (!runsLongTests || !await isInstalled(program)) return false;
  return /[ =]7\.0\./.test((await run(program, ["--version"])).out);
}

/** Runs `test` with one connection to RaftKV and one to redis-server. Both return raw replies. */
export async function withBothServers(
  test: (...ask: ((...words: string[]) => Promise<string>)[]) => Promise<void>,
): Promise<void> {
  const server = respServer({ listen: "127.0.0.1:0", node: Object.assign(new FakeNode(), { time: Date.now() }) });
  if (server._tag === "Left") throw server.left;
  const connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(server.right.address.split(":")[1]) });
  const redis = await startRedis();
  try {
    await test(
      (...words) => writeAll(connection, bytes(request(...words))).then(() => readReply(connection)),
      (...words) => redis.ask(request(...words).slice(0, -2)),
    );
  } finally {
    connection.close();
    await Promise.all([redis.stop(), server.right.close()]);
  }
}

/** Waits for the log line that announces readiness. */
async function ready(stdout: ReadableStream<Uint8Array>): Promise<void> {
  const reader = stdout.getReader();
  let output = "";
  while (!/ready to accept connections/i.test(output)) {
    const { done, value } = await reader.read();
    if (done) throw new Error(`redis-server has stopped: ${output}`);
    output += characters(value);
  }
  reader.releaseLock();
}

/** Reads one whole reply, as characters. */
export async function readReply(connection: { read(into: Uint8Array): Promise<number | null> }): Promise<string> {
  const buffer = new Uint8Array(65_536);
  let text = "";
  while (replyEnd(text, 0) < 0) {
    const count = await connection.read(buffer);
    if (count === null) throw new Error(`the connection has ended behind ${JSON.stringify(text)}`);
    text += characters(buffer.subarray(0, count));
  }
  if (replyEnd(text, 0) !== text.length) throw new Error(`more than one reply: ${JSON.stringify(text)}`);
  return text;
}

/** The end of the reply that starts at `from`, or -1 if it is incomplete. */
function replyEnd(text: string, from: number): number {
  const lineEnd = text.indexOf("\r\n", from) + 2;
  if (lineEnd < 2) return -1;
  const count = Number(text.slice(from + 1, lineEnd - 2));
  if ("$=".includes(text[from]) && count >= 0) return lineEnd + count + 2 <= text.length ? lineEnd + count + 2 : -1;
  let end = lineEnd;
  const items = "*~".includes(text[from]) ? count : text[from] === "%" ? 2 * count : 0;
  for (let i = 0; i < items && end >= 0; i++) end = replyEnd(text, end);
  return end;
}
