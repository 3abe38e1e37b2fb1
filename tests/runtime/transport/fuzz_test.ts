// A malformed frame closes its own connection, is counted, and affects no other connection.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { PeerMessage } from "../../../core/message.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { AcceptedConnection } from "../../../effects/runtime/transport/tcp/accepted_connection.ts";
import { FrameStream } from "../../../effects/runtime/transport/tcp/frame_stream.ts";
import { InboundSnapshot } from "../../../effects/runtime/transport/tcp/inbound_snapshot.ts";
import { MessageReceiver } from "../../../effects/runtime/transport/tcp/message_receiver.ts";
import { newContext, type TransportContext } from "../../../effects/runtime/transport/tcp/transport_context.ts";
import { DEFAULT_LIMITS } from "../../../effects/runtime/transport/limits.ts";
import { cut, malformed } from "./malformed.ts";
import { frameOf, hello, Stranger } from "./stranger.ts";
import { bytesOf, CLUSTER, commitOf, heartbeat, Inbox, start, startCluster, stop, tcpWorld } from "./world.ts";
import { times } from "../../support/times.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const FRAMES = times(100_000, 4_000);

/** A node without sockets. */
class Victim {
  readonly received: [from: number, message: PeerMessage][] = [];
  readonly context: TransportContext;

  constructor() {
    const local = {
      cluster: CLUSTER,
      id: 1,
      incarnation: "0000000000000001",
      address: O.none,
      clock: new SimulatedClock(),
      random: seededRandom(1),
      logger: silentLogger,
    };
    this.context = newContext(local, {
      admit: () => E.right(undefined),
      receive: (from, messages) => messages.forEach((message) => this.received.push([from, message])),
      request: (_, payload) => Promise.resolve(payload),
      offerSnapshot: (_, message) => new Inbox().offer(message),
      snapshotReceived: () => {},
      unreachable: () => {},
    }, DEFAULT_LIMITS);
  }

  /** Accepts a connection on a fake socket. */
  accept(): AcceptedConnection {
    const { context } = this;
    const socket = { remote: "nowhere", write: () => Promise.resolve(), close: () => {}, certifies: () => true };
    return new AcceptedConnection(context, socket, {
      admitted: ({ connection }, { from, kind }) =>
        kind === "messages"
          ? new MessageReceiver(context, from, connection)
          : new InboundSnapshot(context, from, connection),
      ended: () => {},
    });
  }
}

releaseTest(`${FRAMES} malformed frames close only their own connections and are counted`, () => {
  const random = seededRandom(7);
  const victim = new Victim();
  const { counters } = victim.context;
  const friend = victim.accept();
  friend.connection.feed(frameOf(hello(3, 1)));
  const survivors = new Map<string, number>();
  const messages = frameOf(hello(2, 1));
  const snapshot = frameOf(hello(2, 1, { kind: "snapshot" }));
  let good = 0;
  for (let i = 0; i < FRAMES; i++) {
    const { connection } = victim.accept();
    const place = random.next();
    if (place < 0.5) connection.feed(messages);
    else if (place < 0.7) connection.feed(snapshot);
    const before = counters.violations;
    const { kind, bytes, certain } = malformed(random);
    for (const piece of cut(bytes, random)) connection.feed(piece);
    const counted = counters.violations - before; // a refusal is counted before it is sent and the connection closes
    assert(counted <= 1, `${kind}: ${counted}`);
    if (counted === 0) {
      assert(!certain, `${kind} passed`);
      survivors.set(kind, (survivors.get(kind) ?? 0) + 1);
      connection.close("enough");
    }
    if (i % 100 === 0) {
      friend.connection.feed(frameOf({ type: "Messages", messages: [heartbeat(3, 1, i)] }));
      good++;
    }
  }
  const strange = victim.received.filter(([from, message]) => message.from !== from || message.to !== 1);
  assertEquals(strange, []);
  assertEquals(victim.received.filter(([from]) => from === 3).length, good);
  assert(!friend.connection.closed, "the connection with the friend is closed");
  for (const kind of survivors.keys()) assert(kind.startsWith("a good frame"), kind);
  assert(counters.violations > FRAMES * 0.8, `${counters.violations}`);
  friend.connection.close("done");
});

Deno.test("frames are found at any chunk boundary, and none after corruption", () => {
  const random = seededRandom(3);
  for (let round = 0; round < times(500); round++) {
    const payloads = Array.from({ length: 1 + Math.floor(random.next() * 6) }, (_, i) => {
      return bytesOf(Math.floor(random.next() * (random.next() < 0.05 ? 200_000 : 60)), i);
    });
    const stream = Uint8Array.from(payloads.flatMap((bytes) => [...frameOf({ type: "Chunk", bytes })]));
    const frames = new FrameStream(1_000_000);
    const found: Uint8Array[] = [];
    const shared = new Uint8Array(stream.length); // reused like a socket's read buffer
    for (const piece of cut(stream, { next: () => Math.max(0.31, random.next()) })) {
      shared.set(piece);
      const error = frames.push(shared.subarray(0, piece.length), (payload) => found.push(payload.slice(1)) > 0);
      assertEquals(error, O.none);
    }
    assertEquals(found, payloads);
    assertEquals(frames.waiting, 0);
  }
});

landingTest("malformed frames on real sockets affect no other connection", async () => {
  const world = tcpWorld();
  const random = seededRandom(11);
  const members = await startCluster(world, 2);
  const [a, b] = members;
  const { hostname, port } = new URL(`http://${a.address}`);
  for (let i = 0; i < times(300, 50); i++) {
    const conn = await Deno.connect({ hostname, port: Number(port) });
    const stranger = new Stranger({
      write: async (bytes) => void await conn.write(bytes).catch(() => 0),
      read: async () => {
        const buffer = new Uint8Array(4096);
        const length = await conn.read(buffer).catch(() => null);
        return length === null ? O.none : O.some(buffer.subarray(0, length));
      },
      close: () => conn.close(),
    });
    let next = malformed(random);
    while (!next.certain) next = malformed(random);
    if (i % 2 === 0) await stranger.say(hello(5, 1)).then(() => stranger.hear());
    for (const piece of cut(next.bytes, random)) await stranger.sayBytes(piece);
    await stranger.rest(); // ends when the node has closed the connection
    conn.close();
    await world.until(() => a.transport.violations() === i + 1);
  }
  b.transport.send(heartbeat(2, 1, 9));
  b.transport.flush();
  await world.until(() => a.received.length === 1);
  assertEquals(commitOf(a.received[0]), 9);
  const late = await start(world, 3);
  late.transport.setPeers(new Map([[1, a.address]]));
  await world.until(() => late.transport.counters().get(1)?.connected === true);
  await stop(world, ...members, late);
});
