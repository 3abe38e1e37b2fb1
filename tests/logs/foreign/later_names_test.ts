// A field name that was added after 0.8.0 fills a gap, and never changes how a readable message is read.
import { assertEquals, assertGreater } from "@std/assert";
import { ForeignReader } from "../../../effects/logs/foreign/formats/foreign_reader.ts";
import { LATER_NAMES, NAMES } from "../../../effects/logs/foreign/formats/rpc_fields.ts";
import { releaseTest } from "../../support/tiers.ts";

type Struct = Readonly<Record<string, unknown>>;

const ROUTE = { from: 1, to: 2 };
const ENTRY = { term: 3, command: "milk" };
const PREV = { prevLogIndex: 4, prevLogTerm: 2, leaderCommit: 4 };

const VOTE = { term: 3, candidateId: 1, lastLogIndex: 4, lastLogTerm: 2 };
const APPEND = { term: 3, leaderId: 1, ...PREV, entries: [ENTRY] };
const SNAPSHOT = { term: 3, leaderId: 1, lastIncludedIndex: 4, lastIncludedTerm: 2 };
const GRANT = { term: 3, voteGranted: true };
const REFUSAL = { term: 3, success: false };

const MESSAGES: readonly (readonly [type: string, body: Struct])[] = [
  ["RequestVote", VOTE],
  ["RequestVote", { term: 3, candidateId: 1 }],
  ["AppendEntries", APPEND],
  ["Heartbeat", { term: 3, leaderId: 1 }],
  ["InstallSnapshot", SNAPSHOT],
  ["RequestVoteResponse", GRANT],
  ["AppendEntriesResponse", REFUSAL],
  ["AppendEntriesResponse", { term: 3, ok: true, matchIndex: 5 }],
  ["AppendEntriesResponse", { term: 3, reject: true }],
];

/** The ways in which a line can hold a message, and lines that hold none. */
const LINES: readonly Struct[] = [
  ...MESSAGES.flatMap(([type, { term, ...rest }]) => [
    { ...ROUTE, type, term, ...rest },
    { ...ROUTE, type, msg: { term, ...rest } },
    { ...ROUTE, type, term, args: rest },
    { level: "info", event: { ...ROUTE, body: { type, term, ...rest } } },
  ]),
  { ...ROUTE, request: VOTE, response: GRANT },
  { ...ROUTE, request: APPEND, response: REFUSAL },
  { ...ROUTE, request: SNAPSHOT, response: { term: 3, success: true } },
  { event: "tick", node: 1, term: 3 },
  { event: "state", node: 1, lastLogIndex: 4, lastLogTerm: 2, ok: true },
];

const VALUES: readonly unknown[] = [7, true, false, { index: 9, term: 7 }, [7]];

/** Copies of `struct` with `field` in it or in one struct within it, both before and after its content. */
function withFieldInside(struct: Struct, field: Struct): readonly Struct[] {
  const nested = Object.entries(struct).flatMap(([key, value]) => {
    if (typeof value !== "object") return [];
    const copies = withFieldInside(Array.isArray(value) ? value[0] : value, field);
    return copies.map((copy) => ({ ...struct, [key]: Array.isArray(value) ? [copy] : copy }));
  });
  return [{ ...struct, ...field }, { ..."from" in struct && ROUTE, ...field, ...struct }, ...nested];
}

/** The texts of `line` with `field` in each of its structs, in an envelope, in a further struct, and after it. */
function textsWith(line: Struct, field: Struct): readonly string[] {
  const structs = [...withFieldInside(line, field), { ...field, line }, { ...line, state: field }];
  const text = JSON.stringify(line);
  // Any struct after a snapshot is its response, so a term there is not unrelated.
  const followed = text.includes("InstallSnapshot") ? [] : [`${text} ${JSON.stringify(field)}`];
  return [...structs.map((struct) => JSON.stringify(struct)), ...followed];
}

const reader = new ForeignReader();
reader.take(JSON.stringify({ ...ROUTE, request: VOTE, response: GRANT }));

/** What a log of RPCs makes of `text`, or null if it counts as an unreadable message. */
function readingOf(text: string): unknown {
  const events = reader.take(text).map(({ happened }) => happened);
  return events.some((happened) => happened.kind === "marker") ? null : events;
}

async function laterNames(): Promise<ReadonlySet<string>> {
  const text = await Deno.readTextFile(new URL("log-fields-abd4f89d.txt", import.meta.url));
  const released = new Map(text.trim().split("\n").map((line) => line.split(" ")).map(([key, ...all]) => [key, all]));
  const later = Object.entries(NAMES).flatMap(([key, all]) => [...all].filter((n) => !released.get(key)?.includes(n)));
  return new Set([...later, ...Object.values(LATER_NAMES).flatMap((all) => [...all]), "raftfold"]);
}

releaseTest("a name that 0.8.0 did not know has no more effect on a readable line than any other", async () => {
  const names = await laterNames();
  const changed: string[] = [];
  let compared = 0;
  for (const line of LINES) {
    const original = JSON.stringify(readingOf(JSON.stringify(line)));
    for (const value of VALUES) {
      const expected = textsWith(line, { unrelated: value }).map((text) => JSON.stringify(readingOf(text)));
      const texts = textsWith(line, { NAME: value });
      for (const [i, template] of texts.entries()) {
        // Any unknown field hides a message that has no log position, so that line was never readable.
        if (expected[i] === "null" || (expected[i] === "[]" && original !== "[]")) continue;
        for (const name of names) {
          const text = template.replace("NAME", name);
          if (JSON.stringify(readingOf(text)) !== expected[i]) changed.push(text);
          compared++;
        }
      }
    }
  }
  assertGreater(compared, 10_000);
  assertEquals(
    changed.filter((_, i) => i % Math.ceil(changed.length / 20) === 0),
    [],
    `${changed.length} of ${compared} lines are read differently`,
  );
});

Deno.test("a further struct with a later name of the term is not taken for a heartbeat", () => {
  assertEquals(readingOf(JSON.stringify({ ...ROUTE, type: "Heartbeat", term: 3, state: { myTerm: 7 } })), []);
});

Deno.test("the later names are read where a message has no other", () => {
  const { term: _, ...append } = APPEND;
  const pairs: readonly (readonly [Struct, Struct])[] = [
    [{ ...append, myTerm: 3 }, APPEND],
    [{ ...APPEND, entries: [{ commandTerm: 3, command: "milk" }] }, APPEND],
    [{ replyTerm: 3, voteGranted: true }, GRANT],
    [{ term: 3, isOk: false }, REFUSAL],
    [{ respTerm: 3, isAccepted: false }, REFUSAL],
    [{ request: { ...append, myTerm: 3 }, response: REFUSAL }, { request: APPEND, response: REFUSAL }],
    [{ request: APPEND, response: { replyTerm: 3, isOk: false } }, { request: APPEND, response: REFUSAL }],
    [{ myTerm: 3, args: append }, APPEND],
    [{ type: "InstallSnapshot", term: 3, snapshot: { index: 4, term: 2 } }, SNAPSHOT],
    [{ type: "InstallSnapshot", myTerm: 3, snap: { metadata: { index: 4, term: 2 } } }, SNAPSHOT],
    [
      { type: "AppendResponse", replyTerm: 3, isOk: false, conflict: { term: 2 } },
      { type: "AppendResponse", ...REFUSAL },
    ],
    // An envelope may have a later name too.
    [
      { type: "AppendResponse", myTerm: 7, msg: { replyTerm: 3, isOk: false } },
      { type: "AppendResponse", ...REFUSAL },
    ],
    [{ ...VOTE, term: undefined, myTerm: 3, isVote: true }, VOTE],
  ];
  for (const [later, usual] of pairs) {
    const [actual, expected] = [later, usual].map((body) => readingOf(JSON.stringify({ ...ROUTE, ...body })));
    assertEquals(Object(expected).length, 1);
    assertEquals(actual, expected, JSON.stringify(later));
  }
});
