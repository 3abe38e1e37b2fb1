// While a large frame arrives slowly, the TCP transport repeats the sender's last heartbeat.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { proposal } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { DEFAULT_LIMITS } from "../../../effects/runtime/transport/limits.ts";
import { AcceptedConnection } from "../../../effects/runtime/transport/tcp/accepted_connection.ts";
import { MessageReceiver } from "../../../effects/runtime/transport/tcp/message_receiver.ts";
import { newContext } from "../../../effects/runtime/transport/tcp/transport_context.ts";
import { frameOf, hello } from "./stranger.ts";
import { bytesOf, CLUSTER, heartbeat } from "./world.ts";

function append(term: number, bytes: number): PeerMessage {
  const entries = [{ ...proposal(bytesOf(bytes)), index: 1, term }];
  return { type: "Append", from: 2, to: 1, term, prev: { index: 0, term: 0 }, entries, commit: 0 };
}

/** Sends `before`, and then `large` in five parts that are `gapMs` apart. Returns the types that the node receives. */
async function received(before: readonly PeerMessage[], large: PeerMessage, gapMs: number): Promise<string> {
  const [clock, types]: [SimulatedClock, string[]] = [new SimulatedClock(), []];
  const identity = { cluster: CLUSTER, id: 1, incarnation: "0000000000000001", address: O.none };
  const context = newContext({ ...identity, clock, random: seededRandom(1), logger: silentLogger }, {
    admit: () => E.right(undefined),
    receive: (_, messages) => void types.push(...messages.map(({ type }) => type)),
    request: (_, payload) => Promise.resolve(payload),
    offerSnapshot: () => E.left("No snapshot is expected."),
    snapshotReceived: () => {},
    unreachable: () => {},
  }, DEFAULT_LIMITS);
  const socket = { remote: "peer", write: () => Promise.resolve(), close: () => {}, certifies: () => true };
  const { connection } = new AcceptedConnection(context, socket, {
    admitted: ({ connection }, { from }) => new MessageReceiver(context, from, connection),
    ended: () => {},
  });
  connection.feed(frameOf(hello(2, 1)));
  connection.feed(frameOf({ type: "Messages", messages: before }));
  const frame = frameOf({ type: "Messages", messages: [large] });
  const size = Math.ceil(frame.length / 5);
  for (let at = 0; at < frame.length; at += size) {
    connection.feed(frame.subarray(at, at + size));
    await clock.advance(gapMs);
  }
  await clock.advance(2_000); // silence is not echoed
  return types.join(" ");
}

const BEAT = heartbeat(2, 1);

Deno.test("a frame that arrives slowly repeats the last heartbeat with each part", async () => {
  assertEquals(await received([BEAT], append(BEAT.term, 5_000), 200), "Heartbeat Heartbeat Heartbeat Heartbeat Append");
});

Deno.test("a frame that arrives quickly repeats nothing", async () => {
  assertEquals(await received([BEAT], append(BEAT.term, 5_000), 5), "Heartbeat Append");
});

Deno.test("a new leader's first append stands in for its heartbeat", async () => {
  const term = BEAT.term + 1;
  assertEquals(await received([BEAT, append(term, 1)], append(term, 5_000), 200), `Heartbeat${" Append".repeat(5)}`);
});
