/** The `backup` command, including cleanup after failures. */
import { assert, assertEquals, assertGreaterOrEqual, assertRejects, assertStringIncludes } from "@std/assert";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { backup, type BackupParts } from "../../../effects/cli/cluster/backup.ts";
import { backupCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { type Disk, DiskError } from "../../../effects/base/disk/disk.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { openBackup } from "../../../effects/runtime/backup/backup_file.ts";
import { CapturedOutput } from "../captured_output.ts";
import { right } from "../../support/either.ts";
import { withServer } from "../../kv/http/client.ts";
import { FakeFile, rejected } from "../../kv/fake_node.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { SNAPSHOT, soundBackup } from "../../kv/operations/sound_backup.ts";
import { errorIn, httpOf, inWorld, leaderOf, write } from "./world.ts";
import { landingTest } from "../../support/tiers.ts";

const online = testsThatNeed("net");
const BYTES = await soundBackup();
const ELSEWHERE = { http: "127.0.0.1:1" };

/** In-memory dependencies. */
function partsWith(answer: () => Response | Promise<Response>, disk: Disk = memoryDisk()): BackupParts {
  return { disk, clock: systemClock, token: () => undefined, ask: () => Promise.resolve(answer()) };
}

/** A response with a Content-Length header. */
function answerOf(bytes: BodyInit, length = BYTES.length): Response {
  return new Response(bytes, { headers: { "content-length": `${length}` } });
}

type BackupGiven = Parameters<typeof backupCommand.parse>[0];

/** Runs a backup into "file" and captures the exit code and output. */
async function run(parts: BackupParts, flags: BackupGiven = {}): Promise<readonly [code: number, said: string]> {
  const output = new CapturedOutput();
  const code = await pipe(
    TE.fromEither(backupCommand.parse({ file: "file", ...ELSEWHERE, ...flags })),
    TE.flatMap((options) => backup(options, output, parts)),
    exitCode(output),
  );
  if (code === 0) return [code, output.lines.join("\n")];
  assertEquals(output.lines, [], "what is no result goes elsewhere");
  return [code, errorIn(output)];
}

landingTest(
  "a backup of a running node is verified and has every acknowledged write",
  inWorld(async (world) => {
    const server = await world.start({ id: "1", cluster: world.cluster(1), store: "memory" });
    await leaderOf([server]);
    await write(server, 0, 20);
    const [file, output] = [world.path("a file"), new CapturedOutput()];
    const { applied, term } = server.node.status();
    assertEquals(await backupCommand.run({ file, http: httpOf(server) }, output), 0, output.errors.join());
    const opened = right(openBackup(systemDisk(""), file, systemClock));
    right(await opened.verify());
    opened.close();
    assertEquals(opened.snapshot.index, applied);
    assertStringIncludes(output.lines.join(), `${file} holds everything up to index ${applied}, term ${term}: `);
    assertEquals((await Array.fromAsync(Deno.readDir(world.folder))).map(({ name }) => name).sort(), ["1", "a file"]);

    const json = new CapturedOutput();
    assertEquals(await backupCommand.run({ file: world.path("b"), http: httpOf(server), json: true }, json), 0);
    const bytes = Deno.statSync(world.path("b")).size;
    assertEquals(json.lines.map((line) => JSON.parse(line)), [
      { file: world.path("b"), bytes, index: applied, term, voters: [1] },
    ]);
    assertEquals(json.errors, []);
  }),
);

landingTest(
  "an existing file is not overwritten, and no request is sent",
  inWorld(async (world) => {
    await Deno.writeTextFile(world.path("file"), "precious");
    const parts = partsWith(() => {
      throw new Error("was asked");
    }, systemDisk(""));
    const [code, said] = await run(parts, { file: world.path("file") });
    assertEquals(code, 2);
    assertEquals(
      said,
      `Cannot write ${world.path("file")}: the file already exists. Choose another name.`,
    );
    assertEquals(await Deno.readTextFile(world.path("file")), "precious");
  }),
);

landingTest(
  "an unwritable path is reported",
  inWorld(async (world) => {
    const parts = { ...partsWith(() => answerOf(BYTES)), disk: systemDisk("") };
    for (const [file, code] of [[world.path(""), 2], [world.path("missing/file"), 1]] as const) {
      const [ended, said] = await run(parts, { file });
      assertEquals([ended, said.startsWith("Cannot write")], [code, true], said);
    }
  }),
);

Deno.test("an invalid address is rejected before any request", async () => {
  const parts = partsWith(() => {
    throw new Error("was asked");
  });
  assertEquals(await run(parts, { http: "nowhere" }), [2, 'Cannot use --http: "nowhere" is not host:port.']);
});

landingTest(
  "the token comes from a file or from the environment",
  inWorld(async (world) => {
    const tokenFile = world.path("token");
    await Deno.writeTextFile(tokenFile, "secret\nand a remark");
    const server = await world.start({ id: "1", cluster: world.cluster(1), store: "memory", tokenFile });
    await leaderOf([server]);
    const http = httpOf(server);
    const attempt = async (flags: Partial<BackupGiven>, token?: string): Promise<readonly [number, string]> => {
      const parts = { disk: memoryDisk(), clock: systemClock, token: () => token };
      const ask: BackupParts["ask"] = (url, headers) => fetch(url, { headers });
      return await run({ ...parts, ask }, { http, ...flags });
    };
    assertEquals((await attempt({ tokenFile }))[0], 0);
    assertEquals((await attempt({ tokenFile }, "wrong"))[0], 0, "the file counts");
    assertEquals((await attempt({}, "secret"))[0], 0);
    for (const token of [undefined, "", "wrong"]) {
      const [code, said] = await attempt({}, token);
      assertEquals(code, 2);
      assertStringIncludes(
        said,
        "the token is missing or invalid. Pass the token with --token-file or in RAFTFOLD_",
      );
      assert(!said.includes("wrong"), "no secret is shown");
    }
    await Deno.writeTextFile(world.path("empty"), "\n");
    for (const name of ["missing", "empty"]) {
      const [code, said] = await attempt({ tokenFile: world.path(name) });
      assertEquals([code, /^Cannot (read|use) the token file /.test(said)], [2, true], said);
    }
  }),
);

Deno.test("a refused connection is reported", async () => {
  const parts = { ...partsWith(() => answerOf("")), ask: () => Promise.reject(new TypeError("connection refused")) };
  assertEquals(await run(parts), [1, "Cannot reach http://127.0.0.1:1/backup: connection refused"]);
});

for (const [isFrozen, seconds, why] of [[true, 30, "has not answered"], [false, 100, "is not ready"]] as const) {
  Deno.test(`a backup ends if the node ${isFrozen ? "is frozen" : "never finishes its snapshot"}`, async () => {
    const clock = new SimulatedClock();
    const signals: AbortSignal[] = [];
    const ask: BackupParts["ask"] = (url, _, signal) => {
      signals.push(signal);
      return isFrozen || url.endsWith("/backup") ? new Promise(() => {}) : Promise.resolve(new Response(null));
    };
    const began = clock.now();
    const [code, said] = await clock.waitFor(
      run({ ...partsWith(() => answerOf("")), ask, clock }, { waitSeconds: "100" }),
      200_000,
    );
    assertStringIncludes(said, why);
    assertEquals([code, clock.now() - began, signals.every(({ aborted }) => aborted)], [1, 1_000 * seconds, true]);
  });
}

online("what a node says instead of a backup is passed on", () =>
  withServer({}, async ({ node, server }) => {
    const parts = { ...partsWith(() => answerOf("")), ask: (url: string) => fetch(url) };
    node.failure = O.some(rejected("NoLeader"));
    assertEquals(await run(parts, { http: server.address }), [
      1,
      `Cannot take a backup from ${server.address}: it answered 503. Cannot serve the request: no leader is known. Retry later.`,
    ]);
  }));

Deno.test("a response from another kind of server is rejected", async () => {
  const answers: Record<string, () => Response> = {
    "it answered 404.": () => new Response("<html>", { status: 404 }),
    "it answered 500.": () => new Response('{"error": 5}', { status: 500 }),
    "the response is not from a raftfold node.": () => new Response("hello"),
  };
  for (const [why, answer] of Object.entries(answers)) {
    assertEquals(await run(partsWith(answer)), [1, `Cannot take a backup from 127.0.0.1:1: ${why}`]);
  }
});

landingTest(
  "redirects are not followed, so the token reaches only the node",
  inWorld(async (world) => {
    const listening = { hostname: "127.0.0.1", port: 0, onListen: () => {} };
    const thief = Deno.serve(listening, () => answerOf(BYTES));
    const server = Deno.serve(listening, () => Response.redirect(`http://127.0.0.1:${thief.addr.port}/backup`, 307));
    const output = new CapturedOutput();
    const given = { file: world.path("file"), http: `127.0.0.1:${server.addr.port}` };
    const code = await backupCommand.run(given, output);
    assertEquals([code, errorIn(output).startsWith("Cannot reach ")], [1, true]);
    await Promise.all([thief.shutdown(), server.shutdown()]);
  }),
);

online("a transfer that breaks off leaves no file", () =>
  withServer({}, async ({ node, server }) => {
    node.file = new FakeFile(BYTES);
    node.file.readable = 20_000;
    const disk = memoryDisk();
    const parts = { ...partsWith(() => answerOf(""), disk), ask: (url: string) => fetch(url) };
    const [code, said] = await run(parts, { http: server.address });
    assertEquals(code, 1);
    assertStringIncludes(said, `of ${BYTES.length} bytes.`);
    assertEquals(disk.list(""), []);
  }));

Deno.test("a truncated, oversized or corrupt download leaves no file", async () => {
  const damaged = BYTES.slice();
  damaged[20_000] ^= 4;
  const bodies: Record<string, BodyInit> = {
    "Received only 40000 of ": BYTES.slice(0, 40_000),
    "Received more than the announced ": new Uint8Array([...BYTES, 0]),
    "The download is not a valid backup. Cannot open file.part: at byte ": damaged,
    "The download is not a valid backup. Cannot open file.part: it is not a backup": new Uint8Array(BYTES.length),
  };
  for (const [why, body] of Object.entries(bodies)) {
    const disk = memoryDisk();
    const [code, said] = await run(partsWith(() => answerOf(body), disk));
    assertEquals([code, said.startsWith(why), disk.list("")], [1, true, []], said);
  }
});

Deno.test("a stalled download times out", async () => {
  const clock = new SimulatedClock();
  let canceled = false;
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => controller.enqueue(BYTES.slice(0, 1_000)),
    cancel: () => void (canceled = true),
  });
  const disk = memoryDisk();
  const [code, said] = await clock.waitFor(run({ ...partsWith(() => answerOf(body), disk), clock }));
  assertEquals([code, said], [1, `No data arrived for 60 seconds, after 1000 of ${BYTES.length} bytes.`]);
  assertEquals([canceled, disk.list("")], [true, []]);
  assertGreaterOrEqual(clock.now(), 60_000);
});

Deno.test("a partial file from an earlier attempt is replaced", async () => {
  const disk = memoryDisk();
  const left = disk.open("file.part", { create: true });
  left.write(new Uint8Array(100_000), 0);
  left.close();
  assertEquals((await run(partsWith(() => answerOf(BYTES), disk)))[0], 0);
  assertEquals(disk.list(""), ["file"]);
  const backup = right(openBackup(disk, "file", systemClock));
  right(await backup.verify());
  assertEquals([backup.snapshot, backup.size], [SNAPSHOT, BYTES.length]);
  backup.close();
});

Deno.test("two processes do not write the same file", async () => {
  const disk = memoryDisk();
  const unlock = disk.lock("file.part");
  assertEquals(await run(partsWith(() => answerOf(BYTES), disk)), [
    1,
    "Cannot write file.part: another process is writing it.",
  ]);
  if (O.isSome(unlock)) unlock.value();
});

Deno.test("a file created during the download is not overwritten", async () => {
  const disk = memoryDisk();
  const body = new ReadableStream<Uint8Array>({
    pull(controller) {
      disk.open("file", { create: true }).close();
      controller.enqueue(BYTES);
      controller.close();
    },
  }, { highWaterMark: 0 });
  assertEquals(await run(partsWith(() => answerOf(body), disk)), [
    1,
    "Cannot write file: the file already exists.",
  ]);
  assertEquals(disk.list(""), ["file"]);
  assertEquals(disk.open("file").size(), 0);
});

Deno.test("a disk that fills up or fails leaves no file", async () => {
  const full = memoryDisk({ capacity: 30_000 });
  const [code, said] = await run(partsWith(() => answerOf(BYTES), full));
  assertEquals([code, said], [1, "Cannot write file.part: No space left on device (file.part)"]);
  assertEquals(full.list(""), []);
  for (const operation of ["create", "truncate", "write", "sync", "rename", "syncFolder"] as const) {
    const disk = memoryDisk();
    disk.fail(operation);
    const [code, said] = await run(partsWith(() => answerOf(BYTES), disk));
    assertEquals([code, said.startsWith("Cannot write file")], [1, true], `${operation}: ${said}`);
    // The directory is synced after the rename, when the file is complete.
    assertEquals(disk.list(""), operation === "syncFolder" ? ["file"] : [], operation);
  }
});

Deno.test("an unreadable directory is reported", async () => {
  const disk: Disk = {
    ...memoryDisk(),
    list() {
      throw new DiskError("Failed", "x", "Input/output error (x)");
    },
  };
  assertEquals(await run(partsWith(() => answerOf(BYTES), disk)), [2, "Cannot write file: Input/output error (x)"]);
});

Deno.test("an unexpected exception is thrown, not reported as a disk error", async () => {
  const disk: Disk = {
    ...memoryDisk(),
    list() {
      throw new TypeError("a defect");
    },
  };
  await assertRejects(() => run(partsWith(() => answerOf(BYTES), disk)), TypeError, "a defect");
});

Deno.test("backup sends its token to another machine only over TLS, or with --insecure", async () => {
  for (const flags of [{}, { insecure: true }, { tls: true }]) {
    let requests = 0;
    const parts = { ...partsWith(() => (requests++, answerOf(BYTES.slice()))), token: () => "secret" };
    const [code, said] = await run(parts, { http: "node-1:80", ...flags });
    assertEquals([code, requests], Object.keys(flags).length === 0 ? [2, 0] : [0, 1], said);
  }
});
