import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, proposal } from "../../../core/entry.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { PLAIN_MACHINE } from "../../../effects/machine/abilities.ts";
import { decodeRequest, encodeRequest } from "../../../effects/runtime/node/peers/peer_codec.ts";
import { decodeResponse, encodeResponse } from "../../../effects/runtime/node/peers/response_codec.ts";
import type { PeerRequest, PeerResult } from "../../../effects/runtime/node/peers/peer_requests.ts";
import type { AppendResult } from "../../../effects/runtime/node/state/engine.ts";
import { Events } from "../../../effects/runtime/node/state/events.ts";
import { SeenRequests } from "../../../effects/runtime/node/peers/peer_rpc.ts";
import type { NodeEvent, ProposalRejected, WhyRejected } from "../../../effects/runtime/node/contract/raft_node.ts";
import { Waiter } from "../../../effects/runtime/node/state/waiter.ts";
import { WriteQueue } from "../../../effects/runtime/node/requests/write_queue.ts";
import { Writes } from "../../../effects/runtime/node/requests/writes.ts";
import { left } from "../../support/either.ts";
import { leader } from "../../testing/invariants/history.ts";

Deno.test("a waiter settles only once", async () => {
  const waiter = new Waiter<number>(10, E.right);
  waiter.resolve(1);
  waiter.resolve(2);
  waiter.reject({ type: "Timeout" });
  assertEquals(await waiter.answered, E.right(1));
});

Deno.test("a waiter fails when its signal aborts or is already aborted", async () => {
  const controller = new AbortController();
  const waiter = new Waiter<number>(10, E.right).abortWith({ signal: controller.signal }, () => ({ type: "Timeout" }));
  controller.abort();
  assertEquals(await waiter.answered, E.left({ type: "Timeout" }));
  const late = new Waiter<number>(10, E.right).abortWith({ signal: controller.signal }, () => ({ type: "Timeout" }));
  assertEquals([late.waits, await late.answered], [false, E.left({ type: "Timeout" })]);
});

Deno.test("a slow listener loses older events, but never the latest of a type", async () => {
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

Deno.test("a waiting listener receives events until it returns", async () => {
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

Deno.test("duplicated and reordered peer requests are executed once", () => {
  const seen = new SeenRequests();
  const id = { run: "r", counter: 1 };
  assertEquals([seen.isFirst(1, id), seen.isFirst(1, id), seen.isFirst(2, id)], [true, false, true]);
  assertEquals(seen.isFirst(1, { run: "s", counter: 1 }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 3 }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 2 }), true); // overtaken, but new
  for (let counter = 4; counter < 20_000; counter++) assertEquals(seen.isFirst(1, { run: "r", counter }), true);
  assertEquals(seen.isFirst(1, { run: "r", counter: 5 }), false); // too old to know
});

Deno.test("duplicates are recognized across the whole window, and only for a peer's latest processes", () => {
  const seen = new SeenRequests();
  const areFirst = (...counters: number[]): boolean[] =>
    counters.map((counter) => seen.isFirst(1, { run: "r", counter }));
  assertEquals(areFirst(2, 4_097, 1, 2, 3, 3), [true, true, false, false, true, false]);
  assertEquals(areFirst(2 ** 50, 2 ** 50 - 4_095), [true, true]);
  for (let run = 0; run < 2_000; run++) seen.isFirst(2, { run: `${run}`, counter: 1 });
  assertEquals(areFirst(2 ** 50), [false]);
  assertEquals(["1984", "1983"].map((run) => seen.isFirst(2, { run, counter: 1 })), [false, true]);
});

Deno.test("a forwarded batch that arrives after a later one is dropped", () => {
  const seen = new SeenRequests();
  const overtaken = (run: string, counter: number) => seen.isOvertaken(1, { run, counter });
  assertEquals([overtaken("r", 2), overtaken("r", 5), overtaken("r", 3), overtaken("s", 3)], [
    false,
    false,
    true,
    false,
  ]);
});

Deno.test("a proposal that a later one has overtaken is rejected, not retried out of order", async () => {
  const reports: ((result: AppendResult) => void)[] = [];
  const rejected = (reason: WhyRejected): ProposalRejected => ({ type: "Rejected", reason, leader: O.none });
  // Only what a leader needs to submit its own clients' writes.
  const parts = {
    engine: {
      node: leader(1),
      wake: () => {},
      append: (_: unknown, report: typeof reports[0]) => reports.push(report),
    },
    clock: new SimulatedClock(),
    identity: { id: 1 },
    settings: { maxWaiting: 10, maxQueuedBytes: 1_000 },
    machine: {},
    abilities: { machine: PLAIN_MACHINE },
    requests: { rejected, timeoutMs: 1_000 },
    rpc: { run: "0123456789abcdef" },
    cluster: { mayPropose: true, local: { loggedVersion: 10 } },
    disk: { directory: { refusesBatch: () => false }, logFits: () => true },
    persistence: { busy: false },
    stamping: { knowsTime: true, stamp: (entries: unknown) => entries, rejected: () => {} },
  };
  const queue = new WriteQueue<Bytes, string>(parts as never);
  const writes = new Writes<Bytes, string>({ ...parts, queue } as never);
  const settled: string[] = [];
  for (const name of ["first", "second"]) {
    void queue.add(proposal(Uint8Array.of(1)), {}, () => E.right(null)).then((answer) => {
      settled.push(`${name}: ${E.isLeft(answer) && answer.left.type}`);
    });
    writes.flush();
  }
  reports[1](E.right({ index: 1, term: parts.engine.node.term }));
  reports[0](E.left("TransferInProgress"));
  for (let i = 0; i < 10; i++) await Promise.resolve();
  assertEquals(settled, ["first: Rejected"]);
});

Deno.test("peer requests and responses round-trip, and corrupt ones are rejected", () => {
  const id = { run: "00ff", counter: 9 };
  const requests = [
    { type: "Propose", term: 3, proposals: [proposal(Uint8Array.of(1, 2)), proposal(new Uint8Array(0))] },
    { type: "ReadPoint", witness: { id: 2, term: 7 } },
    { type: "AdvanceTime", time: 1_700_000_000_000 },
    { type: "SpeedTest", bytes: 5_000 },
    { type: "Question", question: Uint8Array.of(1, 2) },
    { type: "IgnoreLeader", term: 7 },
    { type: "Probe" },
    { type: "ResetTime" },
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
  const roundTrips = <T extends PeerRequest["type"]>(type: T, answer: PeerResult<T>) =>
    assertEquals(decodeResponse(type, encodeResponse(type, answer)), E.right(answer));
  const report = { promiseMs: 0.5, priority: 2, isEligible: false, stalled: "disk", applied: 9 } as const;
  roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report }));
  roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report: { ...report, waitsForRoom: true } }));
  const links = new Map([[2, { quickestMs: 1, medianMs: 2, backlogBytes: 3 }]]);
  roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report: { ...report, links, hasLeaderWork: true } }));
  const blocked = { ...report, links, hasLeaderWork: false, sinceBlockMs: 0 };
  roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report: blocked }));
  for (const earlier of [blocked, { ...report, links, hasLeaderWork: false }]) {
    roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report: { ...earlier, isApplying: true } }));
    const paused = { ...earlier, isApplying: true, isPaused: true } as const;
    roundTrips("Probe", E.right({ date: 3, durableIndex: 2, report: paused }));
  }
  roundTrips("SpeedTest", E.right(5_000));
  roundTrips("Question", E.right(Uint8Array.of(3, 4)));
  roundTrips("Date", E.right({ date: 3, durableIndex: 2 }));
  roundTrips("Propose", E.right({ index: 3, term: 2 }));
  roundTrips("ReadPoint", E.right({ index: 3, time: 1_700_000_000_000 }));
  roundTrips("Clients", E.right(null));
  roundTrips("ReadPoint", E.left("NoLeader"));
  roundTrips("Members", E.left("InvalidChange"));
  left(decodeResponse("ReadPoint", Uint8Array.of(0, 99)));
});
