import { assert, assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { contentOf } from "../../../effects/base/disk/content_of.ts";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import type { Timeline, TimelineError, TimelineOptions } from "../../../effects/debugger/timeline/timeline.ts";
import { openTimeline } from "../../../effects/debugger/timeline/open_timeline.ts";
import { exportLines } from "../../../effects/recording/export_jsonl.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { canonical } from "../../core/properties/canonical.ts";
import { left, right } from "../../support/either.ts";
import { sealed } from "../../recording/sealed_lines.ts";
import { observable } from "../../wire/round_trip.ts";
import { randomStories, recordStory } from "../stories/timeline_story.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { tempDirectory } from "../../support/directory.ts";

const test = testsThatNeed("read", "write");

/** A chaotic run in which three nodes take part. */
const [STORY] = randomStories(60, 60, 3).filter(({ steps }) =>
  new Set(steps.map(({ id }) => id)).size === 3 && steps.length > 150 && steps.length < 400
);

/** Runs `body` in a folder with recordings of the nodes of a cluster: `binary/1` and so on, `lines/1.jsonl` and so on. */
async function inFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = tempDirectory();
  await Deno.mkdir(`${folder}/lines`);
  for (const [id, disk] of await recordStory(STORY, { hashEvery: 8, flushMs: 1, keyframeEvery: 50, dated: true })) {
    const copy = systemDisk(`${folder}/binary/${id}`);
    copy.makeFolder("");
    for (const name of disk.list("")) {
      await Deno.writeFile(`${folder}/binary/${id}/${name}`, contentOf(disk.open(name)));
    }
    const lines: string[] = [];
    for await (const some of exportLines(readRecording(diskFiles(disk)))) lines.push(...some);
    await Deno.writeTextFile(`${folder}/lines/${id}.jsonl`, lines.map((line) => `${line}\n`).join(""));
  }
  await body(folder);
}

landingTest("directories, segment files and JSON Lines yield the same timeline", async () => {
  await inFolder(async (folder) => {
    const expected = serializeTimeline(await open([`${folder}/binary`]));
    assertEquals(expected.length, STORY.steps.length);
    await compress(`${folder}/lines/3.jsonl`, `${folder}/3.jsonl.gz`);
    const ways: readonly (readonly string[])[] = [
      [`${folder}/lines`],
      [1, 2, 3].map((id) => `${folder}/binary/${id}`),
      [`${folder}/lines/1.jsonl`, `${folder}/binary/2`, `${folder}/3.jsonl.gz`],
    ];
    for (const paths of ways) assertEquals(serializeTimeline(await open(paths)), expected);
    const count = { bytes: 0 };
    await open([`${folder}/lines`], { count });
    let bytes = 0;
    for (const id of [1, 2, 3]) bytes += (await Deno.stat(`${folder}/lines/${id}.jsonl`)).size;
    assertEquals(count.bytes, bytes);
  });
});

test("a file that is not a recording is named in the error", async () => {
  await inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/text`, "Hello\n");
    await Deno.writeTextFile(`${folder}/empty`, "");
    for (const path of [`${folder}/text`, `${folder}/empty`, `${folder}/missing`]) {
      const { message } = await openError([`${folder}/binary/1`, path]);
      assert(message.startsWith(`${path}: `), message);
    }
  });
});

landingTest("a flipped bit anywhere in a segment is reported with file and offset", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/binary/2/00000001.recording`;
    const whole = await Deno.readFile(path);
    const random = seededRandom(1);
    for (let run = 0; run < times(120, 20); run++) {
      const damaged = whole.slice();
      const at = run < 12 ? run : Math.floor(random.next() * whole.length);
      damaged[at] ^= 1 << Math.floor(random.next() * 8);
      await Deno.writeFile(path, damaged);
      const { message, place } = await openError([`${folder}/binary`]);
      if (at < 4) continue; // corrupts the magic number
      assert(message.startsWith(`${path} at byte `), message);
      // A corrupt minor version is detected in the segment record, which repeats it.
      const isBefore = place !== null && (place.at <= at || at === 4 || at === 5);
      assert(isBefore && place.file === path, `${place?.at} is not before ${at}`);
    }
  });
});

landingTest("a flipped bit that changes a line's meaning is reported with file and line", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/lines/2.jsonl`;
    const whole = await Deno.readFile(path);
    const expected = serializeStates(await open([path]));
    const random = seededRandom(2);
    let refusals = 0;
    for (let run = 0; run < times(200); run++) {
      const damaged = whole.slice();
      damaged[Math.floor(random.next() * whole.length)] ^= 1 << Math.floor(random.next() * 8);
      await Deno.writeFile(path, damaged);
      const timeline = await openTimeline([path]);
      if (E.isLeft(timeline)) {
        assert(timeline.left.message.startsWith(`${path}:`), timeline.left.message);
        refusals++;
      } else {
        const at = damaged.findIndex((byte, i) => byte !== whole[i]);
        const near = new TextDecoder().decode(damaged.subarray(Math.max(0, at - 40), at + 40));
        assertEquals(serializeStates(timeline.right), expected, `with a flip at byte ${at}: ${near}`);
      }
    }
    assert(refusals > times(160, 10), `${refusals} refusals`);
  });
});

releaseTest("truncated, reordered, missing and duplicated lines are reported by line number", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/lines/2.jsonl`;
    const lines = (await Deno.readTextFile(path)).split("\n").slice(0, -1);
    const refuses = async (others: readonly string[], what: string): Promise<void> => {
      await Deno.writeTextFile(path, others.join("\n"));
      const { message, place } = await openError([`${folder}/lines`]);
      assert(message.startsWith(`${path}:`), `${what}: ${message}`);
      assert(place === null || place.unit === "line", `${what}: ${place?.unit}`);
    };
    for (let at = 1; at < lines.length - 1; at += 7) {
      await refuses(lines.slice(0, at), `cut at ${at}`);
      await refuses([...lines.slice(0, at), lines[at].slice(0, lines[at].length >> 1)], `cut within ${at}`);
      await refuses(lines.toSpliced(at, 2, lines[at + 1], lines[at]), `swapped at ${at}`);
      await refuses(lines.toSpliced(at, 0, lines[at]), `doubled at ${at}`);
      await refuses(lines.toSpliced(at, 1), `missing at ${at}`);
    }
  });
});

test("a newer major version is rejected, and unknown fields of a newer minor version are ignored", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/lines/2.jsonl`;
    const lines = (await Deno.readTextFile(path)).split("\n");
    await Deno.writeTextFile(path, lines.with(0, '{"recording":{"major":2,"minor":0}}').join("\n"));
    const newer = await openError([path]);
    assertEquals(newer.message, `${path}:1: recording format 2.0 is newer than 1.x, which this version reads`);
    const later = lines.map((line) => line.replace(/^\{"step":\{/, '{"note":7,"step":{"seen":true,'));
    await Deno.writeTextFile(path, sealed(later.with(0, '{"recording":{"major":1,"minor":9}}')).join("\n"));
    assertEquals((await open([path])).length, STORY.steps.filter(({ id }) => id === 2).length);

    const segment = `${folder}/binary/2/00000001.recording`;
    const bytes = await Deno.readFile(segment);
    await Deno.writeFile(segment, bytes.with(6, 2));
    const { message, place } = await openError([`${folder}/binary`]);
    assert(/recording format 2\.\d+ is newer/.test(message), message);
    assertEquals(place, { file: segment, at: 0, unit: "byte" });
  });
});

test("a step that diverges from the recording is an error unless verification is off", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/lines/2.jsonl`;
    const text = await Deno.readTextFile(path);
    const lines = text.split("\n");
    const at = lines.findIndex((line) => line.startsWith('{"step"'));
    await Deno.writeTextFile(path, sealed(lines.with(at, lines[at].replace(/"check":"./, '"check":"!'))).join("\n"));
    assertMatch((await openError([path])).message, /:\d+: "step.check" is invalid/);
    const other = JSON.parse(lines[at]);
    other.step.check = other.step.check === "00000000" ? "00000001" : "00000000";
    await Deno.writeTextFile(path, sealed(lines.with(at, JSON.stringify(other))).join("\n"));
    const { message, place } = await openError([path]);
    assert(/^.*2\.jsonl:\d+: run 1 of node 2, step 1: .* differs from the recording/.test(message), message);
    assertEquals(place?.file, path);
    const unchecked = await open([path], { verify: false });
    await Deno.writeTextFile(path, text);
    assertEquals(serializeTimeline(unchecked), serializeTimeline(await open([path])));
  });
});

async function open(paths: readonly string[], options: TimelineOptions = {}): Promise<Timeline> {
  return right(await openTimeline(paths, options));
}

async function openError(paths: readonly string[], options: TimelineOptions = {}): Promise<TimelineError> {
  return left(await openTimeline(paths, options));
}

/** Serializes a timeline without file positions. */
function serializeTimeline(timeline: Timeline): readonly string[] {
  return Array.from({ length: timeline.length }, (_, i) => {
    const { cause, message, node, run, step } = timeline.step(i + 1);
    return `${node} ${run} ${step} ${cause} ${canonical(message)} ${observable(timeline.after(i + 1))}`;
  });
}

/** Serializes a timeline's states and outboxes. */
function serializeStates(timeline: Timeline): readonly string[] {
  return Array.from(
    { length: timeline.length },
    (_, i) => `${canonical(timeline.step(i + 1).outbox)} ${observable(timeline.after(i + 1))}`,
  );
}

async function compress(from: string, to: string): Promise<void> {
  const bytes = new Blob([await Deno.readFile(from)]).stream().pipeThrough(new CompressionStream("gzip"));
  await Deno.writeFile(to, bytes);
}
