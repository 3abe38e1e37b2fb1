import { assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { ClientSession } from "../../../../effects/runtime/node/requests/client_session.ts";
import type {
  ProposalRejected,
  ProposeError,
  WhyRejected,
} from "../../../../effects/runtime/node/contract/raft_node.ts";
import { SESSION_LIMITS } from "../../../../effects/runtime/session/limits.ts";
import { left, right } from "../../../support/either.ts";
import { withCluster } from "../cluster.ts";
import { ledByNode1 } from "../faults.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

describe("at-most-once application", LANDING, () => {
  it("reopens an idle session that idempotency keys have evicted", () =>
    withCluster(1, { sessions: { entries: 1_000, sessions: 2 } }, async (cluster) => {
      const node = await cluster.leader();
      const session = right(await cluster.waitFor(node.openSession()));
      const { id } = session;
      for (const idempotencyKey of "abc") await cluster.waitFor(node.propose(1, { idempotencyKey }));
      await cluster.clock.advance(60_000);
      assertEquals(await cluster.waitFor(session.propose(1)), E.right(4));
      assertGreater(session.id, id);
    }));

  it("does not reopen a session after an attempt with an unknown outcome", async () => {
    const clock = new SimulatedClock();
    const rejected = (reason: WhyRejected): ProposalRejected => ({ type: "Rejected", reason, leader: O.none });
    const results: Either<ProposeError, number>[] = [E.left({ type: "Timeout" }), E.left(rejected("SessionExpired"))];
    const session = new ClientSession<Bytes, number>(1, {
      clock,
      stopping: new AbortController().signal,
      retryMs: 1,
      timeoutMs: 100,
      rejected,
      encode: E.right,
      open: () => Promise.resolve(E.right(2)),
      propose: () => Promise.resolve(results.shift() ?? E.right(0)),
    });
    assertEquals(await clock.waitFor(session.propose(NO_BYTES)), E.left({ type: "Timeout" }));
  });

  it("keeps keys for a client's retry window despite a short request timeout", () =>
    withCluster(1, { requestTimeoutMs: 100, sessions: { entries: 1, sessions: 0 } }, async (cluster) => {
      const node = await cluster.leader();
      await cluster.waitFor(node.propose(1, { idempotencyKey: "k" }));
      await cluster.clock.advance(45_000);
      assertEquals(await cluster.waitFor(node.propose(1, { idempotencyKey: "k" })), E.right(1));
    }));

  for (const [outageMs, isEvicting] of [[12_000, false], [12_000, true], [70_000, true]] as const) {
    it(
      `applies a new key after an outage of ${outageMs} ms${isEvicting ? " while old keys expire" : ""}`,
      LANDING,
      () =>
        withCluster(2, { sessions: { sessions: 2 } }, async (cluster) => {
          const node = await cluster.leader();
          const keys = isEvicting ? 30 : 5;
          for (let i = 0; i < keys; i++) {
            right(await cluster.waitFor(node.propose(1, { idempotencyKey: `${i}` })));
            await cluster.clock.advance(2_000);
          }
          await cluster.stop(3 - node.id);
          await cluster.clock.advance(3_000);
          const waiting = node.propose(1, { idempotencyKey: "new", timeoutMs: 100_000 });
          await cluster.clock.advance(outageMs);
          await cluster.start(3 - node.id);
          assertEquals(await cluster.waitFor(waiting), E.right(keys + 1));
        }),
    );
  }

  for (const isRetried of [false, true]) {
    it(
      `${isRetried ? "rejects" : "applies"} a command from a partitioned node if its key ${
        isRetried ? "may" : "cannot"
      } have been evicted`,
      LANDING,
      async () => {
        const cluster = await ledByNode1(() => ({ sessions: { sessions: 2 } }));
        const send = (idempotencyKey: string) => cluster.waitFor(cluster.node(1).propose(1, { idempotencyKey }));
        for (const key of "abc") right(await send(key));
        cluster.isolate(3);
        await cluster.clock.advance(3_000);
        const waiting = cluster.node(3).propose(1, { idempotencyKey: "delayed", timeoutMs: 100_000 });
        if (isRetried) right(await send("delayed"));
        for (let i = 0; i < (isRetried ? 30 : 10); i++) {
          await cluster.clock.advance(2_000);
          right(await send(`${i}`));
        }
        cluster.network.healAll();
        const result = await cluster.waitFor(waiting);
        assertEquals(
          E.isRight(result) ? result.right : result.left.type === "Rejected" && result.left.reason,
          isRetried ? "SessionExpired" : 14,
        );
        await cluster.close();
      },
    );
  }

  it("drops the oldest replies beyond the leader's byte limit on every replica, and still deduplicates", async () => {
    const cluster = await ledByNode1((id) => id === 1 ? { sessions: { ...SESSION_LIMITS, replyBytes: 2 } } : {});
    const add = async (id: number, idempotencyKey: string) => {
      await cluster.clock.advance(20);
      return await cluster.waitFor(cluster.node(id).propose(1, { idempotencyKey }));
    };
    for (const key of "ab") await add(3, key);
    await cluster.waitFor(cluster.node(3).compact());
    await cluster.stop(3);
    await cluster.start(3);
    await add(3, "c");
    for (const id of [1, 2, 3]) {
      assertEquals([left(await add(id, "a")).type, right(await add(id, "b"))], ["Unknown", 2]);
    }
    await cluster.counts(1, 3);
    await cluster.close();
  });

  for (const lost of ["Request", "Response"]) {
    it(`applies a forwarded write once if its ${lost} is lost on an open connection`, async () => {
      const cluster = await ledByNode1();
      cluster.network.setFilter((_from, _to, { type }) => type !== lost);
      const first = cluster.node(3).propose(1);
      await cluster.clock.advance(50);
      cluster.network.setFilter(() => true);
      const both = Promise.all([first, cluster.node(3).propose(10, { timeoutMs: 1_500 })]);
      assertEquals(await cluster.waitFor(both), [E.right(1), E.right(11)]);
      await cluster.close();
    });
  }

  it("does not retry a forwarded write whose entry is hidden by a snapshot", async () => {
    const cluster = await ledByNode1(() => ({ compaction: { entries: 8, keep: 1 }, requestTimeoutMs: 60_000 }));
    cluster.network.setFilter((_from, to) => to !== 3);
    const write = cluster.node(3).propose(100);
    await cluster.counts(2, 100);
    right(await cluster.waitFor(cluster.node(1).transferLeadership(2)));
    for (let i = 0; i < 30; i++) right(await cluster.waitFor(cluster.node(2).propose(0)));
    cluster.network.setFilter((from, to) => from !== 1 || to !== 3);
    await cluster.clock.advance(1_000);
    right(await cluster.waitFor(cluster.node(2).propose(0)));
    assertEquals(left(await cluster.waitFor(write)).type, "Unknown");
    assertEquals(await cluster.waitFor(cluster.node(3).read(null)), E.right(100));
    await cluster.close();
  });
});
