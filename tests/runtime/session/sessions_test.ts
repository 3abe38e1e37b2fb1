import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { decodeEnvelope, encodeEnvelope, type Envelope } from "../../../effects/runtime/session/envelope.ts";
import { LogTime } from "../../../effects/runtime/session/log_time.ts";
import { Arrivals } from "../../../effects/runtime/session/arrivals.ts";
import { Sessions, type Verdict } from "../../../effects/runtime/session/sessions.ts";
import { SESSION_LIMITS } from "../../../effects/runtime/session/limits.ts";
import { bytes } from "../../support/bytes.ts";

const inSession = (session: number, sequence: number, command: string, acknowledged = 0): Envelope => ({
  type: "InSession",
  session,
  sequence,
  acknowledged,
  command: bytes(command),
});
const keyed = (key: string, command: string): Envelope => ({ type: "Keyed", key, command: bytes(command) });
const open: Envelope = { type: "Open", nonce: bytes("nonce") };

function reply(verdict: Verdict, text: string): void {
  if (verdict.type === "Apply" && verdict.kept !== null) verdict.kept.reply = bytes(text);
}

function kept(verdict: Verdict): string {
  return verdict.type === "Repeat" ? new TextDecoder().decode(verdict.kept.reply) : verdict.type;
}

Deno.test("envelopes round-trip", () => {
  const envelopes: Envelope[] = [
    { type: "Plain", command: bytes("set") },
    { type: "Plain", command: bytes("") },
    open,
    inSession(7, 3, "set", 2),
    { type: "Close", session: 7 },
    { type: "Erase" },
    keyed("a key", "set"),
    { type: "Keyed", key: "a key", command: bytes("set"), arrival: { time: 1_800_000_000_000, index: 7 } },
  ];
  for (const envelope of envelopes) assertEquals(decodeEnvelope(encodeEnvelope(envelope)), E.right(envelope));
});

Deno.test("malformed envelopes are rejected", () => {
  for (const data of [[], [10], [2], [4, 200], [3, 0x80]]) {
    assertEquals(E.isLeft(decodeEnvelope(Uint8Array.from(data))), true, `${data}`);
  }
});

Deno.test("a repeated session command returns the cached reply", () => {
  const sessions = new Sessions();
  assertEquals(sessions.judge(open, 5), { type: "Opened", session: 5 });
  const first = sessions.judge(inSession(5, 1, "a"), 6);
  assertEquals(first.type, "Apply");
  reply(first, "one");
  assertEquals(kept(sessions.judge(inSession(5, 1, "a"), 7)), "one");
  assertEquals(sessions.judge(inSession(5, 2, "b"), 8).type, "Apply");
});

Deno.test("a command that is repeated within one batch has the reply of the first", () => {
  const sessions = new Sessions();
  sessions.judge(open, 1);
  const first = sessions.judge(inSession(1, 1, "a"), 2);
  const second = sessions.judge(inSession(1, 1, "a"), 3);
  reply(first, "later");
  assertEquals(kept(second), "later");
});

Deno.test("a key is bound to its first command, also after a restore", () => {
  const sessions = new Sessions();
  reply(sessions.judge(keyed("a", "set"), 1), "one");
  const restored = new Sessions();
  restored.restore(sessions.records());
  for (const one of [sessions, restored]) {
    assertEquals(one.judge(keyed("a", "other"), 2), { type: "KeyReused" });
    assertEquals(kept(one.judge(keyed("a", "set"), 3)), "one");
  }
});

Deno.test("a key stored without a digest matches any command", () => {
  const sessions = new Sessions();
  // used = 1, acknowledged = 0, and one reply with sequence 1 and length 3.
  sessions.restore([{ key: "session/ka", value: Uint8Array.of(1, 0, 1, 1, 3, ...bytes("one")) }]);
  assertEquals(kept(sessions.judge(keyed("a", "set"), 2)), "one");
  assertEquals(kept(sessions.judge(keyed("a", "other"), 3)), "one");
});

Deno.test("a reply is kept until it is acknowledged", () => {
  const sessions = new Sessions();
  sessions.judge(open, 1);
  reply(sessions.judge(inSession(1, 1, "a"), 2), "one");
  sessions.judge(inSession(1, 2, "b", 1), 3);
  assertEquals(sessions.judge(inSession(1, 1, "a"), 4).type, "AlreadyAcknowledged");
});

Deno.test("unknown and closed sessions are reported as expired", () => {
  const sessions = new Sessions();
  assertEquals(sessions.judge(inSession(3, 1, "a"), 4).type, "SessionExpired");
  sessions.judge(open, 5);
  assertEquals(sessions.judge({ type: "Close", session: 5 }, 6).type, "Closed");
  assertEquals(sessions.judge(inSession(5, 1, "a"), 7).type, "SessionExpired");
});

Deno.test("a session expires when unused for too many entries", () => {
  const sessions = new Sessions({ ...SESSION_LIMITS, entries: 10 });
  sessions.judge(open, 1);
  sessions.judge(inSession(1, 1, "a"), 9);
  assertEquals(sessions.judge(inSession(1, 2, "b"), 19).type, "Apply");
  assertEquals(sessions.judge(inSession(1, 3, "c"), 30).type, "SessionExpired");
});

Deno.test("a limit that is omitted or undefined has its default", () => {
  for (const limits of [{ max: 400_000 }, { entries: undefined, sessions: undefined }]) {
    const sessions = new Sessions(limits);
    sessions.judge(keyed("a", "set"), 1);
    assertEquals(sessions.judge(keyed("a", "set"), 2).type, "Repeat");
    assertEquals(sessions.judge(keyed("a", "set"), 3 + SESSION_LIMITS.entries).type, "Apply");
  }
});

Deno.test("the least recently used session is evicted first", () => {
  const sessions = new Sessions({ ...SESSION_LIMITS, sessions: 2 });
  sessions.judge(open, 1);
  sessions.judge(open, 2);
  sessions.judge(inSession(1, 1, "a"), 3);
  sessions.judge(open, 4);
  assertEquals(sessions.size, 2);
  assertEquals(sessions.judge(inSession(2, 1, "a"), 5).type, "SessionExpired");
  assertEquals(sessions.judge(inSession(1, 2, "b"), 6).type, "Apply");
});

Deno.test("an idempotency key deduplicates its command", () => {
  const sessions = new Sessions();
  reply(sessions.judge(keyed("k", "a"), 1), "done");
  assertEquals(kept(sessions.judge(keyed("k", "a"), 2)), "done");
  assertEquals(sessions.judge(keyed("other", "a"), 3).type, "Apply");
});

Deno.test("a reply that is acknowledged is not stored any more", () => {
  const sessions = new Sessions();
  sessions.judge(open, 1);
  for (const sequence of [1, 2]) {
    reply(sessions.judge(inSession(1, sequence, "set"), 1 + sequence), `reply ${sequence}`);
  }
  const stored = (): string =>
    sessions.records().map(({ value }) => new TextDecoder().decode(value ?? bytes(""))).join();
  assertEquals([stored().includes("reply 1"), stored().includes("reply 2")], [true, true]);
  sessions.judge(inSession(1, 3, "set", 1), 4);
  assertEquals([stored().includes("reply 1"), stored().includes("reply 2")], [false, true]);
});

Deno.test("a session caches at most 1,000 unacknowledged replies", () => {
  const sessions = new Sessions();
  sessions.judge(open, 1);
  for (let sequence = 1; sequence <= 1_001; sequence++) sessions.judge(inSession(1, sequence, "a"), sequence + 1);
  assertEquals(sessions.judge(inSession(1, 1, "a"), 2_000).type, "AlreadyAcknowledged");
  assertEquals(sessions.judge(inSession(1, 2, "a"), 2_001).type, "Repeat");
});

Deno.test("restoring the table preserves its LRU order", () => {
  const limits = { ...SESSION_LIMITS, sessions: 2 };
  const sessions = new Sessions(limits);
  sessions.judge(open, 1);
  sessions.judge(open, 2);
  reply(sessions.judge(inSession(1, 1, "a"), 3), "one");
  const copy = new Sessions(limits);
  copy.restore(sessions.records());
  assertEquals(kept(copy.judge(inSession(1, 1, "a"), 4)), "one");
  copy.judge(open, 5);
  assertEquals(copy.judge(inSession(2, 1, "a"), 6).type, "SessionExpired");
});

Deno.test("changes() returns only updated and deleted sessions", () => {
  const sessions = new Sessions();
  sessions.judge(open, 1);
  sessions.judge(open, 2);
  assertEquals(sessions.changes().map(({ key }) => key), ["session/s1", "session/s2"]);
  assertEquals(sessions.changes(), []);
  sessions.judge({ type: "Close", session: 1 }, 3);
  assertEquals(sessions.changes(), [{ key: "session/s1", value: null }]);
});

/** A table with log time and a retention period of one second. `pass` advances log time. */
function timed(limits: Partial<typeof SESSION_LIMITS> = {}) {
  const time = new LogTime();
  let now = 10_000;
  const pass = (ms: number): void => {
    for (const end = now + ms; now < end;) time.advance({ time: now = Math.min(end, now + 100), rememberMs: 1_000 });
  };
  time.advance({ time: now, rememberMs: 1_000 });
  return { sessions: new Sessions({ ...SESSION_LIMITS, ...limits }, time), time, pass };
}

Deno.test("a key is never evicted within the retention period", () => {
  const { sessions, pass } = timed({ entries: 10, sessions: 2 });
  reply(sessions.judge(keyed("k", "a"), 1), "done");
  for (let index = 2; index <= 100; index++) sessions.judge(keyed(`other ${index}`, "a"), index);
  pass(1_000);
  assertEquals(kept(sessions.judge(keyed("k", "a"), 101)), "done");
  pass(1);
  sessions.expire(102);
  assertEquals(sessions.size, 2); // the limit, including the key that was just reused
  pass(1_000);
  assertEquals(sessions.judge(keyed("k", "a"), 200).type, "Apply");
});

Deno.test("a clock jump expires no key", () => {
  const { sessions, time, pass } = timed({ sessions: 0 });
  reply(sessions.judge(keyed("k", "a"), 1), "done");
  time.advance({ time: 1_700_000_000_000, rememberMs: 1_000 });
  assertEquals(kept(sessions.judge(keyed("k", "a"), 2)), "done");
  pass(10_000); // these timestamps are behind log time
  assertEquals(kept(sessions.judge(keyed("k", "a"), 3)), "done");
});

Deno.test("a full table rejects new keys and still serves known ones", () => {
  const { sessions, pass } = timed({ sessions: 1, max: 3 });
  sessions.judge(open, 1);
  for (const key of ["a", "b"]) reply(sessions.judge(keyed(key, "set"), 2), key);
  assertEquals(sessions.judge(keyed("c", "set"), 3), { type: "TooManyKeys" });
  assertEquals(sessions.judge(open, 4), { type: "TooManyKeys" });
  assertEquals(kept(sessions.judge(keyed("a", "set"), 5)), "a");
  assertEquals(sessions.judge(inSession(1, 1, "set"), 6).type, "Apply");
  assertEquals(sessions.due(), 10_100);
  pass(1_000);
  assertEquals(sessions.due(), 11_001);
  pass(1);
  assertEquals(sessions.judge(keyed("c", "set"), 7).type, "Apply");
});

Deno.test("evictions after a burst are spread over several entries", () => {
  const { sessions, pass } = timed({ sessions: 10 });
  for (let index = 1; index <= 2_500; index++) sessions.judge(keyed(`${index}`, "a"), index);
  pass(2_000);
  const sizes = [1, 2, 3, 4].map(() => {
    sessions.expire(3_000);
    return sessions.size;
  });
  assertEquals(sizes, [1_500, 500, 10, 10]);
  assertEquals(sessions.due(), null);
});

Deno.test("a key used before the first timestamp ages from that timestamp", () => {
  const time = new LogTime();
  const sessions = new Sessions({ ...SESSION_LIMITS, sessions: 1 }, time);
  reply(sessions.judge(keyed("k", "a"), 1), "done");
  const before = sessions.records();
  time.advance({ time: 1_700_000_000_000, rememberMs: 1_000 });
  sessions.restore(before); // records without a time field
  sessions.judge(keyed("other", "a"), 2);
  assertEquals(kept(sessions.judge(keyed("k", "a"), 3)), "done");
});

Deno.test("the time at which a session was used is stored with it", () => {
  const { sessions, time, pass } = timed({ sessions: 1 });
  sessions.judge(keyed("old", "a"), 1);
  pass(500);
  sessions.judge(keyed("young", "a"), 2);
  const copy = new Sessions({ ...SESSION_LIMITS, sessions: 0 }, time);
  copy.restore(sessions.records());
  pass(501);
  copy.expire(3);
  assertEquals(copy.size, 1);
  pass(499);
  copy.expire(4);
  assertEquals([copy.size, copy.due()], [1, 11_501]);
  pass(1);
  copy.expire(5);
  assertEquals([copy.size, copy.due()], [0, null]);
});

Deno.test("a copy of the table is unaffected by later commands", () => {
  const { sessions, pass } = timed();
  sessions.judge(open, 1);
  for (const envelope of [keyed("k", "a"), inSession(1, 1, "a")]) reply(sessions.judge(envelope, 2), "done");
  const before = sessions.records();
  const copy = sessions.copy();
  pass(500);
  for (const envelope of [keyed("k", "a"), keyed("new", "a"), inSession(1, 2, "b", 1)]) sessions.judge(envelope, 3);
  assertEquals([...copy], before);
  assertEquals(sessions.records().length, 3);
});

Deno.test("using a session restarts its retention period", () => {
  const { sessions, pass } = timed({ sessions: 0 });
  sessions.judge(open, 1);
  for (const sequence of [1, 2, 3]) {
    pass(900);
    assertEquals(sessions.judge(inSession(1, sequence, "a"), 1 + sequence).type, "Apply");
  }
});

/** A table that has seen one key per second for 100 s, and its verdict on a command that arrived `delay` seconds ago. */
function afterDelay(key: string, delay: number, sessions: number): string {
  const time = new LogTime();
  const table = new Sessions({ sessions }, time);
  for (let second = 1; second <= 100; second++) {
    time.advance({ time: 1_000 * second, rememberMs: 50_000 });
    table.judge(keyed(`key ${second}`, "add"), second);
  }
  const arrival = { time: 1_000 * (100 - delay), index: 100 - delay };
  return table.judge({ type: "Keyed", key, command: bytes("add"), arrival }, 101).type;
}

Deno.test("a delayed command is rejected if its key may have been forgotten", () => {
  assertEquals(afterDelay("key 45", 56, 10), "SessionExpired");
  assertEquals(afterDelay("key 49", 11, 10), "SessionExpired"); // A retry after 40 s.
  assertEquals(afterDelay("key 60", 56, 10), "Repeat");
});

Deno.test("a delayed command is applied if its key cannot have been forgotten", () => {
  assertEquals(afterDelay("new", 10, 10), "Apply");
  assertEquals(afterDelay("new", 90, 1_000), "Apply");
  assertEquals(afterDelay("new", 20, 80), "Apply"); // Keys that are older than any first attempt remain.
});

Deno.test("requests that are read just after a pause count as having arrived before it", () => {
  let time = 1_000;
  const arrivals = new Arrivals(() => ({ time, index: time, age: time }), 100);
  const earliestAfter = (ticks: number): number => {
    for (let i = 0; i < ticks; i++) time += 100, arrivals.tick();
    return arrivals.earliest().time;
  };
  assertEquals(earliestAfter(5), 1_500);
  time += 60_000;
  assertEquals([earliestAfter(0), earliestAfter(10), earliestAfter(20)], [1_500, 1_500, 64_500]);
});

Deno.test("the replies of a session that is used before and after a timestamp count towards the budget", () => {
  const { sessions, time } = timed({});
  time.advance({ time: 10_001, rememberMs: 1_000, replyBytes: 6 });
  sessions.judge(open, 1);
  reply(sessions.judge(inSession(1, 1, "a"), 2), "four");
  sessions.expire(3);
  assertEquals(kept(sessions.judge(inSession(1, 1, "a"), 3)), "four");
  reply(sessions.judge(inSession(1, 2, "b"), 4), "more");
  sessions.expire(5);
  assertEquals(kept(sessions.judge(inSession(1, 2, "b"), 5)), "AlreadyAcknowledged");
});
