// Handshakes, refusals and connection limits.
import {
  assert,
  assertEquals,
  assertExists,
  assertGreater,
  assertGreaterOrEqual,
  assertStringIncludes,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { parseAddress } from "../../../effects/runtime/transport/address.ts";
import {
  match,
  noteDialer,
  readIntroduction,
  UNASSIGNED_ID,
  writeIntroduction,
} from "../../../effects/runtime/transport/tcp/handshake.ts";
import type { Socket } from "../../../effects/runtime/transport/tcp/socket.ts";
import type { Packet } from "../../../effects/runtime/transport/tcp/packet.ts";
import { decode, encode, FORMATS } from "../../../effects/wire/mod.ts";
import { left, some } from "../../support/either.ts";
import { type Pipe, type PipeWorld, pipeWorld } from "./pipes.ts";
import { foreignHello, frame, frameOf, hello, introduction, Stranger } from "./stranger.ts";
import {
  CLUSTER,
  connected,
  heartbeat,
  introduce,
  isConnected,
  type Member,
  send,
  start,
  startCluster,
  stop,
} from "./world.ts";

async function call(world: PipeWorld, { address }: Member): Promise<{ stranger: Stranger; pipe: Pipe }> {
  const socket = await world.network.dial(address, 0, new AbortController().signal);
  return { stranger: new Stranger(socket), pipe: world.network.pipes[world.network.pipes.length - 1] };
}

async function refusal(world: PipeWorld, member: Member, greeting: Packet): Promise<string> {
  const { stranger } = await call(world, member);
  await stranger.say(greeting);
  const answer = some(await world.wait(stranger.hear()));
  assertEquals(await world.wait(stranger.rest()), []);
  assert(answer.type === "Refusal", answer.type);
  return answer.reason;
}

Deno.test("a handshake", async (t) => {
  await t.step("gives each end the other's identity and address", async () => {
    const world = pipeWorld();
    const [a, b] = await startCluster(world, 2);
    const [{ session: first, ...one }, { session: second, ...two }] = [b.asked[0], a.asked[0]];
    assertEquals(one, { id: 1, incarnation: "0000000000000001", address: O.some("node-1:1"), last: 0, minor: 3 });
    assertEquals(two, { id: 2, incarnation: "0000000000000002", address: O.some("node-2:1"), last: 0, minor: 3 });
    assert(first !== second, `both say that they are the start ${first}`);
    await stop(world, a, b);
  });

  await t.step("is refused with a reason that names what differs, and is counted", async () => {
    const world = pipeWorld();
    const node = await start(world, 1, { admit: () => E.left("Node 2 lost its data: remove it and add it again.") });
    const reasons = [
      await refusal(world, node, hello(2, 1, { cluster: "ffffffffffffffff" })),
      await refusal(world, node, hello(2, 3)),
      await refusal(world, node, hello(1, 1)),
      await refusal(world, node, hello(2, 1)),
    ];
    assertStringIncludes(reasons[0], "Node 2 belongs to cluster ffffffffffffffff, node 1 to 0123456789abcdef");
    assertStringIncludes(reasons[0], "restored or recovered");
    assertStringIncludes(reasons[1], "Dialed node 3 but reached node 1");
    assertStringIncludes(reasons[2], "Two nodes use the id 1");
    assertEquals(reasons[3], "Node 2 lost its data: remove it and add it again.");
    assertEquals(node.transport.violations(), 4);
    assertEquals(node.logged.map(({ fields }) => fields["reason"]), reasons);
    await stop(world, node);
  });

  await t.step("rejects a newer major version and accepts a newer minor one", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const newer = { ...FORMATS.handshake, newest: { major: 2, minor: 3 }, oldest: { major: 2, minor: 0 } };
    const { stranger } = await call(world, node);
    await stranger.sayBytes(foreignHello(2, 1, newer));
    const answer = some(await world.wait(stranger.hear()));
    assert(answer.type === "Refusal", answer.type);
    assertStringIncludes(answer.reason, "handshake 2.0 to 2.3");
    assertEquals(node.transport.violations(), 1);

    const both = { ...newer, oldest: { major: 1, minor: 0 } };
    const { stranger: friend } = await call(world, node);
    await friend.sayBytes(foreignHello(2, 1, both));
    const welcome = some(await world.wait(friend.hear()));
    assert(welcome.type === "Welcome", welcome.type);
    await stop(world, node);
  });

  await t.step("reads an introduction with fields that a later minor version has added", () => {
    const mine = introduction(1, 2);
    const later = encode(mine, (writer, mine) => {
      writeIntroduction(writer, mine);
      writer.string("something new");
    });
    assertEquals(decode(later, readIntroduction), E.right(mine));
  });

  await t.step("negotiates the minor version", () => {
    for (const minor of [0, 1, 2]) {
      const mine = introduction(1, 2, { minor });
      assertEquals(
        decode(encode(mine, (writer, mine) => writeIntroduction(writer, mine)), readIntroduction),
        E.right(mine),
      );
    }
  });

  await t.step("reports the address of a peer that dialed the wrong node", () => {
    const told: unknown[] = [];
    const local = {
      id: 1,
      cluster: CLUSTER,
      called: (name: string) => told.push(name),
      met: (id: number, at: string) => told.push([id, at]),
    };
    const address = O.some("b:1");
    for (
      const caller of [
        introduction(2, 3, { address }),
        introduction(2, 1, { address }),
        introduction(1, 3, { address }),
      ]
    ) {
      noteDialer(local, caller);
    }
    noteDialer(local, introduction(2, 3, { address, cluster: "ffffffffffffffff" }));
    assertEquals(told, [[2, "b:1"], CLUSTER]);
  });

  await t.step("succeeds only with the node that was dialed", () => {
    const mine = introduction(1, 2);
    assertEquals(match(mine, introduction(2, 1)), E.right(undefined));
    for (const theirs of [introduction(3, 1), introduction(2, 1, { kind: "snapshot" }), introduction(2, 4)]) {
      left(match(mine, theirs));
    }
  });

  await t.step("is retried with backoff after a refusal, and logged once on each side", async () => {
    const world = pipeWorld();
    const a = await start(world, 1);
    const reason = "Node 1 has lost its data. [LostData 1]";
    const b = await start(world, 2, { admit: () => E.left(reason) });
    a.transport.setPeers(new Map([[2, b.address]]));
    await world.clock.advance(300_000);
    const { calls } = world.network;
    const pauses = calls.slice(1).map(({ at }, i) => at - calls[i].at);
    assertGreater(pauses.length, 10);
    assert(pauses[0] >= 25 && pauses[0] <= 50, `pauses[0]: ${pauses[0]}`);
    for (const pause of pauses.slice(10)) assert(pause >= 15_000 && pause <= 30_000, `pause: ${pause}`);
    assertEquals(new Set(pauses).size, pauses.length); // jitter keeps nodes from retrying in lockstep
    const fields = { peer: 2, address: "node-2:1", reason };
    assertEquals(a.logged, [{ message: "The handshake with a peer was refused.", fields }]);
    assertEquals(b.logged.map(({ message }) => message), ["A connection was refused."]);
    assertEquals(b.transport.violations(), calls.length);
    await stop(world, a, b);
  });

  await t.step("is retried soon if the peer is slow to learn its id", async () => {
    const world = pipeWorld();
    const a = await start(world, 1);
    const b = await start(world, UNASSIGNED_ID);
    a.transport.setPeers(new Map([[2, b.address]]));
    await world.clock.advance(30_000);
    const { calls } = world.network;
    assertGreater(calls.length, 15);
    assertGreaterOrEqual(2_000, Math.max(...calls.slice(1).map(({ at }, i) => at - calls[i].at)));
    await stop(world, a, b);
  });

  await t.step("reports the dialer's refusal to the accepting node", async () => {
    const world = pipeWorld();
    const a = await start(world, 1, { admit: () => E.left("node 2 lost its data") });
    const b = await start(world, 2);
    a.transport.setPeers(new Map([[2, b.address]]));
    await world.until(() => b.logged.length > 0 && a.logged.length > 0);
    const { message, fields } = b.logged[0];
    assertEquals([message, fields["reason"]], ["A peer refused this node.", "node 2 lost its data"]);
    await stop(world, a, b);
  });

  await t.step("can arrive in the same read as later packets", async () => {
    const world = pipeWorld();
    const a = await start(world, 1);
    const sockets: Socket[] = [];
    world.network.listenAt("node-9:1", (socket) => void sockets.push(socket));
    a.transport.setPeers(new Map([[9, "node-9:1"]]));
    await world.until(() => sockets.length === 1);
    const peer = new Stranger(sockets[0]);
    await peer.say({ type: "Welcome", introduction: introduction(9, 1) }, { type: "Alive" });
    await world.until(() => isConnected(a, 9));
    await world.clock.advance(1_000);
    assertEquals([isConnected(a, 9), a.transport.violations()], [true, 0]);
    await stop(world, a);
  });

  await t.step("times out on both ends", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const { stranger } = await call(world, node);
    world.network.silent.add("node-9:1");
    node.transport.setPeers(new Map([[9, "node-9:1"]]));
    assertEquals(await world.wait(stranger.rest()), []);
    assertGreaterOrEqual(world.clock.now(), 5_000);
    await world.until(() => node.logged.length > 0);
    assertEquals(node.logged[0].fields["reason"], "the handshake timed out");
    assertEquals(node.transport.violations(), 0);
    await stop(world, node);
  });

  await t.step("times out on an open but silent socket", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const sockets: unknown[] = [];
    world.network.listenAt("node-9:1", (socket) => void sockets.push(socket));
    node.transport.setPeers(new Map([[9, "node-9:1"]]));
    await world.until(() => sockets.length === 2);
    assert(world.network.pipes[0].closed, "the first connection is still open");
    assertEquals(node.logged[0].fields["reason"], "the handshake timed out");
    await stop(world, node);
  });

  await t.step("must be the first packet", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const early: readonly (readonly Packet[])[] = [
      [{ type: "Messages", messages: [heartbeat(2, 1)] }],
      [{ type: "Welcome", introduction: introduction(2, 1) }],
      [{ type: "Request", id: 1, payload: new Uint8Array(1) }],
      [hello(2, 1), { type: "Messages", messages: [heartbeat(2, 1)] }],
    ];
    for (const packets of early) {
      const { stranger } = await call(world, node);
      await stranger.say(...packets);
      const rest = await world.wait(stranger.rest());
      assertEquals(rest.filter((type) => type !== "Welcome"), []);
    }
    const { stranger } = await call(world, node);
    await stranger.sayBytes(Uint8Array.from([...frameOf(hello(2, 1)), 1, 2]));
    assertEquals(await world.wait(stranger.rest()), ["Welcome"]);
    assertEquals(node.transport.violations(), early.length + 1);
    assertEquals(node.received, []);
    await stop(world, node);
  });

  await t.step("limits the frame size", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const { stranger } = await call(world, node);
    await stranger.sayBytes(frame((writer) => writer.raw(new Uint8Array(4097))));
    assertEquals(await world.wait(stranger.rest()), []);
    assertEquals(node.transport.violations(), 1);
    assertStringIncludes(String(node.logged[0].fields["reason"]), "4097 bytes exceed the limit of 4096");
    await stop(world, node);
  });

  await t.step("counts a truncated frame as a violation, but not an empty stream", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const { stranger } = await call(world, node);
    stranger.socket.close();
    const { stranger: other } = await call(world, node);
    await other.sayBytes(new Uint8Array([1, 0, 0]));
    await world.clock.advance(1);
    other.socket.close();
    await world.until(() => node.transport.violations() === 1);
    await stop(world, node);
  });

  await t.step("needs a certificate that names the node, on both ends", async () => {
    const world = pipeWorld();
    const [a, b] = [await start(world, 1), await start(world, 2)];
    world.network.certificates = { caller: O.some(3), target: O.some(2) };
    a.transport.setPeers(new Map([[2, b.address]]));
    await world.until(() => b.logged.length > 0 && a.logged.length > 0);
    assertEquals(b.logged[0].fields["reason"], "The dialing peer's certificate is not valid for node 1.");
    assertEquals([b.asked, b.transport.violations()], [[], 1]);

    world.network.certificates = { caller: O.some(1), target: O.some(3) };
    const reason = "The answering peer's certificate is not valid for node 2.";
    await world.until(() => a.logged.some(({ fields }) => fields["reason"] === reason));
    assertEquals([a.asked, isConnected(a, 2)], [[], false]);
    assertGreater(a.transport.violations(), 0);

    world.network.certificates = { caller: O.some(1), target: O.some(2) };
    await world.until(() => isConnected(a, 2));
    await stop(world, a, b);
  });
});

Deno.test("inbound connections", async (t) => {
  await t.step("are replaced by a newer one of the same peer and kind", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const first = await call(world, node);
    await first.stranger.say(hello(2, 1));
    await world.wait(first.stranger.hear());
    const other = await call(world, node);
    await other.stranger.say(hello(2, 1, { kind: "snapshot" }));
    await world.wait(other.stranger.hear());
    const second = await call(world, node);
    await second.stranger.say(hello(2, 1));
    await world.wait(second.stranger.hear());
    assertEquals(await world.wait(first.stranger.rest()), []);
    assertEquals([first.pipe.closed, other.pipe.closed, second.pipe.closed], [true, false, false]);
    await second.stranger.say({ type: "Messages", messages: [heartbeat(2, 1)] });
    await world.until(() => node.received.length === 1);
    assertEquals(node.transport.violations(), 0);
    await stop(world, node);
  });

  await t.step(
    "are limited: the oldest pending handshake is dropped, or the newest connection at the total limit",
    async () => {
      const world = pipeWorld({ handshakes: 2, connections: 4 });
      const node = await start(world, 1);
      const strangers = [await call(world, node), await call(world, node), await call(world, node)];
      await world.clock.advance(1);
      assertEquals(strangers.map(({ pipe }) => pipe.closed), [true, false, false]);
      for (const id of [2, 3]) {
        const { stranger } = strangers[id - 1];
        await stranger.say(hello(id, 1));
        await world.wait(stranger.hear());
      }
      const more = [await call(world, node), await call(world, node), await call(world, node)];
      await world.clock.advance(1);
      assertEquals(more.map(({ pipe }) => pipe.closed), [false, false, true]);
      assertEquals(strangers.map(({ pipe }) => pipe.closed), [true, false, false]);
      await stop(world, node);
    },
  );

  await t.step("send a keepalive only after receiving data", async () => {
    const world = pipeWorld();
    const node = await start(world, 1);
    const { stranger } = await call(world, node);
    await stranger.say(hello(2, 1));
    await world.wait(stranger.hear());
    await world.clock.advance(1_000); // the keepalive for Hello
    assertEquals(await world.wait(stranger.hear()), O.some({ type: "Alive" }));
    await stranger.say({ type: "Messages", messages: [heartbeat(2, 1)] });
    await stranger.say({ type: "Messages", messages: [heartbeat(2, 1)] });
    await world.clock.advance(60_000);
    node.transport.close();
    assertEquals(await world.wait(stranger.rest()), ["Alive"]);
  });
});

Deno.test("an address", async (t) => {
  await t.step("is host:port", () => {
    assertEquals(parseAddress("a.example:1"), E.right({ hostname: "a.example", port: 1 }));
    assertEquals(parseAddress("127.0.0.1:65535"), E.right({ hostname: "127.0.0.1", port: 65535 }));
    assertEquals(parseAddress("[fe80::1]:0"), E.right({ hostname: "fe80::1", port: 0 }));
    for (const wrong of ["", "a", ":1", "a:", "a:65536", "a:-1", "::1:5", "[::1]", "a b:1", `${"a".repeat(300)}:1`]) {
      assert(E.isLeft(parseAddress(wrong)), wrong);
    }
  });
});

Deno.test("a node that closes", async (t) => {
  await t.step("sends only what was already flushed", async () => {
    const world = pipeWorld();
    const [a, b] = await startCluster(world, 2);
    const pipe = world.network.pipes.find((pipe) => !pipe.closed);
    assertExists(pipe);
    for (const pipe of world.network.pipes) pipe.isHeld = true;
    send(a, heartbeat(1, 2, 1));
    send(a, heartbeat(1, 2, 2));
    const closing = a.transport.close();
    await world.clock.advance(500);
    for (const pipe of world.network.pipes) pipe.release();
    await world.wait(closing);
    await world.until(() => b.received.length === 2);
    await stop(world, b);
  });

  await t.step("accepts no input while draining", async () => {
    const world = pipeWorld();
    const [a, b] = await startCluster(world, 2);
    const toB = world.network.pipes.find(({ address }) => address === b.address);
    assertExists(toB);
    toB.isHeld = true;
    send(a, heartbeat(1, 2, 1));
    const closing = a.transport.close();
    send(b, heartbeat(2, 1, 1));
    await world.clock.advance(100);
    toB.release();
    await world.wait(closing);
    await world.until(() => b.received.length === 1);
    assertEquals(a.received, []);
    await stop(world, b);
  });

  await t.step("waits at most a second for a peer that does not read", async () => {
    const world = pipeWorld();
    const members = await startCluster(world, 2);
    for (const pipe of world.network.pipes) pipe.isHeld = true;
    send(members[0], heartbeat(1, 2, 1));
    const before = world.clock.now();
    await world.wait(members[0].transport.close());
    assertEquals(world.clock.now() - before, 1_000);
    await stop(world, members[1]);
  });

  await t.step("can be reconnected after a restart", async () => {
    const world = pipeWorld();
    const [a, b] = await startCluster(world, 2);
    await stop(world, a);
    const again = await start(world, 1);
    introduce([again, b]);
    await connected(world, [again, b]);
    await stop(world, again, b);
  });
});
