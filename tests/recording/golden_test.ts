// Recordings from each format version must stay readable. Those of 1.0 cannot be regenerated; `UPDATE=1 deno test -A
// tests/recording/golden_test.ts` writes those of the newest version.
import { fileURLToPath } from "node:url";
import { assertEquals, assertGreater } from "@std/assert";
import { systemDisk } from "../../effects/base/disk/system_disk.ts";
import { exportLines } from "../../effects/recording/export_jsonl.ts";
import { replayRecords } from "./records.ts";
import { VERSION } from "../../effects/base/version.ts";
import { openRecordings } from "../../effects/debugger/open/open_recordings.ts";
import { isGranted, testsThatNeed } from "../support/permissions.ts";
import { recordOn, singleNodeRun } from "./node_runs.ts";

const test = testsThatNeed("read");
const UPDATE = isGranted("read", "write", "env") && Deno.env.get("UPDATE") === "1";
const GOLDEN = fileURLToPath(new URL("./golden/", import.meta.url));
const COMMANDS = 30;

for (const payloads of ["full", "hash", "none"] as const) {
  test(`a golden 1.0 recording with payloads "${payloads}" still replays`, async () => {
    for (const path of [`${GOLDEN}${payloads}`, `${GOLDEN}${payloads}.jsonl`]) {
      const [recording] = await openRecordings([path]);
      const { differences, summary } = await replayRecords(recording.records());
      assertEquals(differences, [], path);
      assertEquals([summary.runs, summary.committed, summary.snapshotsMade], [1, COMMANDS + 1, 3]);
      assertGreater(summary.steps, 100);
    }
  });
}

test("a golden 1.1 recording with a crash and restart still replays", async () => {
  if (UPDATE) await make();
  for (const path of [`${GOLDEN}again`, `${GOLDEN}again.jsonl`]) {
    const [recording] = await openRecordings([path]);
    const { cuts, differences, summary } = await replayRecords(recording.records());
    assertEquals([differences, cuts.map(({ run, whole }) => [run, whole])], [[], [[1, true]]], path);
    assertEquals([summary.runs, summary.committed, summary.snapshotsMade], [2, 2 * (COMMANDS + 1), 6]);
  }
});

test("the recorded program version matches deno.json", async () => {
  const { version } = JSON.parse(await Deno.readTextFile(new URL("../../deno.json", import.meta.url)));
  assertEquals(VERSION, version);
});

async function make(): Promise<void> {
  const folder = `${GOLDEN}again`;
  await Deno.remove(folder, { recursive: true }).catch(() => {});
  const options = { segmentBytes: 3_000, hashEvery: 20, keyframeEvery: 50, msPerStep: 10, cluster: "golden" };
  await recordOn(systemDisk(folder), [singleNodeRun({ commands: COMMANDS, compactEvery: 10 })], options);
  const last = `${folder}/00000002.recording`;
  await Deno.truncate(last, (await Deno.stat(last)).size - 5); // tear the end record, as a crash would
  await recordOn(systemDisk(folder), [singleNodeRun({ commands: COMMANDS, compactEvery: 10 })], options);
  await Deno.remove(`${folder}/lock`);
  const [recording] = await openRecordings([folder]);
  const lines: string[] = [];
  for await (const some of exportLines(recording.records())) lines.push(...some);
  await Deno.writeTextFile(`${folder}.jsonl`, `${lines.join("\n")}\n`);
}
