// Steps a follower with the JSON message in the first argument, and prints its encoding, replay result and explanation.
import * as E from "fp-ts/lib/Either.js";
import { bootstrap, DEFAULT_OPTIONS, type Message, step } from "../../../core/mod.ts";
import { buildTimeline, explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import { message as messageJson } from "../../../effects/recording/json_dialect.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { exportLines } from "../../../effects/recording/export_jsonl.ts";
import { fileRecorder } from "../../../effects/recording/public.ts";
import { readJsonLines } from "../../../effects/recording/read_jsonl.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { replayRecords } from "../../recording/records.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { decodePeerMessage, encode, writeMessage } from "../../../effects/wire/mod.ts";

export interface Outcome {
  /** The wire encoding in hexadecimal. */
  readonly bytes: string;
  /** The decoded message as JSON. */
  readonly decoded: unknown;
  /** The number of steps that replay identically from the binary and the JSON Lines recording. */
  readonly replayed: readonly number[];
  /** The recorded message as JSON, with hashed payloads. */
  readonly line: unknown;
  /** The explanation of the step. */
  readonly story: readonly string[];
}

async function outcomeOf(message: Message): Promise<Outcome> {
  const bytes = encode(message, writeMessage);
  const disk = memoryDisk();
  const clock = new SimulatedClock();
  const recorder = fileRecorder({ disk, clock, payloads: "hash" });
  const first = right(bootstrap({ id: 2, options: DEFAULT_OPTIONS }, [1, 2, 3]));
  recorder.begin(first, []);
  recorder.folded(message, ...step(first, message));
  await clock.waitFor(recorder.close());

  const records = () => readRecording(diskFiles(disk, ""));
  const lines: string[] = [];
  for await (const some of exportLines(records())) lines.push(...some);
  const replayed = [await replayRecords(records()), await replayRecords(readJsonLines("lines", [lines]))];
  const timeline = right(await buildTimeline([{ name: "recording", records }]));
  return {
    bytes: bytes.toHex(),
    decoded: messageJson.encode(right(decodePeerMessage(bytes))),
    replayed: replayed.map(({ differences, summary }) => differences.length === 0 ? summary.steps : 0),
    line: lines.map((line) => JSON.parse(line).step?.message).find((recorded) => recorded !== undefined),
    story: linesOfSentences(explainStep(timeline, 1)),
  };
}

function right<A>(either: E.Either<unknown, A>): A {
  if (E.isRight(either)) return either.right;
  throw new Error(JSON.stringify(either.left));
}

if (import.meta.main) {
  const message = right(messageJson.decode(JSON.parse(Deno.args[0])));
  console.log(JSON.stringify(await outcomeOf(message)));
}
