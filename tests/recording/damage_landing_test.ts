/**
 * Any flipped bit and any missing, duplicated or reordered part of a recording yields an error with file and position.
 * Only a truncation that a crash could cause yields a `Cut` instead.
 */
import { assert, assertEquals } from "@std/assert";
import { contentOf } from "../../effects/base/disk/content_of.ts";
import { diskFiles } from "../../effects/recording/disk_files.ts";
import { exportLines } from "../../effects/recording/export_jsonl.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import { readJsonLines } from "../../effects/recording/read_jsonl.ts";
import { readRecording, type RecordingFile } from "../../effects/recording/reader.ts";
import { RecordingError } from "../../effects/base/input/recording_error.ts";
import type { Replayer } from "../../effects/recording/replayer.ts";
import { replayRecords } from "./records.ts";
import type { MemoryDisk } from "../../effects/base/disk/memory_disk.ts";
import { canonical } from "../core/properties/canonical.ts";
import { type NodeRun, randomNodeRuns, record, recordOn, singleNodeRun } from "./node_runs.ts";
import { times } from "../support/times.ts";
import { releaseTest } from "../support/tiers.ts";

const VARIED = { hashEvery: 5, keyframeEvery: 8, bufferBytes: 90, msPerStep: 10 };
/** Stands in for the file reader's error on invalid UTF-8. */
class BadText extends Error {}

/** Two runs, the first of which was cut off by a crash, with gaps, keyframes, snapshots and a change of the configuration. */
const DISK = await record([singleNodeRun({ commands: 3, compactEvery: 2, bytes: 4 })], VARIED);
truncateFile(DISK, "00000001.recording", 5);
await recordOn(DISK, [runWithConfChange()], VARIED);
const FILES = filesOn(DISK);
const LINES = await linesOf(FILES);
/** Short recordings, in which every bit is flipped. */
const SHORT = filesOn(await record([tinyRun(), tinyRun()], { hashEvery: 4, msPerStep: 10 }));
const SHORT_LINES = await linesOf(SHORT.slice(0, 1));
/** In long recordings, only every nth bit is flipped. */
const STRIDE = times(61, 601);
const WHOLE = await attempt(readRecording(files(FILES)));
assert(!(WHOLE instanceof Error), String(WHOLE));
const UNCHANGED = canonical([WHOLE.summary, WHOLE.cuts]);
const TORN_FROM = WHOLE.cuts[0].place.at;

type Files = readonly { readonly name: string; readonly bytes: Uint8Array }[];

Deno.test("the undamaged fixtures replay", async () => {
  const records = await Array.fromAsync(readRecording(files(FILES)));
  const types = new Set(records.flat().map(({ record }) => record.type));
  assertEquals([...types].sort(), ["Cut", "End", "Entries", "Gap", "Keyframe", "Segment", "Steps"]);
  for (const outcome of [await attempt(readRecording(files(FILES))), await attempt(linesIn(textOf(LINES)))]) {
    assert(!(outcome instanceof Error), String(outcome));
    assertEquals([outcome.differences, outcome.cuts.map(({ whole }) => whole)], [[], [true]]);
  }
});

Deno.test("every single bit flip in segments is detected", async () => {
  const flips = async (whole: Files, i: number, stride: number): Promise<void> => {
    const { bytes, name } = whole[i];
    for (let bit = 0; bit < 8 * bytes.length; bit += stride) {
      const outcome = await attempt(readRecording(files(whole.with(i, { name, bytes: flipped(bytes, bit) }))));
      if (whole === FILES && i === 0 && isTorn(bit >>> 3)) assert(!diverges(outcome), `bit ${bit}`);
      else assertNamed(outcome, /^0000000[12]\.recording at byte \d+: /, `bit ${bit} of ${name}`);
    }
  };
  for (const i of [0, 1]) {
    await flips(SHORT, i, times(1, 11));
    await flips(FILES, i, STRIDE);
  }
});

releaseTest("every single bit flip in JSON Lines is detected", async () => {
  for (const [lines, stride] of [[SHORT_LINES, times(1, 11)], [LINES, STRIDE]] as const) {
    const bytes = textOf(lines);
    for (let bit = 0; bit < 8 * bytes.length; bit += stride) {
      assertNamed(await attempt(linesIn(flipped(bytes, bit))), /^run\.jsonl:\d+: /, `bit ${bit}`);
    }
  }
});

Deno.test("truncated JSON Lines are detected, except for the final newline", async () => {
  const bytes = textOf(SHORT_LINES);
  for (let length = 0; length < bytes.length - 1; length++) {
    assertNamed(await attempt(linesIn(bytes.slice(0, length))), /^run\.jsonl:\d+: /, `${length} bytes`);
  }
  const outcome = await attempt(linesIn(bytes.slice(0, -1)));
  assert(!(outcome instanceof Error), String(outcome));
});

Deno.test("missing, duplicated and reordered lines are detected", async () => {
  for (let at = 0; at < LINES.length; at++) {
    const next = LINES[at + 1];
    const damaged = [
      LINES.toSpliced(at, 1),
      LINES.toSpliced(at, 0, LINES[at]),
      ...(next === undefined ? [] : [LINES.with(at, next).with(at + 1, LINES[at])]),
    ];
    for (const lines of damaged) {
      assertNamed(await attempt(linesIn(textOf(lines))), /^run\.jsonl:\d+: /, `line ${at + 1}`);
    }
  }
});

Deno.test("a truncated segment is an error, or an unfinished run if it is the last", async () => {
  const [first, last] = FILES;
  for (let length = 0; length < first.bytes.length; length++) {
    const cut = { ...first, bytes: first.bytes.slice(0, length) };
    assertNamed(
      await attempt(readRecording(files([cut, last]))),
      /^00000001\.recording at byte \d+: /,
      `${length} bytes`,
    );
  }
  for (let length = 0; length < last.bytes.length; length += 7) {
    const cut = { ...last, bytes: last.bytes.slice(0, length) };
    const outcome = await attempt(readRecording(files([first, cut])));
    assert(!(outcome instanceof Error), String(outcome));
    const end = outcome.cuts[outcome.cuts.length - 1];
    assertEquals([end.whole, end.place.file, end.place.at + end.bytes], [false, last.name, length]);
  }
});

Deno.test("reordered, foreign or renamed segments are an error", async () => {
  const [first, last] = FILES;
  const place = /^0000000\d\.recording at byte \d+: /;
  const damaged: readonly Files[] = [
    [last, first],
    [first, first],
    [first, last, last],
    [{ ...first, bytes: last.bytes }, { ...last, bytes: first.bytes }],
    [first, { ...last, name: "00000003.recording" }],
    [{ ...SHORT[0], name: "00000001.recording" }, last], // another recording of the same node
    [first, { ...SHORT[0], name: "00000002.recording" }],
  ];
  for (const [i, some] of damaged.entries()) assertNamed(await attempt(readRecording(files(some))), place, `case ${i}`);
});

Deno.test("unknown versions are rejected in both formats", async () => {
  for (const major of [0, 2, 255, 65_535]) {
    const bytes = FILES[0].bytes.slice();
    new DataView(bytes.buffer, bytes.byteOffset).setUint16(6, major, true);
    assertNamed(
      await attempt(readRecording(files(FILES.with(0, { ...FILES[0], bytes })))),
      /^00000001\.recording at byte 0: Cannot read: recording format \d+\.11 is (newer|older) than 1\./,
      `version ${major}`,
    );
    const lines = LINES.with(0, JSON.stringify({ recording: { major, minor: 0 } }));
    assertNamed(
      await attempt(linesIn(textOf(lines))),
      /^run\.jsonl:1: recording format \d+\.0 is /,
      `version ${major}`,
    );
  }
});

/** Whether an offset lies in the torn record of a crash, which is never decoded. */
function isTorn(at: number): boolean {
  return at >= TORN_FROM;
}

/** Whether the replay reports a divergence. */
function diverges(outcome: Replayer | Error): boolean {
  return !(outcome instanceof Error) && canonical([outcome.summary, outcome.cuts]) !== UNCHANGED;
}

function assertNamed(outcome: Replayer | Error, place: RegExp, what: string): void {
  assert(outcome instanceof Error, `${what} passes`);
  assert(place.test(outcome.message), `${what}: ${outcome.message}`);
}

/** Reads and replays records, returning the error if there is one. */
async function attempt(records: AsyncIterable<readonly PlacedRecord[]>): Promise<Replayer | Error> {
  try {
    const replayer = await replayRecords(records);
    assertEquals(replayer.differences, [], "it is replayed, although it is damaged");
    return replayer;
  } catch (error) {
    if (error instanceof RecordingError || error instanceof BadText) return error;
    throw error;
  }
}

async function* linesIn(bytes: Uint8Array): AsyncGenerator<readonly PlacedRecord[]> {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new BadText("run.jsonl:1: this is not UTF-8 text");
  }
  yield* readJsonLines("run.jsonl", [text.split("\n")]);
}

function flipped(bytes: Uint8Array, bit: number): Uint8Array {
  return bytes.with(bit >>> 3, bytes[bit >>> 3] ^ (1 << (bit & 7)));
}

function textOf(lines: readonly string[]): Uint8Array {
  return new TextEncoder().encode(`${lines.join("\n")}\n`);
}

async function linesOf(some: Files): Promise<readonly string[]> {
  return (await Array.fromAsync(exportLines(readRecording(files(some))))).flat();
}

function files(some: Files): readonly RecordingFile[] {
  return some.map(({ name, bytes }) => ({ name, chunks: () => [bytes] }));
}

function filesOn(disk: MemoryDisk): Files {
  return diskFiles(disk).map(({ name }) => ({ name, bytes: contentOf(disk.open(name)) }));
}

function truncateFile(disk: MemoryDisk, name: string, bytes: number): void {
  const file = disk.open(name);
  file.truncate(file.size() - bytes);
  file.close();
}

/** The shortest of several random runs that changes the configuration. */
function runWithConfChange(): NodeRun {
  const changing = randomNodeRuns(60).flat().filter(({ id, steps }) =>
    id === 1 && steps.some(({ message }) => message.type === "ApplyConfChange")
  );
  return changing.reduce((a, b) => b.steps.length < a.steps.length ? b : a);
}

function tinyRun(): NodeRun {
  const { steps, ...nodeRun } = singleNodeRun({ commands: 2, compactEvery: 2, bytes: 4 });
  return { ...nodeRun, steps: steps.slice(0, 6) };
}
