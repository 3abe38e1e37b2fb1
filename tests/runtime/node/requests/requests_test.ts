/** Invalid and unlucky requests get an answer and leave the node running. */
import { assert, assertEquals, assertLess, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { jsonCodec } from "../../../../effects/machine/json_codec.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import type { ProposeError } from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { Codec } from "../../../../effects/machine/state_machine.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { left, right } from "../../../support/either.ts";
import { Cluster, withCluster } from "../cluster.ts";
import { Counter } from "../counter.ts";
import { landingTest } from "../../../support/tiers.ts";

/** Passes any value as an `A`, as a JavaScript caller could. */
function untyped<A>(value: unknown): A {
  const passed: { readonly value: A } = JSON.parse("{}");
  return Object.assign(passed, { value }).value;
}

/** The reason and the message of a rejection. */
function rejection(answer: Either<ProposeError, unknown>): readonly (string | undefined)[] {
  assert(E.isLeft(answer) && answer.left.type === "Rejected", JSON.stringify(answer));
  return [answer.left.reason, answer.left.message];
}

async function expectSumEverywhere(cluster: Cluster, sum: number): Promise<void> {
  for (const node of cluster.nodes.values()) assertEquals(await cluster.waitFor(node.read(null)), E.right(sum));
}

Deno.test("every node rejects an undecodable command with the codec's message", async () => {
  await withCluster(3, {}, async (cluster) => {
    await cluster.leader();
    for (const node of cluster.nodes.values()) {
      const [reason, message = ""] = rejection(await cluster.waitFor(node.propose("three" as never)));
      assertEquals(reason, "InvalidRequest");
      assertStringIncludes(message, 'Invalid value "three" supplied to : number');
    }
    assertEquals(await cluster.waitFor(cluster.node(1).propose(3)), E.right(3));
    await expectSumEverywhere(cluster, 3);
  });
});

Deno.test("jsonCodec limits nesting to 500 levels and ignores brackets in strings", () => {
  const codec = jsonCodec(t.unknown);
  const nested = (depth: number): unknown => JSON.parse("[".repeat(depth) + "]".repeat(depth));
  const text = `${"[{".repeat(1_000)}"\\`;
  for (const value of [nested(500), [text, text], Array.from({ length: 2_000 }, () => ({}))]) {
    assertEquals(codec.decode(codec.encode(value)), E.right(value));
  }
  const alternating = JSON.parse(`${'[{"a":'.repeat(250)}[]${"}]".repeat(250)}`);
  for (const value of [nested(501), [text, nested(500)], alternating]) {
    assertThrows(() => codec.encode(value), RangeError, "at most 500 levels deep");
  }
});

Deno.test("propose() and read() reject invalid arguments without throwing", async () => {
  await withCluster(1, {}, async (cluster) => {
    const node = await cluster.leader();
    for (const command of [10n, undefined, null, "1", Symbol("1"), { toJSON: () => 10n }, () => 1]) {
      assertEquals(rejection(await node.propose(untyped(command)))[0], "InvalidRequest");
    }
    for (const options of [null, { signal: 1 }, { signal: null }]) {
      assertEquals(rejection(await node.propose(1, untyped(options)))[0], "InvalidRequest");
      assertEquals(rejection(await cluster.waitFor(node.backup(untyped(options))))[0], "InvalidRequest");
    }
    for (const idempotencyKey of [Symbol("key"), null, 17, "", "k".repeat(129), "\ud800"]) {
      const [reason, message = ""] = rejection(await node.propose(1, untyped({ idempotencyKey })));
      assertEquals(reason, "InvalidRequest");
      assertStringIncludes(message, "`idempotencyKey` must be a well-formed string of 1 to 128 characters");
    }
    for (const options of [null, { signal: 1 }]) {
      assertEquals(rejection(await cluster.waitFor(node.read(null, untyped(options))))[0], "InvalidRequest");
    }
    assertEquals(node.status().waiting, 0);
    assertEquals(await cluster.waitFor(node.propose(1)), E.right(1));
  });
});

Deno.test("a query that throws fails only its own read", async () => {
  await withCluster(1, {}, async (cluster) => {
    const node = await cluster.leader();
    const counter = cluster.counter(1);
    const query = counter.query.bind(counter);
    counter.query = () => {
      throw new Error("no such item");
    };
    for (const consistency of ["linearizable", "stale"] as const) {
      const answer = await cluster.waitFor(node.read(null, { consistency }));
      assertEquals(rejection(answer), ["QueryFailed", "no such item"]);
    }
    counter.query = query;
    assertEquals(await cluster.waitFor(node.read(null)), E.right(0));
  });
});

Deno.test("a malformed membership change is rejected", async () => {
  await withCluster(3, {}, async (cluster) => {
    await cluster.leader();
    const nowhere = [undefined, "", 4].map((address) => ({ add: new Map([[4, address]]) }));
    const nobody = [0, -1, 1.5, "4"].flatMap((id) => [{ learners: new Map([[id, "node-4"]]) }, { promote: [id] }]);
    const both = { add: new Map([[4, "node-4"]]), remove: [4] };
    for (const node of cluster.nodes.values()) {
      for (const changes of [null, { add: { 4: "node-4" } }, { remove: 3 }, ...nowhere, ...nobody, both]) {
        assertEquals(rejection(await cluster.waitFor(node.changeMembers(untyped(changes))))[0], "InvalidRequest");
      }
    }
    assertEquals((await cluster.leader()).status().configuration.voters, [1, 2, 3]);
  });
});

Deno.test("a new member cannot take a live member's address", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const { id } = await cluster.follower();
    await cluster.clock.advance(1_000);
    const learners = new Map([[4, `node-${id}`]]);
    assertEquals(rejection(await cluster.waitFor(leader.changeMembers({ learners }))), [
      "InvalidRequest",
      `Node 4 cannot be reached at node-${id}: node ${id} answers there.`,
    ]);
    const add = new Map([[id, `node-${id}`]]); // adding an existing member is idempotent
    assertEquals(right(await cluster.waitFor(leader.changeMembers({ add }))).voters, [1, 2, 3]);
    await cluster.stop(id);
    await cluster.clock.advance(100);
    assertEquals(right(await cluster.waitFor(leader.changeMembers({ learners }))).learners, [4]);
  });
});

Deno.test("a membership change of the wrong type is refused alike by the leader and a follower", async () => {
  await withCluster(3, {}, async (cluster) => {
    const mistakes: readonly (readonly [object, string])[] = [
      [{ remove: ["3"] }, 'A node id must be a positive integer, got "3".'],
      [{ remove: [NaN] }, "A node id must be a positive integer, got NaN."],
      [{ remove: [undefined] }, "A node id must be a positive integer, got undefined."],
      [{ remove: 3 }, "`remove` must be an array of node ids, got 3."],
      [{ add: { 4: "node-4" } }, "`add` must be a Map from node ids to addresses, got an object."],
      [{ learners: [[4, "node-4"]] }, "`learners` must be a Map from node ids to addresses, got [an array]."],
    ];
    for (const node of [await cluster.leader(), await cluster.follower()]) {
      for (const [changes, message] of mistakes) {
        assertEquals(rejection(await cluster.waitFor(node.changeMembers(changes))), ["InvalidRequest", message]);
      }
    }
  });
});

Deno.test("an invalid session command does not block the next", async () => {
  await withCluster(1, {}, async (cluster) => {
    const session = right(await cluster.waitFor((await cluster.leader()).openSession()));
    assertEquals(rejection(await cluster.waitFor(session.propose(NaN)))[0], "InvalidRequest");
    assertEquals(rejection(await cluster.waitFor(session.propose(1, untyped(null))))[0], "InvalidRequest");
    assertEquals(rejection(await cluster.waitFor(session.propose(1, untyped({ signal: 1 }))))[0], "InvalidRequest");
    assertEquals(await cluster.waitFor(session.propose(2)), E.right(2));
  });
});

Deno.test("a reply that cannot be cached is returned once, and a retry gets Unknown", async () => {
  const { encode } = jsonCodec(t.number);
  const faults: readonly Codec<number>["encode"][] = [(reply) => encode(reply / 0), () => {
    throw new Error("no bytes");
  }, () => untyped("no bytes")];
  for (const wrong of faults) {
    await withCluster(1, {}, async (cluster) => {
      const node = await cluster.leader();
      Object.assign(cluster.counter(1).codec.reply, { encode: wrong });
      const options = { idempotencyKey: "one" };
      assertEquals(await cluster.waitFor(node.propose(1, options)), E.right(1));
      const again = left(await cluster.waitFor(node.propose(1, options)));
      assert(again.type === "Unknown", again.type);
      assertStringIncludes(again.message, "The command was applied");
      assertEquals(await cluster.waitFor(node.read(null)), E.right(1));
    });
  }
});

Deno.test("a leader replaces an undecodable forwarded command with an empty entry", async () => {
  // Simulates a newer application version on node 1, which accepts larger numbers.
  await withCluster(3, {}, async (cluster) => {
    await cluster.waitFor(cluster.node(2).transferLeadership(2));
    for (const id of [2, 3]) {
      const { command } = cluster.counter(id).codec;
      const { decode } = command;
      Object.assign(command, {
        decode: (bytes: Uint8Array) => E.filterOrElse((by: number) => by < 100, () => "too large")(decode(bytes)),
      });
    }
    const node = cluster.node(1);
    const answers = await cluster.waitFor(Promise.all([node.propose(1), node.propose(100), node.propose(2)]));
    assertEquals([answers[0], answers[2]], [E.right(1), E.right(3)]);
    assertEquals(rejection(answers[1]), ["InvalidRequest", "The leader cannot read the command."]);
    await expectSumEverywhere(cluster, 3);
  });
});

Deno.test("skipEntries skips an entry that stops every node, and keeps the others", async () => {
  await withCluster(3, {}, async (cluster) => {
    const fail = (id: number): void => {
      const counter = cluster.counter(id);
      const { apply } = Counter.prototype;
      counter.apply = (batch) => {
        if (batch.commands.includes(13)) throw new Error("13 brings bad luck");
        return apply.call(counter, batch);
      };
    };
    for (const id of cluster.nodes.keys()) fail(id);
    const node = await cluster.leader();
    const answers = await cluster.waitFor(Promise.all([1, 13, 2].map((by) => node.propose(by))));
    assertEquals(answers.filter(E.isRight), []);
    const restart = async (skipEntries?: readonly number[]): Promise<void> => {
      for (const id of [1, 2, 3]) {
        await cluster.stop(id);
        const starting = cluster.start(id, { skipEntries });
        fail(id);
        await starting;
      }
    };
    await restart([]);
    const reason = await cluster.waitFor(cluster.node(node.id).stopped);
    const index = Number(reason.type === "StateMachineFailed" && /entry (\d+) .*luck/.exec(reason.message)?.[1]);
    assert(index > 0, JSON.stringify(reason));
    await restart([index]);
    await cluster.leader();
    await expectSumEverywhere(cluster, 3);
    assertEquals(await cluster.waitFor(cluster.node(1).propose(4)), E.right(7));
  });
});

Deno.test("writes wait for the next leader while the old one is unreachable", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    await cluster.stop(leader.id);
    await cluster.clock.advance(50); // the followers are disconnected but have not timed out
    const answers = [...cluster.nodes.values()].flatMap((node) => [node.propose(1), node.propose(1)]);
    const replies = await cluster.waitFor(Promise.all(answers));
    assertEquals(replies.every(E.isRight), true, JSON.stringify(replies));
    await expectSumEverywhere(cluster, 4);
  });
});

Deno.test("a write that reaches no leader by its deadline is rejected", async () => {
  await withCluster(3, {}, async (cluster) => {
    const { id } = await cluster.leader();
    await cluster.stop(id);
    await cluster.clock.advance(50);
    const [node] = cluster.nodes.values();
    assertEquals(rejection(await cluster.waitFor(node.propose(1, { timeoutMs: 300 })))[0], "NoLeader");
    assertEquals(
      rejection(await cluster.waitFor(node.changeMembers({ remove: [id] }, { timeoutMs: 300 })))[0],
      "NoLeader",
    );
  });
});

landingTest("forwarded batches stay within the message size limit", async () => {
  const sizes: number[] = [];
  const cluster = new Cluster(3);
  const watched = (id: number): Transport => ({
    async open(local, handler) {
      const opened = await cluster.network.transport(`node-${id}`).open(local, handler);
      if (E.isRight(opened)) {
        const request = opened.right.request.bind(opened.right);
        opened.right.request = (to, payload, ...rest) => {
          sizes.push(payload.length);
          return request(to, payload, ...rest);
        };
      }
      return opened;
    },
  });
  for (const id of cluster.members.keys()) await cluster.start(id, { transport: watched(id) });
  const large = (by: number): Uint8Array => new Uint8Array(1024 * 1024).fill(by);
  const codec = { encode: large, decode: ([by]: Uint8Array) => E.right(by) };
  for (const id of cluster.members.keys()) Object.assign(cluster.counter(id).codec, { command: codec });
  const node = await cluster.follower();
  const replies = await cluster.waitFor(Promise.all(Array.from({ length: 10 }, () => node.propose(1))));
  assertEquals(replies.map(E.toUnion), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  assertLess(Math.max(...sizes), 5 * 1024 * 1024);
  await cluster.close();
});

Deno.test("a cluster with host:port addresses validates a new member's address", async () => {
  const cluster = new Cluster(1);
  const at = "node-1:7001"; // only a name on the in-memory network
  const node = await cluster.start(1, { cluster: { 1: at }, transport: cluster.network.transport(at) });
  const wrong = {
    "node-2": '"node-2" is not host:port',
    "node-2:0": '"node-2:0" must have a port other than 0',
    "0.0.0.0:7001": '"0.0.0.0:7001" is a wildcard address, which cannot be dialed',
    "[::]:7001": '"[::]:7001" is a wildcard address, which cannot be dialed',
  };
  for (const [address, why] of Object.entries(wrong)) {
    const change = node.changeMembers({ learners: new Map([[2, address]]) });
    const message = `Node 2 cannot be reached: ${why}.`;
    assertEquals(rejection(await cluster.waitFor(change)), ["InvalidRequest", message]);
  }
  await cluster.close();
});

Deno.test("a failing node logs the cause to stderr, unless given silentLogger", async () => {
  const logged: unknown[] = [];
  const { error } = console;
  console.error = (line) => void logged.push(line);
  try {
    for (const logger of [undefined, silentLogger]) {
      await withCluster(1, { logger }, async (cluster) => {
        cluster.counter(1).apply = () => {
          throw new Error("broken");
        };
        await cluster.leader();
        await cluster.waitFor(cluster.node(1).propose(1));
        await cluster.waitFor(cluster.node(1).stopped);
      });
    }
  } finally {
    console.error = error;
  }
  assertEquals(logged.length, 1);
  assertStringIncludes(String(logged[0]), "The node stopped reason=StateMachineFailed");
  assertStringIncludes(String(logged[0]), "broken");
});

Deno.test("an apply that returns no replies fails with an explanation", async () => {
  await withCluster(1, {}, async (cluster) => {
    const node = await cluster.leader();
    cluster.counter(1).apply = () => untyped(undefined);
    const outcome = left(await cluster.waitFor(node.propose(1)));
    assert(outcome.type === "Unknown", outcome.type);
    assertStringIncludes(outcome.message, "gave 0 replies to 1 commands: `apply` returns one for each. If that");
    assertStringIncludes(outcome.message, "Cannot apply the committed entry");
  });
});

Deno.test("the default timeout shrinks after a long time without a leader", () =>
  withCluster(3, {}, async (cluster) => {
    const { id } = await cluster.leader();
    const node = cluster.node(id);
    for (const other of [1, 2, 3]) if (other !== id) await cluster.stop(other);
    await cluster.clock.runUntil(() => O.isNone(node.status().lead), 5_000);
    const waited = async (ask: () => Promise<unknown>): Promise<number> => {
      const began = cluster.clock.now();
      await cluster.waitFor(ask());
      return Math.round((cluster.clock.now() - began) / 1_000);
    };
    assertEquals(await waited(() => node.propose(1)), 5);
    await cluster.clock.advance(1_000);
    assertEquals([await waited(() => node.propose(1)), await waited(() => node.read(null))], [2, 2]);
    assertEquals(await waited(() => node.propose(1, { timeoutMs: 7_000 })), 7);
  }));

Deno.test("a removed node has no leader and rejects writes", () =>
  withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const removed = await cluster.follower();
    const counter = cluster.counter(leader.id);
    const apply = counter.apply.bind(counter);
    counter.apply = async (batch) => { // gives the follower time to learn that its removal committed
      await wait(300, cluster.clock);
      return apply(batch);
    };
    const removing = leader.changeMembers({ remove: [removed.id] });
    right(await cluster.waitFor(leader.propose(1)));
    right(await cluster.waitFor(removing));
    await cluster.clock.advance(1_000);
    assertEquals(removed.status().configuration.voters.includes(removed.id), false);
    assertEquals(removed.status().lead, O.none);
    assertEquals(rejection(await cluster.waitFor(removed.propose(1, { timeoutMs: 500 })))[0], "NoLeader");
    assertEquals(await cluster.waitFor(leader.read(null)), E.right(1));
  }));
