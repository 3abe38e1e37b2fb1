import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, proposal } from "../../../core/entry.ts";
import { SimulatedClock } from "../../../effects/runtime/clock/simulated_clock.ts";
import { Proposals } from "../../../effects/runtime/node/clients/proposals.ts";
import { Waiter } from "../../../effects/runtime/node/clients/waiter.ts";
import { Events } from "../../../effects/runtime/node/events.ts";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
} from "../../../effects/runtime/node/leader/leader_requests.ts";
import { Lease } from "../../../effects/runtime/node/leader/lease.ts";
import { SeenRequests } from "../../../effects/runtime/node/leader/seen_requests.ts";
import type { NodeEvent, WhyRejected } from "../../../effects/runtime/node/raft_node.ts";
import { left } from "../../either.ts";
import { leader } from "../../testing/invariants/history.ts";

Deno.test("a lease counts from the beginning of the round, and is shorter than an election timeout", async () => {
  const clock = new SimulatedClock();
  const lease = new Lease(clock, 10, 100);
  assertEquals(lease.holds(3), false);
  await clock.advance(500);
  lease.renew(400, 3);
  assertEquals(lease.holds(3), true);
  assertEquals(lease.holds(4), false);
  await clock.advance(619);
  assertEquals(lease.holds(3), true); // 400 + 0.9 × 800 = 1,120
  await clock.advance(1);
  assertEquals(lease.holds(3), false);
});

Deno.test("after a transfer was begun, the lease of that term never holds again", () => {
  const clock = new SimulatedClock();
  const lease = new Lease(clock, 10, 100);
  lease.renew(0, 3);
  lease.giveUp(3);
  assertEquals(lease.holds(3), false);
  lease.renew(0, 3);
  assertEquals(lease.holds(3), false);
  lease.renew(0, 5);
  assertEquals(lease.holds(5), true);
});

Deno.test("a lease ends while the machine sleeps, although its clock stands still", async () => {
  const clock = new SimulatedClock();
  let sleptMs = 0;
  const asleep = { now: () => clock.now(), after: clock.after, soon: clock.soon, date: () => clock.now() + sleptMs };
  const lease = new Lease(asleep, 10, 100);
  lease.renew(lease.now(), 3);
  await clock.advance(100);
  assertEquals(lease.remaining(3), 620);
  const began = lease.now();
  sleptMs = 3_600_000;
  assertEquals([lease.holds(3), lease.remaining(3)], [false, 0]);
  lease.renew(began, 3); // a round that was answered before the machine slept
  assertEquals(lease.holds(3), false);
  lease.renew(lease.now(), 3);
  assertEquals(lease.holds(3), true);
});

Deno.test("a late answer of an earlier round does not shorten the lease", async () => {
  const clock = new SimulatedClock();
  const lease = new Lease(clock, 10, 100);
  await clock.advance(100);
  lease.renew(100, 1);
  lease.renew(50, 1);
  assertEquals(lease.remaining(1), 720);
});

Deno.test("a waiter is answered once", async () => {
  const waiter = new Waiter<number>(10, E.right);
  waiter.resolve(1);
  waiter.resolve(2);
  waiter.reject({ type: "Timeout" });
  assertEquals(await waiter.answered, E.right(1));
});

Deno.test("a waiter ends with its caller's signal, also if that was aborted before", async () => {
  const controller = new AbortController();
  const waiter = new Waiter<number>(10, E.right).abortWith({ signal: controller.signal }, () => ({ type: "Timeout" }));
  controller.abort();
  assertEquals(await waiter.answered, E.left({ type: "Timeout" }));
  const late = new Waiter<number>(10, E.right).abortWith({ signal: controller.signal }, () => ({ type: "Timeout" }));
  assertEquals([late.waits, await late.answered], [false, E.left({ type: "Timeout" })]);
});

Deno.test("a slow listener loses events in the middle, never the last one of a kind", async () => {
  const events = new Events();
  const listener = events.listen()[Symbol.asyncIterator]();
  events.emit({ type: "SnapshotRestored", index: 1 });
  for (let index = 1; index <= 1_000; index++) events.emit({ type: "Compacted", index });
  events.end();
  const seen: NodeEvent[] = [];
  for (let next = await listener.next(); !next.done; next = await listener.next()) seen.push(next.value);
  assertEquals(seen.length, 256);
  assertEquals(seen[0], { type: "SnapshotRestored", index: 1 });
  assertEquals(seen.at(-1), { type: "Compacted", index: 1_000 });
});

Deno.test("a listener that waits hears an event at once, and one that has left hears nothing", async () => {
  const events = new Events();
  const listener = events.listen()[Symbol.asyncIterator]();
  const next = listener.next();
  events.emit({ type: "Compacted", index: 7 });
  assertEquals(await next, { done: false, value: { type: "Compacted", index: 7 } });
  await listener.return?.();
  assertEquals((await listener.next()).done, true);
  events.end();
  assertEquals((await events.listen()[Symbol.asyncIterator]().next()).done, true);
});

Deno.test("a request is carried out once, whatever comes twice or late", () => {
  const seen = new SeenRequests();
  const id = { run: "r", counter: 1 };
  assertEquals([seen.isFirst(1, id), seen.isFirst(1, id), seen.isFirst(2, id)], [true, false, true]);
  assertEquals(seen.isFirst(1, { run: "s", counter: 1 }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 3 }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 2 }), true); // overtaken, but new
  for (let counter = 4; counter < 20_000; counter++) assertEquals(seen.isFirst(1, { run: "r", counter }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 5 }), false); // too old to know
});

Deno.test("proposals that arrive behind later ones of their node are left out", () => {
  const seen = new SeenRequests();
  const overtaken = (run: string, counter: number) => seen.isOvertaken(1, { run, counter });
  assertEquals([overtaken("r", 2), overtaken("r", 5), overtaken("r", 3), overtaken("s", 3)], [
    false,
    false,
    true,
    false,
  ]);
});

Deno.test("a proposal that a later one has overtaken is rejected, not proposed again behind it", async () => {
  let tickets = 0;
  const proposals = new Proposals<string>({
    engine: { node: leader(1), deliver: () => {}, step: () => {}, wake: () => {}, runNow: () => {}, stop: () => {} },
    clock: new SimulatedClock(),
    forward: () => Promise.resolve(O.none),
    ticket: () => ++tickets,
    stamp: (entries) => entries,
    rejected: (reason) => ({ type: "Rejected", reason, leader: O.none }),
    holdBack: () => false,
    gathering: { isComplete: () => true, lacks: () => false },
    mostWaiting: 10,
    mostBytes: 1_000,
    timeoutMs: 1_000,
  });
  const settled: string[] = [];
  for (const name of ["first", "second"]) {
    void proposals.propose(Uint8Array.of(1), {}, () => E.right(null)).then((answer) => {
      settled.push(`${name}: ${E.isLeft(answer) && answer.left.type}`);
    });
    proposals.flush();
  }
  proposals.appended({ type: "Appended", ticket: 2, first: 1, count: 1 });
  proposals.reject({ type: "Rejected", ticket: O.some(1), reason: "TransferInProgress" });
  for (let i = 0; i < 10; i++) await Promise.resolve();
  assertEquals(settled, ["first: Rejected"]);
});

Deno.test("requests and answers are read as they were written, and damaged ones refused", () => {
  const id = { run: "00ff", counter: 9 };
  const requests = [
    { type: "Propose", term: 3, proposals: [proposal(Uint8Array.of(1, 2)), proposal(new Uint8Array(0))] },
    { type: "Read" },
    { type: "Transfer", to: O.none },
    { type: "Transfer", to: O.some(2) },
    {
      type: "Members",
      changes: { add: new Map([[4, "d:4"]]), learners: new Map(), promote: [5], remove: [1, 2] },
    },
    { type: "Moved", id: 3, address: "c:4" },
  ] as const;
  for (const request of requests) {
    const bytes = encodeRequest(id, request);
    assertEquals(decodeRequest(bytes), E.right([id, request] as const));
    left(decodeRequest(bytes.subarray(0, -1)));
    left(decodeRequest(Uint8Array.of(...bytes, 0)));
  }
  const answers: E.Either<WhyRejected, EntryId>[] = [
    E.right({ index: 3, term: 2 }),
    E.left("NoLeader"),
    E.left("InvalidChange"),
  ];
  for (const answer of answers) {
    assertEquals(decodeResponse(encodeResponse(answer)), E.right(answer));
  }
  left(decodeResponse(Uint8Array.of(0, 99)));
});
