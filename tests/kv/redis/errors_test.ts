// Error replies, and whether they say that a request was executed.
import { assert, assertEquals, assertMatch } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { advertisedBy } from "../../../effects/kv/redis/context.ts";
import type { MemberStatus, ProposeError, WhyRejected } from "../../../effects/runtime/node/contract/raft_node.ts";
import { FakeNode, rejection } from "../fake_node.ts";
import { CLUE, TestClient } from "./test_client.ts";

const REASONS: readonly WhyRejected[] = [
  "NoLeader",
  "ForwardingDisabled",
  "NotAMember",
  "TransferInProgress",
  "UncommittedSizeExceeded",
  "ConfChangePending",
  "ConfChangeWhileJoint",
  "ConfChangeNotJoint",
  "SteppedDown",
  "AlreadyLeader",
  "AlreadyTransferring",
  "TransfereeIsLearner",
  "TransfereeUnknown",
  "TransferReplaced",
  "TransferTimedOut",
  "Overloaded",
  "TooManyKeys",
  "KeyReused",
  "TooLarge",
  "Aborted",
  "Replaced",
  "SessionExpired",
  "AlreadyAcknowledged",
  "InvalidChange",
  "InvalidRequest",
  "QueryFailed",
];

const REQUESTS = ["SET a 1", "SET a 1 NX", "INCR a", "DEL a", "CAS a 1 2", "GET a", "DBSIZE", "SCAN 0", "KEYS *"];
const CLUSTER = ["RAFT TRANSFER", "RAFT MEMBER REMOVE 3"];

Deno.test("the reason for a rejection is reported on one line", async () => {
  const redis = new TestClient();
  redis.node.failure = O.some({ ...rejection("InvalidRequest"), message: "Node 4 is\na member." });
  assertEquals(await redis.ask("RAFT MEMBER ADD 4 a:1"), `-REJECTED InvalidRequest Node 4 is a member.${CLUE}\r\n`);
});

Deno.test("a full disk without an explanation has a complete error", async () => {
  const redis = new TestClient();
  redis.node.failure = O.some(rejection("DiskFull"));
  assertEquals(await redis.ask("SET a 1"), `-DISKFULL not executed: a disk is nearly full.${CLUE}\r\n`);
});

Deno.test("a full disk has its own error code", async () => {
  const redis = new TestClient();
  redis.node.failure = O.some({ ...rejection("DiskFull"), message: "Node 2 has no room." });
  assertEquals(
    await redis.ask("SET a 1"),
    `-DISKFULL not executed: a disk is nearly full. Node 2 has no room.${CLUE}\r\n`,
  );
});

for (const reason of REASONS) {
  Deno.test(`a request rejected for ${reason} is reported as not executed`, async () => {
    const expected = reason === "Overloaded"
      ? `-OVERLOADED not executed: too many requests are pending${CLUE}\r\n`
      : reason === "TooLarge"
      ? `-REJECTED TooLarge not executed: a write must fit in one log entry (8 MiB by default); split it${CLUE}\r\n`
      : `-REJECTED ${reason}${CLUE}\r\n`;
    const redis = new TestClient();
    redis.node.failure = O.some(rejection(reason));
    for (const line of [...REQUESTS, ...CLUSTER]) assertEquals(await redis.ask(line), expected, line);
    redis.node.failure = O.some(rejection(reason, O.some({ id: 2, address: O.none }))); // a leader without an address
    assertEquals(await redis.ask("SET a 1"), expected);
  });
}

Deno.test("only a request that could not be forwarded names the leader", async () => {
  for (const reason of REASONS) {
    const redis = new TestClient();
    redis.node.failure = O.some(rejection(reason, O.some({ id: 2, address: O.some("10.0.0.2:7000") })));
    const reply = await redis.ask("INCR a");
    if (reason === "NoLeader" || reason === "ForwardingDisabled") assertEquals(reply, "-NOTLEADER 2 10.0.0.2:7000\r\n");
    else assert(!reply.includes("10.0.0.2"), reply);
  }
});

Deno.test("NOTLEADER prefers the leader's client address", async () => {
  const redis = new TestClient({ clientAddress: (id) => id === 2 ? O.some("10.0.0.2:6379") : O.none });
  redis.node.failure = O.some(rejection("ForwardingDisabled", O.some({ id: 2, address: O.some("10.0.0.2:7000") })));
  assertEquals(await redis.ask("INCR a"), "-NOTLEADER 2 10.0.0.2:6379\r\n");
  redis.node.failure = O.some(rejection("ForwardingDisabled", O.some({ id: 2, address: O.none })));
  assertEquals(await redis.ask("INCR a"), "-NOTLEADER 2 10.0.0.2:6379\r\n");
  redis.node.failure = O.some(rejection("ForwardingDisabled", O.some({ id: 3, address: O.some("10.0.0.3:7000") })));
  assertEquals(await redis.ask("INCR a"), "-NOTLEADER 3 10.0.0.3:7000\r\n");
});

const PERHAPS: readonly (readonly [failure: ProposeError, ofWrites: string, ofReads: string])[] = [
  [
    { type: "Unknown", message: "the node has\r\nstopped" },
    `-UNKNOWN perhaps executed: the node has  stopped${CLUE}\r\n`,
    `-UNKNOWN not answered: the node has  stopped${CLUE}\r\n`,
  ],
  [
    { type: "Timeout" },
    `-TIMEOUT perhaps executed, now or later: the deadline has passed${CLUE}\r\n`,
    `-TIMEOUT not answered: the deadline has passed${CLUE}\r\n`,
  ],
];

for (const [failure, ofWrites, ofReads] of PERHAPS) {
  Deno.test(`a write whose outcome is ${failure.type} was perhaps executed, a read was not answered`, async () => {
    const redis = new TestClient();
    redis.node.failure = O.some(failure);
    const reads = ["GET a", "MGET a", "DBSIZE", "SCAN 0", "KEYS *", "EXISTS a"];
    for (const line of ["SET a 1", "MSET a 1", "SETNX a 1", "APPEND a 1", "DECR a", ...CLUSTER]) {
      assertEquals(await redis.ask(line), ofWrites, line);
    }
    for (const line of reads) assertEquals(await redis.ask(line), ofReads, line);
  });
}

Deno.test("a timed-out write reports its log index", async () => {
  const redis = new TestClient();
  redis.node.failure = O.some({ type: "Timeout", index: 812 });
  assertMatch(await redis.ask("SET a 1"), /^-TIMEOUT .* \(node 1, index 812, 1970-01-01T00:00:00.000Z\)\r\n$/);
});

Deno.test("an invalid request is rejected without asking the node", async () => {
  const redis = new TestClient();
  redis.node.defect = () => {
    throw new Error("broken");
  };
  for (const line of ["SET a", "SET a 1 FOO", "INCRBY a x", "FOO", "CLIENT FOO", "RAFT MEMBER ADD x y"]) {
    assert((await redis.ask(line)).startsWith("-ERR "), line);
  }
  assertEquals(redis.node.operations, []);
});

Deno.test("client addresses come from the member list", () => {
  const node = new FakeNode();
  const member: MemberStatus = {
    id: 2,
    address: O.some("10.0.0.2:7000"),
    part: "voter",
    match: O.none,
    connected: true,
  };
  node.about = {
    members: [{ ...member, clients: { resp: "a.example:6379", http: "a.example:80" } }, { ...member, id: 3 }],
  };
  assertEquals([1, 2, 3].map(advertisedBy(node)), [O.none, O.some("a.example:6379"), O.none]);
});
