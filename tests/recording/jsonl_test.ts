import { assert, assertArrayIncludes, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import fc from "fast-check";
import { Log, type Message, type Node } from "../../core/mod.ts";
import { exportLines } from "../../effects/recording/export_jsonl.ts";
import { message as messageCodec, node as nodeCodec } from "../../effects/recording/json_dialect.ts";
import { anyNumber } from "../../effects/json/values.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import { RecordingError } from "../../effects/base/input/recording_error.ts";
import { readJsonLines } from "../../effects/recording/read_jsonl.ts";
import { canonical } from "../core/properties/canonical.ts";
import { nodesOfEachRole } from "../core/properties/pool.ts";
import { anyMessage } from "../wire/arbitraries.ts";
import { observable } from "../wire/round_trip.ts";
import * as samples from "../wire/samples.ts";
import { record, recordsOn, singleNodeRun } from "./node_runs.ts";
import { sealed } from "./sealed_lines.ts";
import { landingTest } from "../support/tiers.ts";

const NODE_RUN = singleNodeRun({ commands: 20, compactEvery: 10 });
const LINES = await linesOf(
  await recordsOn(await record([NODE_RUN], { hashEvery: 10, keyframeEvery: 40, msPerStep: 10 })),
);

Deno.test("every message round-trips through JSON", () => {
  const messages: readonly Message[] = Object.values(samples.MESSAGES);
  for (const message of messages) assertSame(messageCodec, message, canonical);
  fc.assert(fc.property(anyMessage, (message) => assertSame(messageCodec, message, canonical)), { seed: 1 });
});

Deno.test("a state of every role round-trips through JSON", () => {
  for (const node of [...Object.values(samples.NODES), ...nodesOfEachRole(10)]) {
    const bare: Node = { ...node, log: Log.after(node.log.snapshot) };
    assertSame(nodeCodec, bare, observable);
  }
});

Deno.test("NaN, the infinities and negative zero are written as strings", () => {
  const numbers = [0, -0, 0.1, 1e300, NaN, Infinity, -Infinity, 2 ** 53 - 1, 5e-324];
  assertEquals(numbers.map((n) => JSON.stringify(anyNumber.encode(n))), [
    ...["0", '"-0"', "0.1", "1e+300", '"NaN"', '"Infinity"', '"-Infinity"', "9007199254740991", "5e-324"],
  ]);
  for (const n of numbers) assertSame(anyNumber, n, canonical);
  for (const text of ["1", "", "infinity", "0x10"]) assert(E.isLeft(anyNumber.decode(text)), text);
});

Deno.test("lines match the documented format", () => {
  assertEquals(LINES[0], '{"recording":{"major":1,"minor":11}}');
  const kinds = LINES.map((line) => Object.keys(JSON.parse(line)).join());
  assertEquals(kinds.slice(0, 4), ["recording", "segment,text", "keyframe,text", "step"]);
  assertEquals(kinds.slice(-2), ["end,text", "complete,skippable,text"]);
  assertEquals(kinds.filter((kind) => kind === "step").length, NODE_RUN.steps.length);
  assertArrayIncludes(kinds, ["hashes,text", "entries,text"]);
  const tick = '{"step":{"number":1,"ms":0,"message":{"type":"Campaign"},"check":"';
  assertStringIncludes(LINES.join("\n"), `\n${tick}`);
});

Deno.test("lines may arrive in any batches, and a trailing blank line is ignored", async () => {
  const whole = await read(LINES);
  const portions = LINES.map((line) => [line]);
  assertEquals(canonical(await collect(readJsonLines("run.jsonl", [...portions, [""]]))), canonical(whole));
});

Deno.test("every record has its line number", async () => {
  for (const { record, place } of await read(LINES)) {
    assertEquals([place.file, place.unit], ["run.jsonl", "line"]);
    const kind = Object.keys(JSON.parse(LINES[place.at - 1]))[0];
    assertEquals(kind, record.type === "Steps" ? "hashes" : record.type.toLowerCase());
  }
});

Deno.test("errors name the file, line and field", async () => {
  const segment = JSON.parse(LINES[1]);
  const keyframe = JSON.parse(LINES[2]);
  const step = JSON.parse(LINES[3]);
  const text = "00000000";
  const cases: readonly [number, unknown, RegExp][] = [
    [
      1,
      { recording: { major: 2, minor: 0 } },
      /^run.jsonl:1: recording format 2\.0 is newer than 1\.x, which this version reads$/,
    ],
    [1, { recording: { major: 0, minor: 3 } }, /^run.jsonl:1: recording format 0\.3 is no longer supported$/],
    [
      1,
      { recording: { major: "1", minor: 0 } },
      /^run.jsonl:1: "recording\.major" is invalid: expected non-negative integer/,
    ],
    [1, step, /^run.jsonl:1: the recording header is missing$/],
    [2, { recording: { major: 1, minor: 0 } }, /^run.jsonl:2: another recording begins here/],
    [
      2,
      { segment: { ...segment.segment, version: { major: 9, minor: 0 } }, text },
      /^run.jsonl:2: segment format 9\.0 is newer than 1\.x, which this version reads$/,
    ],
    [
      2,
      { segment: { ...segment.segment, version: { major: 0, minor: 9 } }, text },
      /^run.jsonl:2: segment format 0\.9 is no longer supported$/,
    ],
    [
      2,
      { segment: { ...segment.segment, payloads: "some" }, text },
      /^run.jsonl:2: "segment\.payloads" is invalid/,
    ],
    [
      3,
      { keyframe: { ...keyframe.keyframe, node: { ...keyframe.keyframe.node, term: 0.5 } }, text },
      /^run.jsonl:3: "keyframe\.node.*term" is invalid: expected a non-negative integer, got 0\.5/,
    ],
    [
      3,
      { keyframe: { ...keyframe.keyframe, node: { ...keyframe.keyframe.node, role: "king" } }, text },
      /^run.jsonl:3: "/,
    ],
    [
      3,
      { keyframe: { ...keyframe.keyframe, before: 7 }, text },
      /^run.jsonl:3: step 1 was expected here, but found step 8$/,
    ],
    [
      4,
      { step: { ...step.step, message: { type: "Nonsense" } } },
      /^run.jsonl:4: "step\.message" is invalid: unknown message type$/,
    ],
    [4, { step: { ...step.step, message: { type: "Tick" } } }, /^run.jsonl:4: "step\.message\.random" is invalid/],
    [
      4,
      { step: { ...step.step, check: "xyz" } },
      /^run.jsonl:4: "step\.check" is invalid: expected 8 hexadecimal digits, got "xyz"$/,
    ],
    [4, { step: { ...step.step, number: 0 } }, /^run.jsonl:4: step numbers must start at 1$/],
    [5, { step: { ...step.step, number: 5 } }, /^run.jsonl:5: step 2 was expected here, but found step 5$/],
    [5, { end: { before: 1 }, text }, /^run.jsonl:5: the hashes of the preceding steps are missing$/],
    [
      4,
      { hashes: { outboxes: "0".repeat(16), states: "0".repeat(16), state: null }, text },
      /^run.jsonl:4: there are no steps before these hashes$/,
    ],
    [4, { strange: 1 }, /^run.jsonl:4: unknown kind of line$/],
    [4, { strange: 1, skippable: true }, /^run.jsonl:4: unknown kind of line$/],
    [4, 17, /^run.jsonl:4: unknown kind of line/],
  ];
  for (const [line, value, message] of cases) {
    await assertFails(sealed(LINES.with(line - 1, JSON.stringify(value))), message);
  }
  await assertFails(LINES.with(3, "{"), /^run.jsonl:4: invalid JSON/);
  const entries = JSON.parse(LINES.find((line) => line.startsWith('{"entries"')) ?? "");
  entries.entries.entries[0].data = "!";
  const at = LINES.findIndex((line) => line.startsWith('{"entries"'));
  await assertFails(
    sealed(LINES.with(at, JSON.stringify(entries))),
    new RegExp(`^run.jsonl:${at + 1}: "entries.entries.0.data" is invalid`),
  );
});

landingTest("missing, duplicated or truncated lines are errors", async () => {
  for (let at = 0; at < LINES.length; at++) {
    await assertFails(LINES.toSpliced(at, 1), /^run.jsonl:\d+: /);
    await assertFails(LINES.slice(0, at), /^run.jsonl:\d+: the (recording is truncated here|file is empty)/);
    await assertFails(LINES.toSpliced(at, 0, LINES[at]), /^run.jsonl:\d+: /);
  }
  await assertFails([], /^run.jsonl:1: the file is empty$/);
});

Deno.test("skippable lines and new fields of a newer minor version are ignored", async () => {
  for (const text of ["", ',"text":"00000000"']) {
    const lines = sealed([
      '{"recording":{"major":1,"minor":99},"new":1}',
      ...LINES.slice(1, 4).map((line) => line.replace("}", ',"new":{"a":[1]}}')),
      `{"weather":"fine","skippable":true${text}}`,
      ...LINES.slice(4),
    ]);
    assertEquals((await read(lines)).length, (await read(LINES)).length);
    await assertFails(lines.with(4, '{"weather":"bad"}'), /^run.jsonl:5: unknown kind of line/);
    await assertFails(lines.with(4, lines[4].replace("fine", "hail")), /^run.jsonl:\d+: .*"text" checksum differs$/);
  }
});

Deno.test("a checksum mismatch names the affected lines", async () => {
  const ms = LINES.with(3, LINES[3].replace('"ms":0', '"ms":1'));
  const hashes = LINES.findIndex((line) => line.startsWith('{"hashes"')) + 1;
  await assertFails(
    ms,
    new RegExp(`^run.jsonl:${hashes}: lines 4 to ${hashes} are corrupt, or a line is missing`),
  );
  await assertFails(
    LINES.with(2, LINES[2].replace('"applies":0', '"applies":1')),
    /^run.jsonl:3: this line is corrupt/,
  );
  const unsealed = LINES[2].replace(/,"text":.*/, "}");
  await assertFails(LINES.with(2, unsealed), /^run.jsonl:3: the line lacks its "text" checksum$/);
  await assertFails([...LINES, LINES[4]], /unexpected line after the end of the recording$/);
  await assertFails(LINES.slice(0, -1), /^run.jsonl:\d+: the recording is truncated here$/);
  await read([...LINES, ""]);
});

Deno.test("checksums are optional in format 1.0, but verified if present", async () => {
  const first = '{"recording":{"major":1,"minor":0}}';
  const old = LINES.slice(1, -1).map((line) => line.replace(/,"text":.*/, "}"));
  assertEquals(
    canonical((await read([first, ...old])).map(({ record }) => record)),
    canonical((await read(LINES)).map(({ record }) => record)),
  );
  await assertFails([first, ...LINES.slice(1)], /^run.jsonl:2: lines 1 to 2 are corrupt/);
  await assertFails([LINES[0], ...old], /^run.jsonl:2: the line lacks its "text" checksum/);
});

Deno.test("omitted payloads are exported as length and hash", async () => {
  for (
    const [payloads, expected] of [["hash", /"data":\{"length":20,"hash":"[0-9a-f]{16}"\}/], [
      "none",
      /"data":\{"length":20,"hash":null\}/,
    ]] as const
  ) {
    const lines = await linesOf(await recordsOn(await record([NODE_RUN], { payloads })));
    assert(lines.some((line) => expected.test(line)), payloads);
    await read(lines);
  }
});

function assertSame<A>(
  codec: { encode(value: A): unknown; decode(value: unknown): E.Either<unknown, A> },
  value: A,
  text: (value: unknown) => string,
): void {
  const decoded = codec.decode(JSON.parse(JSON.stringify(codec.encode(value))));
  assert(E.isRight(decoded), text(value));
  assertEquals(text(decoded.right), text(value));
}

async function linesOf(records: readonly PlacedRecord[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const some of exportLines([records])) lines.push(...some);
  return lines;
}

async function read(lines: readonly string[]): Promise<readonly PlacedRecord[]> {
  return await collect(readJsonLines("run.jsonl", [lines]));
}

async function collect(records: AsyncIterable<readonly PlacedRecord[]>): Promise<readonly PlacedRecord[]> {
  const all: PlacedRecord[] = [];
  for await (const some of records) all.push(...some);
  return all;
}

async function assertFails(lines: readonly string[], message: RegExp): Promise<void> {
  const error = await assertRejects(() => read(lines), RecordingError);
  assert(message.test(error.message), `${error.message} is not ${message}`);
}
