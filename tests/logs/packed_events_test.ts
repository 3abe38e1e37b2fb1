/** Packing loses nothing of an event, and a large log keeps objects only for its entries. */
import { assertEquals, assertLess } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { entryAt } from "../../core/entry.ts";
import { type Message, proposal } from "../../core/mod.ts";
import { PackedNumbers } from "../../effects/base/collections/packed_numbers.ts";
import { ForeignReader } from "../../effects/logs/foreign/formats/foreign_reader.ts";
import type { Happened, LogEvent } from "../../effects/logs/events/log_event.ts";
import { MessageStore } from "../../effects/logs/events/message_store.ts";
import { EventPacker } from "../../effects/logs/events/packed_events.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { LeftOut, payloadHash } from "../../effects/wire/left_out.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { anyMessage } from "../wire/arbitraries.ts";
import { printRuns, randomConvention } from "./foreign/conventions/conventions.ts";
import { simulate } from "./foreign/conventions/homemade_raft.ts";
import { randomFrom } from "./foreign/conventions/runs.ts";
import { LARGE_FORMATS, largeLog } from "../checks/large_logs.ts";

function assertRoundTrip(events: readonly LogEvent[], store: MessageStore | null = null): void {
  const packer = new EventPacker(store);
  for (const event of events) packer.push(event);
  assertEquals([...packer.events].map(withoutUndefined), events.map(withoutUndefined));
}

function withoutUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutUndefined);
  if (!(value instanceof Object) || value.constructor !== Object) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutUndefined(field)]));
}

landingTest("events that differ in one field are unpacked as they were", () => {
  const header = { from: 1, to: 2, term: 3 };
  const append = (data: Uint8Array, index = 1): Message => {
    const entries = [entryAt(proposal(data), index, 3)];
    return { type: "Append", ...header, prev: { index: index - 1, term: 2 }, entries, commit: 0 };
  };
  const heartbeat = { type: "Heartbeat", ...header, commit: 4, read: O.none } as const;
  const messages: readonly Message[] = [
    ...[Uint8Array.of(0), new LeftOut(1, O.none), Uint8Array.of(1)].map((data) => append(data)),
    ...[0, 4_097, 2 ** 31 + 1].map((index) => append(Uint8Array.of(1), index)),
    ...[O.none, O.some({ index: 1, term: 2 }), O.some({ index: 2, term: 2 })]
      .map((hint): Message => ({ type: "AppendResponse", ...header, index: 5, hint })),
    ...[heartbeat, { ...heartbeat, waivesLease: true }, { ...heartbeat, read: O.some(1) }],
    ...[true, false].map((transfer): Message => ({
      type: "RequestVote",
      ...header,
      last: { index: 1, term: 2 },
      transfer,
    })),
    { type: "Campaign" },
  ];
  const reply = { term: 4, isPositive: true, match: 0, isOnSameLine: true };
  const replies = [reply, { ...reply, match: null }, { ...reply, isPositive: false }, {
    ...reply,
    isOnSameLine: false,
  }];
  const happenings: readonly Happened[] = [
    ...messages.map((message) => ({ kind: "message" as const, message })),
    ...replies.map((reply) => ({ kind: "message" as const, message: heartbeat, reply })),
    { kind: "sent", sent: heartbeat },
    { kind: "sent", sent: heartbeat, isDropped: true },
    { kind: "voters", voters: [1, 2] },
  ];
  const variants: readonly Partial<LogEvent>[] = [{}, { at: 0.5 }, { writer: 1 }, { causeLine: 7 }, { resembles: [] }];
  assertRoundTrip(
    variants.flatMap((fields) =>
      happenings.map((happened, i) => ({ node: 2, at: null, line: i + 1, happened, ...fields }))
    ),
  );
});

landingTest("any message is unpacked as it was, with and without a store", () => {
  const events = fc.sample(anyMessage, { seed: 1, numRuns: times(20_000, 1_000) })
    .map((message, i): LogEvent => ({
      node: 1 + i % 3,
      at: i % 5 === 0 ? null : i,
      line: i + 1,
      happened: { kind: "message", message },
    }));
  for (const store of [null, new MessageStore(Infinity)]) assertRoundTrip(events, store);
});

Deno.test("a store takes a message without fields, and leaves out one whose numbers it cannot write", () => {
  const entry = { ...entryAt(proposal(Uint8Array.of(1)), 1, 1), size: -1 };
  const recovered: Message = { type: "EntriesRecovered", previous: entry, entries: [entry], commit: 0 };
  for (const message of [{ type: "Campaign" } as const, recovered]) {
    assertRoundTrip([{ node: 1, at: null, line: 1, happened: { kind: "message", message } }], new MessageStore(0));
  }
});

Deno.test("beyond its budget, a store keeps the hash of a command, and a membership change whole", () => {
  const data = new Uint8Array(100).fill(7);
  const packer = new EventPacker(new MessageStore(150));
  for (const type of ["normal", "normal", "confChangeV2"] as const) {
    const message: Message = { type: "Propose", ticket: 1, entries: [proposal(data, type)] };
    packer.push({ node: 1, at: null, line: 1, happened: { kind: "message", message } });
  }
  const read = [...packer.events].flatMap(({ happened }) =>
    happened.kind === "message" && happened.message.type === "Propose" ? happened.message.entries : []
  );
  assertEquals(read.map(({ data }) => data instanceof LeftOut), [false, true, false]);
  for (const entry of read) assertEquals([entry.data.length, payloadHash(entry.data)], [100, payloadHash(data)]);
});

Deno.test("packed numbers are read as they were, whatever their distances", () => {
  const distances = [0, 1, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, 0.5, Infinity];
  const values = distances.flatMap((distance) =>
    Array.from({ length: 600 }, (_, i) => i % 3 === 0 ? distance - 9 : -9)
  );
  const packed = new PackedNumbers();
  for (const value of values) packed.push(value);
  assertEquals(values.map((_, i) => packed.get(i)), values);
});

releaseTest("the RPCs of any convention are unpacked as they were", () => {
  for (let seed = 0; seed < times(30, 6); seed++) {
    const [random, reader] = [randomFrom(seed), new ForeignReader()];
    const run = simulate("", seed, { sizes: [3, 5], preVote: "voter's term" });
    const lines = printRuns([run], { ...randomConvention(random), entryTypes: [0, 2] }, random).flat();
    assertRoundTrip(lines.flatMap((line) => reader.take(line)));
  }
});

/** Adds the objects that two readings of a value have in common. Only those can be stored. */
function addShared(a: unknown, b: unknown, shared: Set<unknown>): void {
  if (!(a instanceof Object && b instanceof Object)) return;
  if (a === b) shared.add(a);
  if (!(a instanceof Uint8Array)) {
    for (const [name, value] of Object.entries(a)) addShared(value, Reflect.get(b, name), shared);
  }
}

// The other formats keep an object for each line that is not a message between nodes.
const MESSAGE_FORMATS = LARGE_FORMATS.filter((format) => !/native|tinykv-trace|-log$/.test(format));

releaseTest("a checked log keeps a few objects for each entry, and none for each message", async () => {
  for (const format of MESSAGE_FORMATS) {
    const lines = [...largeLog(format, 5_000)];
    const [{ nodes, report, story }] = await replayLogs([{ name: format, open: () => [lines] }]);
    assertEquals([report.skippedLines, report.violations], [0, []], format);
    const [{ events }, shared] = [story.groups[0], new Set()];
    events.forEach((event, i) => addShared(event, events.get(i), shared));
    // An entry, its data and its list. etcd also logs the proposal, which takes five.
    const perEntry = /etcd-(?:text|json)/.test(format) ? 8 : 3;
    assertLess(shared.size, perEntry * [...nodes.values()][0].log.length + 50, format);
  }
});
