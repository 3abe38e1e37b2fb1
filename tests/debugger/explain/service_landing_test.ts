/** What `explain` and `replay` make of the files that a service on `startNode` leaves, as its operator collects them. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import * as t from "io-ts";
import fs from "node:fs";
import { gzipSync } from "node:zlib";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { jsonCodec, textLogger } from "../../../mod.ts";
import { run } from "../../cli/replay/command_line.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { RecordedCluster } from "../findings/recorded.ts";

const BIDS = [{ lot: "vase", amount: 5 }, { note: "n".repeat(500), lot: "lamp", amount: 7 }];
const SEGMENT = "00000001.recording";

/** Records three nodes with JSON commands in the subdirectories 1, 2 and 3. */
async function recordedService(): Promise<string> {
  const cluster = new RecordedCluster(3);
  const codec = { command: jsonCodec(t.unknown), reply: jsonCodec(t.unknown) };
  await cluster.led(() => ({ stateMachine: Object.assign(new Counter(), { codec }) }));
  right(await cluster.waitFor(cluster.node(1).propose(BIDS[0] as never)));
  right(await cluster.waitFor(cluster.node(2).propose(BIDS[1] as never, { idempotencyKey: "bid-2" })));
  await cluster.clock.advance(500);
  await cluster.close();
  const folder = tempDirectory();
  for (const id of [1, 2, 3]) {
    fs.mkdirSync(`${folder}/${id}`);
    for (const file of diskFiles(cluster.recordings.get(`node-${id}`)!)) {
      await Deno.writeFile(`${folder}/${id}/${file.name.split("/").at(-1)}`, ReadableStream.from(file.chunks()));
    }
  }
  return folder;
}

function saved(name: string, text: string): string {
  const path = `${tempDirectory()}/${name}`;
  fs.writeFileSync(path, text);
  return path;
}

Deno.test("a JSON command is shown without help, and --key finds it beyond what is shown", async () => {
  const folder = await recordedService();
  assertStringIncludes((await run("explain", folder, "--key", "vase")).out, JSON.stringify(BIDS[0]));
  const { code, out } = await run("explain", folder, "--key", "lamp");
  assertEquals(code, 0);
  assertMatch(out, /\{"note":"n{100,200}…/);
  assertNotMatch(out, /n{201}/);
});

Deno.test("a module for --data gets only the command, and its throw is an error", async () => {
  const folder = await recordedService();
  const explain = (body: string) => {
    const source = `export default (bytes) => { const text = new TextDecoder().decode(bytes); ${body} };`;
    return run("explain", folder, "--key", "vase", "--data", saved("describe.js", source));
  };
  const rows = [
    [`return "bid " + JSON.parse(text).lot;`, "bid vase"],
    [`return JSON.parse(text).lot === "vase" ? "only vase" : null;`, "only vase"],
    [`return text.startsWith("{") ? null : "the whole entry of vase";`, JSON.stringify(BIDS[0])],
    ["return null;", JSON.stringify(BIDS[0])],
  ];
  for (const [body, expected] of rows) {
    const { err, out } = await explain(body);
    assertStringIncludes(out, expected, `${body} ${err}`);
  }
  const { code, err } = await explain(`throw new Error("never works");`);
  assertEquals(code, 2);
  assertMatch(err, /the default export threw on a command \(never works\)/);
});

/** The line of the default logger. */
function errorLine(message: string, fields: Record<string, string>): string {
  let line = "";
  textLogger((text) => line = text).log("error", message, fields);
  return line;
}

Deno.test("the default logger's lines are read with or without a collector's prefix and time", async () => {
  const folder = await recordedService();
  const line = errorLine("The node stopped", { reason: "StateMachineFailed", why: "the price is missing" });
  const time = "2026-01-01T00:00:02.5Z";
  const forms = [
    [line, false],
    [`\ufeff${line}\r`, false],
    [`app-1  | ${line}`, false],
    [`Jan 01 00:00:02 host app[812]: ${line}`, false],
    [`2026-01-01T01:00:02+0100 host app[812]: ${line}`, true],
    [`${time} ${line}`, true],
    [`${time} stderr F ${line}`, true],
    [JSON.stringify({ log: `${line}\n`, stream: "stderr", time }), false],
  ] as const;
  for (const [text, hasTime] of forms) {
    const log = saved("node.log", `${text}\nListening on :8080\n`);
    for (const recordings of [[], [folder]]) {
      const { err, out } = await run("explain", ...recordings, "--logs", log);
      assertMatch(
        out,
        hasTime ? /00:00:02\.\d+ a log: .*price is missing/ : /node\.log: .*price is missing/,
        text + err,
      );
    }
  }
  const { code, err } = await run("explain", "--logs", saved("node.log", line), "--at", "00:00:02");
  assertEquals([code, /have no times/.test(err)], [2, true], err);
});

Deno.test("an alarm about replicas comes first and once, with its next step, also as 0.14.0 has logged it", async () => {
  const folder = await recordedService();
  const reply = "Integrity problem on node 3: at index 57, the reply differs from that of nodes 1, 2.";
  const replay = "Integrity problem on node 3: replaying entries 1 to 57 gave another state than before the restart.";
  const lines = [
    errorLine(`${reply} Run RAFT REPAIR.`, { code: "IntegrityProblem" }),
    errorLine(`${replay} Its code has changed.`, { code: "IntegrityProblem", problem: "replicasDiffer" }),
    errorLine("The node stopped", { reason: "StateMachineFailed", why: `${replay} Its code has changed.` }),
  ];
  for (const line of lines) {
    for (const recordings of [[], [folder]]) {
      const { out } = await run("explain", ...recordings, "--logs", saved("node.log", `${line}\n${line}\n`));
      assertMatch(out, /^(Logs\s+)?A node's log has an alarm that replicas differ\. On node 3, .* 57/);
      assertEquals(out.match(/replicas differ/g)?.length, 1);
      assertMatch(out, /Next: .*its error says how to continue/);
      assertNotMatch(out, /No problem was found|RAFT REPAIR/);
    }
  }
});

const TAR_HEADER = Uint8Array.from({ length: 512 }, (_, i) => "ustar".charCodeAt(i - 257) || 0).fill(0x61, 0, 5);

/** Each does something to the recording in `directory`, and returns the path that a report must name. */
const MISHAPS: readonly (readonly [reason: RegExp, (directory: string) => string])[] = [
  [/its name is not like/, (directory) => changeEach(directory, (name) => name.replace(".", " (1)."))],
  [/its name is not like/, (directory) => changeEach(directory, (name) => name.replace("recording", "bin"))],
  [/compressed recording/, (directory) => changeEach(directory, (name) => `${name}.gz`, gzipSync)],
  [/symbolic link/, (directory) => {
    const target = `${tempDirectory()}/moved`;
    fs.renameSync(directory, target);
    fs.symlinkSync(target, directory);
    return directory;
  }],
];

function changeEach(
  directory: string,
  rename: (name: string) => string,
  change: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes,
): string {
  for (const name of fs.readdirSync(directory)) {
    fs.writeFileSync(`${directory}/${rename(name)}`, change(fs.readFileSync(`${directory}/${name}`)));
    fs.rmSync(`${directory}/${name}`);
  }
  return `${directory}/${rename(SEGMENT)}`;
}

Deno.test("a renamed, compressed or linked recording is named with its cause, whether or not others are read", async () => {
  const original = await recordedService();
  for (const [reason, mishap] of MISHAPS) {
    const folder = tempDirectory();
    fs.cpSync(original, folder, { recursive: true });
    const path = mishap(`${folder}/3`);
    const replayed = await run("replay", "--strict", folder);
    assertEquals(replayed.code, 1, path);
    assertStringIncludes(replayed.out, `Verdict: incomplete. ${path} was not checked`);
    assertMatch((await run("explain", folder)).err, reason);

    for (const id of [1, 2]) mishap(`${folder}/${id}`);
    const { code, err } = await run("replay", folder);
    assertEquals([code, reason.test(err)], [2, true], err);
  }
});

Deno.test("an archive is named as the cause, but neither it nor a copy spoils the check of what is unpacked", async () => {
  const folder = await recordedService();
  fs.copyFileSync(`${folder}/1/${SEGMENT}`, `${folder}/1/${SEGMENT}.bak`);
  fs.cpSync(`${folder}/1`, `${folder}/2/backup`, { recursive: true });
  for (
    const [name, bytes] of [["all.tar", TAR_HEADER], ["all.tgz", gzipSync(TAR_HEADER)], [
      "all.zip",
      "PK\x03\x04",
    ]] as const
  ) {
    const alone = tempDirectory();
    for (const directory of [alone, folder]) fs.writeFileSync(`${directory}/${name}`, bytes);
    for (const path of [alone, `${alone}/${name}`]) {
      assertStringIncludes((await run("replay", path)).err, `${alone}/${name}: it is an archive`);
    }
  }
  const { code, out } = await run("replay", "--strict", folder);
  assertEquals(code, 0, out);
  assertMatch(out, /Not checked: .*all\.tar.*it is an archive/);
  assertMatch(out, /Not checked: .*\.bak/);
  assertMatch(out, /Verdict: passed\. .*says nothing about the state machine/);
});

Deno.test("recordings below a directory of message logs are named, but are no part of that run", async () => {
  const folder = tempDirectory();
  fs.cpSync(await recordedService(), `${folder}/service`, { recursive: true });
  fs.writeFileSync(`${folder}/run.jsonl`, '{"nodes":[1]}\n{"type":"Campaign"}\n');
  const { code, out } = await run("replay", "--strict", folder);
  assertEquals(code, 0, out);
  assertMatch(out, /Not checked: .*a recording in another place/);
});

Deno.test("--logs names a compressed log that it cannot read, and reads the text in a tar archive", async () => {
  const log = saved("1.log", errorLine("The node stopped", {}));
  const folder = log.slice(0, -"/1.log".length);
  fs.writeFileSync(`${folder}/2.log.xz`, Uint8Array.of(0xfd, 0x37, 0x7a, 0x58, 0x5a, 0));
  assertMatch((await run("explain", "--logs", folder)).err, /2\.log\.xz was not read: it is compressed with xz/);
  fs.writeFileSync(
    `${folder}/all.tgz`,
    gzipSync(Buffer.concat([Buffer.from(TAR_HEADER), Buffer.from("\n"), fs.readFileSync(log)])),
  );
  assertEquals((await run("explain", "--logs", `${folder}/all.tgz`)).code, (await run("explain", "--logs", log)).code);
});

Deno.test("renamed recordings of several nodes are read if they are passed by name", async () => {
  const [folder, downloads] = [await recordedService(), tempDirectory()];
  const files = [1, 2, 3].flatMap((id) =>
    fs.readdirSync(`${folder}/${id}`).sort().map((name) => {
      fs.copyFileSync(`${folder}/${id}/${name}`, `${downloads}/n${id}-${name}`);
      return `${downloads}/n${id}-${name}`;
    })
  );
  const { err, out } = await run("explain", ...files);
  assertStringIncludes(out, "nodes 1, 2 and 3", err);
});
