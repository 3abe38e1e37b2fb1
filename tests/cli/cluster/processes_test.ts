/** Startup, restart and shutdown of `serve` and `start` as real processes. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { main } from "../../../effects/cli.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { NodeProcess, type ReadyLine } from "../../tools/processes/node_process.ts";
import { freeAddresses, freePortsForStart } from "../../support/ports.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { CapturedOutput } from "../captured_output.ts";
import { left, right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { errorIn } from "./world.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { fileURLToPath } from "node:url";
import { runProcess, spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

/** Registers a test, by default in the release tier, with a temporary directory. Its processes are killed afterwards. */
function test(
  name: string,
  work: (folder: string, made: Made) => Promise<void>,
  register = releaseTest,
): void {
  register(name, () =>
    inFolder(async (folder) => {
      const made: { kill(): Promise<unknown> }[] = [];
      try {
        await work(folder, (process) => (made.push(process), process));
      } finally {
        for (const process of made) await process.kill();
      }
    }));
}

/** Registers a process for cleanup. */
type Made = <A extends { kill(): Promise<unknown> }>(process: A) => A;

const CLI = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));
// --quiet hides the lock messages that Deno prints when processes start concurrently.
const COMMAND = [Deno.execPath(), "run", "--quiet", "--node-modules-dir=none", "--allow-all", "--no-check", CLI];
const LONG = 60_000;

/** Runs the CLI to completion. */
async function run(...args: readonly string[]): Promise<readonly [code: number, out: string, err: string]> {
  const [program, ...before] = COMMAND;
  const { code, stdout, stderr } = await runProcess(program, [...before, ...args]);
  return [code, stdout, stderr];
}

function serve(folder: string, cluster: string, ...more: readonly string[]): NodeProcess {
  const where = ["--cluster", cluster, "--data", `${folder}/1`, "--resp", "127.0.0.1:0", "--http", "127.0.0.1:0"];
  const quick = ["--election-ms", "200", "--heartbeat-ms", "20"];
  return new NodeProcess({
    command: [...COMMAND, "serve", "--id", "1", ...where, ...quick, ...more],
    log: `${folder}/log`,
  });
}

/** Sends a Redis command, retrying until there is a leader. */
async function ask(resp: string, ...words: readonly string[]): Promise<unknown> {
  const client = right(await RespClient.connect(resp, systemClock));
  try {
    for (;;) {
      const outcome = await client.ask(words, LONG);
      if (outcome.type !== "Reply") return outcome;
      const { reply } = outcome;
      const isEarly = typeof reply === "object" && JSON.stringify(reply).includes("REJECTED");
      if (!isEarly) return reply;
      await new Promise<void>((resolve) => systemClock.after(20, resolve));
    }
  } finally {
    await client.close();
  }
}

function kill(pid: number, ...signals: readonly Deno.Signal[]): void {
  for (const signal of signals) Deno.kill(pid, signal);
}

test(
  "a node reports readiness, shuts down gracefully on either signal, and keeps its data",
  async (folder, made) => {
    const cluster = `1=${freeAddresses(1)[0]}`;
    const first = made(serve(folder, cluster));
    const ready: ReadyLine = right(await first.ready);
    assertEquals([ready.id, `1=${ready.peer}`], [1, cluster]);
    assertEquals(await ask(ready.resp, "SET", "key", "value"), "OK");
    const health = await fetch(`http://${ready.http}/health`);
    assertEquals([health.status, (await health.json()).healthy], [200, true]);
    kill(first.pid, "SIGTERM");
    assertEquals(await first.exited, { code: 0, signal: null });

    const second = made(serve(folder, cluster));
    assertEquals(await ask(right(await second.ready).resp, "GET", "key"), "value");
    // Like Ctrl-C under `start`: the terminal signals the node, and then `start` does.
    kill(second.pid, "SIGINT", "SIGTERM");
    assertEquals(await second.exited, { code: 0, signal: null });
  },
  landingTest,
);

test("status reaches a node on loopback although a proxy is set", async (folder, made) => {
  const [peer, closed] = freeAddresses(2);
  const { http, resp } = right(await made(serve(folder, `1=${peer}`)).ready);
  assertEquals(await ask(resp, "SET", "key", "value"), "OK");
  const [program, ...args] = [...COMMAND, "status", http];
  const env = { HTTP_PROXY: `http://${closed}`, NO_PROXY: "example.com", no_proxy: "example.com" };
  const { stdout } = await runProcess(program, args, { env });
  assertStringIncludes(stdout, "1 of 1 voters up");
});

test("invalid options exit with code 2 and a helpful message", async (folder) => {
  const usual = ["serve", "--id", "1", "--cluster", `1=${freeAddresses(1)[0]}`, "--data", `${folder}/data`];
  const wrong: readonly (readonly [readonly string[], string])[] = [
    [["serve", "--id", "1"], "--data or RAFTFOLD_DATA is required"],
    [[...usual, "--elections-ms", "5"], "unknown option '--elections-ms'"],
    [[...usual, "--election-ms", "5"], "it must be at least four times --heartbeat-ms"],
    [[...usual, "--tls-ca", "ca.pem"], "--tls-ca, --tls-cert and --tls-key must be given together."],
    [["start", "--nodes", "10", "--data", folder], 'Cannot use --nodes: "10" is not an integer from 1 to 9.'],
    [
      ["start", "--port", "65400", "--data", folder],
      'Cannot use --port: "65400" is not an integer from 1 to 65235.',
    ],
    [["start", "--store", "redis", "--data", folder], 'Cannot use --store: "redis" is not one of sqlite, memory.'],
    [["start", "--data", "/dev/null/data"], "Cannot use --data: "],
  ];
  for (const [args, why] of wrong) {
    const output = new CapturedOutput();
    assertEquals([await main(args, output), output.lines], [2, []], why);
    assertStringIncludes(output.errors.join("\n"), why);
    const program = new CapturedOutput();
    assertEquals(
      [await main([...args, "--json"], program), program.lines],
      [2, []],
      "a line would say that it is ready",
    );
  }
  const output = new CapturedOutput();
  assertEquals([await main([...usual, "--token-file", `${folder}/none`], output), output.lines], [2, []]);
  assert(errorIn(output).startsWith(`Cannot read the token file ${folder}/none: `), errorIn(output));
}, testsThatNeed("read", "write", "run", "net", "env"));

test("a corrupt log fails startup with exit code 2, naming the file and offset", async (folder, made) => {
  const cluster = `1=${freeAddresses(1)[0]}`;
  const node = made(serve(folder, cluster, "--store", "memory"));
  const { resp } = right(await node.ready);
  for (const key of ["a", "b", "c"]) assertEquals(await ask(resp, "SET", key, "value".repeat(100)), "OK");
  await node.stop();
  const raft = `${folder}/1/raft`;
  const segment = [...Deno.readDirSync(raft)].map(({ name }) => name).find((name) => name.endsWith(".seg"));
  const content = await Deno.readFile(`${raft}/${segment}`);
  // Corrupt an entry. The node could rebuild a record that holds only metadata.
  const at = new TextDecoder("latin1").decode(content).indexOf("valuevalue");
  await Deno.writeFile(`${raft}/${segment}`, content.with(at, content[at] ^ 1));
  const again = made(serve(folder, cluster, "--store", "memory"));
  left(await again.ready);
  assertEquals(await again.exited, { code: 2, signal: null });
  const log = await Deno.readTextFile(`${folder}/log`);
  assert(new RegExp(`Cannot open ${raft}/${segment}: at byte \\d+, .*\\.\\n$`).test(log), log);
});

test("a cluster keeps its data across Ctrl-C and a restart", async (folder, made) => {
  const port = freePortsForStart();
  const start = () => made(new Started(["start", "--data", folder, "--port", `${port}`, "--json"]));
  const first = start();
  assertEquals(JSON.parse(await first.line()).nodes.map(({ id }: { readonly id: number }) => id), [1, 2, 3]);
  assertEquals(await ask(`127.0.0.1:${port}`, "SET", "key", "value"), "OK");
  assert(Deno.statSync(`${folder}/1/node.log`).size > 0, "the log is written while the node runs");
  const beside = new CapturedOutput();
  assertEquals(await main(["start", "--data", folder, "--port", `${port}`], beside), 1);
  const why = `Cannot start: a cluster is already running in ${folder}. Stop it, or start a second one`;
  assertStringIncludes(errorIn(beside), why);
  first.tellGroup("SIGINT");
  assertEquals(await first.ended(), [0, ""], "every node has ended with exit code 0 too");

  const second = start();
  await second.line();
  assertEquals(await ask(`127.0.0.1:${port + 2}`, "GET", "key"), "value");
  second.tellGroup("SIGTERM"); // as `timeout` and systemd do
  assertEquals(await second.ended(), [0, ""]);

  const moved = new CapturedOutput();
  assertEquals(await main(["start", "--data", folder, "--port", `${port + 20}`], moved), 1);
  assertStringIncludes(errorIn(moved), `Use its original options, --nodes 3 --port ${port}, or start a new cluster`);
});

test("start prints the process id of each node, and restarts a node that is killed", async (folder, made) => {
  const port = freePortsForStart();
  const started = made(new Started(["start", "--data", folder, "--port", `${port}`, "--nodes", "1", "--no-view"]));
  const pid = Number(/node 1 .* pid (\d+)/.exec(await started.line())?.[1]);
  assertEquals(await ask(`127.0.0.1:${port}`, "SET", "key", "value"), "OK");
  Deno.kill(pid, "SIGKILL");
  await waitFor("the value", async () => await ask(`127.0.0.1:${port}`, "GET", "key").catch(() => null) === "value");
  started.tellGroup("SIGINT");
  assertStringIncludes((await started.ended())[1], "Node 1 has stopped (SIGKILL)");
});

test("if one node cannot start, all are stopped and its error is shown", async (folder) => {
  const port = freePortsForStart();
  const taken = Deno.listen({ hostname: "127.0.0.1", port: port + 1 });
  const [code, out, err] = await run("start", "--data", folder, "--port", `${port}`);
  taken.close();
  assertEquals([code, out], [1, ""]);
  assertStringIncludes(err, `Node 2 has stopped (exit code 2). Its log, ${folder}/2/node.log, reports:`);
  assertStringIncludes(err, `Cannot listen on 127.0.0.1:${port + 1}`);
  assertStringIncludes(err, "The other nodes were stopped too.");
  assertStringIncludes(err, `or choose others: --port ${port + 10}`);
});

/** Runs `start` in its own process group, as a terminal does. */
class Started {
  readonly #child: Deno.ChildProcess;
  readonly #lines: ReadableStreamDefaultReader<string>;
  readonly #errors: Promise<string>;
  #isOver = false;

  constructor(args: readonly string[]) {
    const [program, ...before] = COMMAND;
    this.#child = spawnProcess(program, [...before, ...args], { stdout: "piped", stderr: "piped", detached: true });
    this.#lines = this.#child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    this.#errors = new Response(this.#child.stderr).text();
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** The first line of stdout. */
  async line(): Promise<string> {
    const { value = "" } = await this.#lines.read();
    return value;
  }

  /** Signals `start` and its nodes. */
  tellGroup(signal: Deno.Signal): void {
    kill(-this.pid, signal);
  }

  /** Kills `start` and its nodes. */
  async kill(): Promise<void> {
    if (this.#isOver) return; // the pid may have been reused
    this.tellGroup("SIGKILL");
    await this.ended();
  }

  async ended(): Promise<readonly [code: number, err: string]> {
    const { code } = await this.#child.status;
    this.#isOver = true;
    await this.#lines.cancel();
    return [code, await this.#errors];
  }
}
