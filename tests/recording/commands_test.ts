import { assert, assertEquals, assertGreaterOrEqual, assertStringIncludes } from "@std/assert";
import { type Node, step } from "../../core/mod.ts";
import { systemDisk } from "../../effects/base/disk/system_disk.ts";
import { exitCode } from "../../effects/cli/exit_code.ts";
import { replayNodes } from "../../effects/cli/replay/replay_nodes.ts";
import { exportCommand } from "../../effects/cli/replay/replay_commands.ts";
import { classifyPath } from "../../effects/debugger/open/find_recordings.ts";
import type { Reducer } from "../../effects/recording/run.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { type NodeRun, recordOn, singleNodeRun } from "./node_runs.ts";
import { fileStorage, replicate, systemClock } from "../../mod.ts";
import { simulatedWorld } from "../embedded/replicate/world.ts";
import { tempDirectory } from "../support/directory.ts";
import { landingTest } from "../support/tiers.ts";
import { attempt } from "../../effects/base/problem.ts";

const test = testsThatNeed("read", "write");

const NODE_RUN = singleNodeRun({ commands: 100, compactEvery: 30 });

/** The size of a short run's end record. */
const END_RECORD_BYTES = 12;

/** The same run with a different node id. */
function withNodeId(id: number): NodeRun {
  return { ...NODE_RUN, id, first: { ...NODE_RUN.first, id }, steps: [] };
}

/** Runs `body` in a folder with recordings of two nodes: one in several segments, the other one cut off. */
async function inFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = tempDirectory();
  await recordOn(systemDisk(`${folder}/one`), [NODE_RUN, NODE_RUN], { segmentBytes: 4_000, msPerStep: 10 });
  const { first } = withNodeId(2);
  let node: Node = first;
  const steps = [0.1, 0.2, 0.3].map((random) => {
    const message = { type: "Tick", random } as const;
    const [after, outbox] = step(node, message);
    node = after;
    return { message, after, outbox };
  });
  await recordOn(systemDisk(`${folder}/two`), [{ ...withNodeId(2), steps }]);
  const path = `${folder}/two/00000001.recording`;
  await Deno.truncate(path, (await Deno.stat(path)).size - END_RECORD_BYTES);
  await body(folder);
}

type Command<Options> = (paths: readonly string[], options: Options, output: CapturedOutput) => Promise<number>;

/** Replays recordings, through another reducer than the core's if there is one. */
const replayRecordings: Command<
  { readonly json?: boolean; readonly unfinished?: boolean; readonly step?: Reducer }
> = (files, { json = false, step, unfinished = false }, output) => {
  return exitCode(output, { json })(
    attempt(() => replayNodes({ files, json, unfinished, with: undefined }, output, step)),
  );
};

const exportRecording: Command<{ readonly json?: boolean; readonly out?: string }> = (paths, options, output) =>
  exportCommand.run({ ...options, paths }, output);

async function run<Options>(
  command: Command<Options>,
  paths: readonly string[],
  options: Options,
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  const output = new CapturedOutput();
  const code = await command(paths, options, output);
  return { code, out: output.lines.join("\n"), err: output.errors.join("\n") };
}

landingTest("replay summarizes recordings", async () => {
  await inFolder(async (folder) => {
    const { code, out, err } = await run(replayRecordings, [`${folder}/one`, `${folder}/two`], { unfinished: true });
    assertEquals([code, err], [0, ""]);
    const steps = 2 * NODE_RUN.steps.length;
    assertStringIncludes(out, `${folder}/one: node 1, 2 runs, ${steps.toLocaleString("en")} steps, as recorded`);
    assertStringIncludes(out, `${folder}/two: node 2, 1 run, 3 steps, as recorded`);
    assertStringIncludes(out, "1 run without an end record: the node crashed or is still running");
    assert(/\nruns +3, of 2 nodes\nsteps +1,[\d,]+ in /.test(out), out);
    assert(/\nelections +2 won\n/.test(out), out);
    assert(/\nterms +0 to 1\n/.test(out), out);
    assert(/\nsnapshots +6 made, 0 sent, 0 installed\n/.test(out), out);
  });
});

landingTest("an unfinished run is an error with file and offset, unless --unfinished is given", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/two/00000001.recording`;
    const { size } = await Deno.stat(path);
    const place = `${path} at byte ${size}: run 1 stops here, after step 3`;
    const cut = await run(replayRecordings, [`${folder}/two`], {});
    assertEquals(cut.code, 1);
    assertStringIncludes(
      cut.err,
      `error: ${place}. It has no end record: the node crashed or is still running, or the `,
    );
    assertStringIncludes(cut.err, "with --unfinished");
    const accepted = await run(replayRecordings, [`${folder}/two`], { unfinished: true });
    assertEquals([accepted.code, accepted.err], [0, ""]);
    assertStringIncludes(accepted.out, `    ${place}\n`);
    await Deno.truncate(path, size - 1);
    const torn = await run(replayRecordings, [folder], { json: true });
    assertEquals(torn.code, 1);
    const [, at, bytes] = /at byte (\d+): .*; (\d+) bytes of a torn record follow\./.exec(torn.err) ?? [];
    assertEquals(Number(at) + Number(bytes), size - 1, torn.err);
    const { recordings, unfinished } = JSON.parse(torn.out);
    assertEquals(unfinished, 1);
    assertEquals(recordings.map(({ cuts }: { cuts: unknown }) => cuts), [[], [
      { run: 1, steps: 1, bytes: Number(bytes), whole: false, place: { file: path, at: Number(at), unit: "byte" } },
    ]]);
    const differs = { unfinished: true, step: (...args: Parameters<typeof step>) => [step(...args)[0], []] as const };
    assertEquals((await run(replayRecordings, [`${folder}/one`], differs)).code, 1);
  });
});

landingTest("a restart after a crash shows whether the previous segment is complete", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/crashed`;
    const first = `${path}/00000001.recording`;
    await recordOn(systemDisk(path), [NODE_RUN]);
    await Deno.truncate(first, (await Deno.stat(first)).size - END_RECORD_BYTES - 1); // what a crash leaves
    const { size } = await Deno.stat(first);
    await recordOn(systemDisk(path), [NODE_RUN]);
    const { code, out, err } = await run(replayRecordings, [path], {});
    assertEquals([code, err], [0, ""]);
    assertStringIncludes(
      out,
      "1 run without an end record: the file is intact, but shows no graceful shutdown. The last steps may be missing.\n",
    );
    const text = `${folder}/crashed.jsonl`;
    const exported = await run(exportRecording, [path], { out: text });
    assertEquals(exported.code, 0);
    assertStringIncludes(exported.err, "The last steps may be missing.");
    assertEquals((await run(replayRecordings, [text], {})).code, 0);
    await Deno.truncate(first, size - 1);
    for (const unfinished of [false, true]) {
      const cut = await run(replayRecordings, [path], { unfinished });
      assertEquals(cut.code, 2);
      assertStringIncludes(
        cut.err,
        `error: ${first} at byte ${size - 1}: the file ends here, but it had ${size} bytes when the node restarted`,
      );
    }
  });
});

test("an empty segment is an error", async () => {
  await inFolder(async (folder) => {
    const names = (await Array.fromAsync(Deno.readDir(`${folder}/one`))).map(({ name }) => name);
    const last = names.filter((name) => name.endsWith(".recording")).length;
    const next = `${folder}/one/${String(last + 1).padStart(8, "0")}.recording`;
    await Deno.writeTextFile(next, "RFrc");
    const { code, err } = await run(replayRecordings, [`${folder}/one`], {});
    assertEquals(code, 1);
    assertStringIncludes(err, `error: ${next} at byte 0: the run that starts here is empty; 4 bytes of a torn record`);
    assertEquals((await run(replayRecordings, [`${folder}/one`], { unfinished: true })).code, 0);
  });
});

test("a directory resolves to all recordings in it", async () => {
  await inFolder(async (folder) => {
    for (const path of [folder, `${folder}/`]) {
      const { code, out } = await run(replayRecordings, [path], { unfinished: true });
      assertEquals(code, 0);
      assertStringIncludes(out, "/one: node 1");
      assertStringIncludes(out, "/two: node 2");
    }
  });
});

test("--json prints one object", async () => {
  await inFolder(async (folder) => {
    const { code, out } = await run(replayRecordings, [folder], { json: true, unfinished: true });
    const { recordings, total, differences, seconds } = JSON.parse(out);
    assertEquals([code, differences, recordings.length], [0, 0, 2]);
    assertEquals(recordings[0].name, `${folder}/one`);
    assertEquals(total.steps, 2 * NODE_RUN.steps.length + 3);
    assertEquals([total.runs, total.cut, total.nodes], [3, 1, [1, 2]]);
    assertGreaterOrEqual(seconds, 0);
  });
});

test("a divergence is reported with exit code 1", async () => {
  await inFolder(async (folder) => {
    let count = 0;
    const options = {
      step: (...args: Parameters<typeof step>) => {
        const [node, outbox] = step(...args);
        return ++count === 77 ? [{ ...node, electionElapsed: 99 }, outbox] as const : [node, outbox] as const;
      },
    };
    const { code, out } = await run(replayRecordings, [`${folder}/one`], options);
    assertEquals(code, 1);
    assertStringIncludes(out, "not as recorded");
    assertStringIncludes(
      out,
      `run 1 of node 1, step 77 (${NODE_RUN.steps[76].message.type}): the state differs from the recording`,
    );
    assert(/\n {4}.*\/one\/0000000\d\.recording at byte \d+\n/.test(out), out);
    count = 0;
    const { out: json } = await run(replayRecordings, [`${folder}/one`], { ...options, json: true });
    const { differences, recordings } = JSON.parse(json);
    assertEquals([differences, recordings[0].differences[0].step], [1, 77]);
  });
});

test("a corrupt recording is reported with file and position, and exit code 2", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/one/00000002.recording`;
    const bytes = await Deno.readFile(path);
    bytes[300] ^= 4;
    await Deno.writeFile(path, bytes);
    const { code, err } = await run(replayRecordings, [folder], {});
    assertEquals(code, 2);
    assert(/^error: .*\/one\/00000002\.recording at byte \d+: /.test(err), err);
    await Deno.remove(path);
    const missing = await run(replayRecordings, [folder], {});
    assertEquals(missing.code, 1);
    assert(/1 file is missing between the others/.test(missing.out), missing.out);
  });
});

test("a path without a recording is an error", async () => {
  await inFolder(async (folder) => {
    await Deno.mkdir(`${folder}/empty`);
    await Deno.writeTextFile(`${folder}/binary`, "ELF\0\0");
    await Deno.writeTextFile(`${folder}/nothing`, "");
    for (
      const [name, message] of [
        ["empty", "there is no recording in this folder"],
        ["binary", "not a recording or message log"],
        ["nothing", "the file is empty"],
        ["missing", "there is no such file"],
      ]
    ) {
      assertEquals(await classifyPath(`${folder}/${name}`), "other", name);
      const { code, err } = await run(replayRecordings, [`${folder}/${name}`], {});
      assertEquals(code, 2);
      assertStringIncludes(err, `error: ${folder}/${name}: ${message}`);
    }
  });
});

test("a data directory is named as such, with the way to its commands", async () => {
  const folder = tempDirectory();
  const { options } = simulatedWorld(1);
  const storage = fileStorage(`${folder}/raft`);
  const store = await replicate({ ...options(1), storage, clock: systemClock }, (sum: number) => sum, 0);
  await store.close();
  const { code, err } = await run(replayRecordings, [folder], {});
  assertEquals(code, 2);
  assert(/raft: this is a node's data directory.*readHistory/.test(err), err);
});

test("recordings are detected by content, not by name", async () => {
  await inFolder(async (folder) => {
    assertEquals(await classifyPath(folder), "folder");
    assertEquals(await classifyPath(`${folder}/one`), "folder");
    assertEquals(await classifyPath(`${folder}/one/00000001.recording`), "segment");
    await Deno.copyFile(`${folder}/one/00000001.recording`, `${folder}/renamed`);
    assertEquals(await classifyPath(`${folder}/renamed`), "segment");
    for (const name of ["one.jsonl", "one.jsonl.gz"]) {
      assertEquals((await run(exportRecording, [`${folder}/one`], { out: `${folder}/${name}` })).code, 0);
      assertEquals(await classifyPath(`${folder}/${name}`), "lines");
    }
    await Deno.writeTextFile(`${folder}/etcd.jsonl`, '{"run":"1","kind":"example"}\n');
    assertEquals(await classifyPath(`${folder}/etcd.jsonl`), "other");
  });
});

test("segments passed individually form one recording, in the given order", async () => {
  await inFolder(async (folder) => {
    const segments = [1, 2, 3].map((n) => `${folder}/one/0000000${n}.recording`);
    const { code, out } = await run(replayRecordings, segments, {});
    assertEquals(code, 0);
    assertStringIncludes(out, `${folder}/one: node 1, 1 run`);
    const reversed = await run(replayRecordings, segments.toReversed(), {});
    assertEquals(reversed.code, 2);
    assertStringIncludes(reversed.err, "the segments are out of order");
  });
});

landingTest("an export replays like its source", async () => {
  await inFolder(async (folder) => {
    for (const name of ["one.jsonl", "one.jsonl.gz"]) {
      const path = `${folder}/${name}`;
      const exported = await run(exportRecording, [`${folder}/one`], { out: path });
      assertEquals(exported.code, 0);
      assert(/one: \d+ lines in .*one\.jsonl/.test(exported.out), exported.out);
      const [text, binary] = await Promise.all(
        [path, `${folder}/one`].map((path) => run(replayRecordings, [path], { json: true })),
      );
      assertEquals([text.code, binary.code], [0, 0]);
      assertEquals(JSON.parse(text.out).total, JSON.parse(binary.out).total);
    }
    const gz = await Deno.readFile(`${folder}/one.jsonl.gz`);
    assertEquals([gz[0], gz[1]], [0x1f, 0x8b]);
  });
});

landingTest("truncated or corrupt gzipped JSON Lines are reported with file and line", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/one.jsonl.gz`;
    assertEquals((await run(exportRecording, [`${folder}/one`], { out: path })).code, 0);
    const whole = await Deno.readFile(path);
    const damaged = Array.from({ length: 20 }, (_, i) => {
      const at = 10 + Math.floor(i * (whole.length - 10) / 20); // skip the gzip header, whose time and OS fields are not checked
      return [whole.slice(0, at), whole.with(at, whole[at] ^ (1 << (i % 8)))];
    });
    for (const bytes of [...damaged.flat(), whole.slice(0, -1)]) {
      await Deno.writeFile(path, bytes);
      const { code, err } = await run(replayRecordings, [path], { unfinished: true });
      assertEquals(code, 2, `${bytes.length} bytes`);
      assert(/^error: .*one\.jsonl\.gz:(\d+:)? /.test(err), err);
    }
  });
});

landingTest("one recording is exported to the output, several to a folder", async () => {
  await inFolder(async (folder) => {
    const { code, out } = await run(exportRecording, [`${folder}/two`], {});
    assertEquals(code, 0);
    assertEquals(out.split("\n")[0], '{"recording":{"major":1,"minor":11}}');
    assertStringIncludes(out, '\n{"cut":{"before":3,"bytes":0,"whole":false},"text":"');
    assert(/\n\{"complete":true,"skippable":true,"text":"[0-9a-f]{8}"\}$/.test(out), out);
    const several = await run(exportRecording, [folder], {});
    assertEquals(several.code, 2);
    assertStringIncludes(
      several.err,
      "error: Exporting 2 recordings requires an output directory. Pass one with --out.",
    );
    const all = await run(exportRecording, [folder], { out: `${folder}/text`, json: true });
    assertEquals(all.code, 0);
    const files = JSON.parse(all.out).exported.map(({ file }: { file: string }) => file);
    assertEquals(files, [`${folder}/text/one.jsonl`, `${folder}/text/two.jsonl`]);
    assertEquals((await run(replayRecordings, [`${folder}/text`], { unfinished: true })).code, 0);
    const text = await run(replayRecordings, [`${folder}/text`], {});
    assertEquals(text.code, 1);
    assert(
      /error: .*two\.jsonl:\d+: run 1 stops here, after step 3\. It has no end/.test(text.err),
      text.err,
    );
  });
});

test("recordings of the same name are exported side by side", async () => {
  await inFolder(async (folder) => {
    await Deno.mkdir(`${folder}/more`);
    await Deno.rename(`${folder}/two`, `${folder}/more/one`);
    const { out } = await run(exportRecording, [`${folder}/one`, `${folder}/more/one`], {
      out: `${folder}/text`,
      json: true,
    });
    const files = JSON.parse(out).exported.map(({ file }: { file: string }) => file);
    assertEquals(files, [`${folder}/text/one.jsonl`, `${folder}/text/one-2.jsonl`]);
  });
});

test("a failed export leaves no partial file", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/one/00000002.recording`;
    const bytes = await Deno.readFile(path);
    bytes[300] ^= 4;
    await Deno.writeFile(path, bytes);
    const { code, err } = await run(exportRecording, [`${folder}/one`], { out: `${folder}/one.jsonl` });
    assertEquals(code, 2);
    assertStringIncludes(err, "00000002.recording at byte");
    assertEquals(await Deno.stat(`${folder}/one.jsonl`).catch(() => null), null);
    const nowhere = await run(exportRecording, [`${folder}/two`], { out: `${folder}/one/00000001.recording/x.jsonl` });
    assertEquals(nowhere.code, 2);
    assertStringIncludes(nowhere.err, "cannot create the directory");
  });
});
