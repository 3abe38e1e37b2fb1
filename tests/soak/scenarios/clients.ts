// Clients that give up, and requests that cannot succeed.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Socket } from "node:net";
import { MAX_TICKETS } from "../../../effects/kv/engine/waiting_lines.ts";
import { kvStateMachine } from "../../../effects/kv/machine/kv_state_machine.ts";
import { respServer } from "../../../effects/kv/redis/server.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { connect } from "../../../effects/runtime/client/mod.ts";
import { jsonCodec, startNode, StoreError } from "../../../mod.ts";
import { exchange, type Scenario, tcpClient, type World } from "../world.ts";

export function get(path: string): string {
  return `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
}

function startKvNode(world: World) {
  const { addresses: [peer, monitor], tls } = world.setup;
  return startNode({
    ...world.options(1, peer),
    cluster: { 1: peer },
    stateMachine: kvStateMachine(memoryStore()),
    monitor: { listen: monitor, tls: tls?.own },
  });
}

/** Starts a RaftKV node, and returns the addresses of its ports. */
export async function startServer(world: World): Promise<Readonly<Record<"peer" | "monitor" | "redis", string>>> {
  const { addresses: [peer, monitor, redis], tls } = world.setup;
  const node = await startKvNode(world);
  const certificate = tls && { certificate: tls.own.cert, key: tls.own.key };
  const server = respServer({ listen: redis, node, tls: certificate, clock: world.clock, logger: world });
  assert(E.isRight(server) && E.isRight(await server.right.listening), `cannot listen on ${redis}`);
  assert(E.isRight(await node.barrier({ timeoutMs: 60_000 })), "the node has no leader");
  return { peer, monitor, redis };
}

function send(socket: Socket, text: string): Promise<Socket> {
  return new Promise((resolve) => socket.write(text, () => resolve(socket)));
}

/** Replicas never learn that a blocked client has left, so they keep a bounded number of tickets, one for each key. */
async function addTickets(socket: Socket, minCount: number): Promise<void> {
  for (let tickets = 0; tickets < minCount;) {
    const keys = Array.from({ length: 1_000 }, () => tickets++);
    assert.equal(await exchange(socket, `BLPOP ${keys.join(" ")} 0.002\r\n`), "*-1\r\n");
  }
  socket.destroy();
}

export const CLIENT_SCENARIOS: Readonly<Record<string, Scenario>> = {
  "abandoned-probe": {
    repetitions: 30,
    async start(world) {
      const ports = Object.values(await startServer(world));
      let count = 0;
      return async () => {
        const turn = count++ % 3;
        for (const address of ports) {
          const socket = await tcpClient(address);
          if (turn === 0) socket.destroy();
          else if (turn === 1) socket.resetAndDestroy();
          else (await send(socket, get("/health"))).destroy();
        }
      };
    },
  },

  "abandoned-scrape": {
    repetitions: 25,
    async start(world) {
      const { monitor } = await startServer(world);
      const requests = [...["/metrics", "/ready", "/cluster", "/backup"].map(get), "GET /metr"];
      let count = 0;
      return async () => {
        const socket = await world.client(monitor);
        assert.match(await exchange(socket, get("/health")), /^HTTP\/1.1 \d/);
        (await send(socket, requests[count++ % requests.length])).destroy();
      };
    },
  },

  "abandoned-redis": {
    repetitions: 25,
    async start(world) {
      const { redis } = await startServer(world);
      // Reaching the limit takes seconds, and the tickets of a short round are too few to show.
      await addTickets(await world.client(redis), world.setup.repetitions > 100 ? 1.1 * MAX_TICKETS : 1);
      let count = 0;
      return async () => {
        const socket = await world.client(redis);
        assert.equal(await exchange(socket, "PING\r\n"), "+PONG\r\n");
        // Too long for the cache of hot keys, which would grow for a dozen rounds and then start over.
        const name = `${count}`.padEnd(300, "x");
        const requests = [`BLPOP ${name} 0\r\n`, `SUBSCRIBE ${name}\r\n`, "*2\r\n$3\r\nGE"];
        (await send(socket, requests[count++ % requests.length])).destroy();
      };
    },
  },

  "abandoned-watch": {
    isAboveTransport: true,
    repetitions: 300,
    async start(world) {
      const node = await startKvNode(world);
      return async () => {
        const events = node.watch({ signal: world.signal })[Symbol.asyncIterator]();
        const next = events.next();
        await new Promise<void>((resolve) => world.clock.soon(resolve));
        assert.equal((await events.return?.())?.done, true);
        await next;
      };
    },
  },

  "no-quorum": {
    isAboveTransport: true,
    repetitions: 50,
    async start(world) {
      const [survivor, ...others] = await world.members(world.setup.addresses.slice(0, 3));
      world.clock.holdsRedials = true;
      for (const other of others) await other.close();
      const options = { timeoutMs: 2, signal: world.signal };
      return async () => {
        const failures = Promise.all([
          assert.rejects(() => survivor.dispatch(1, options), StoreError),
          assert.rejects(() => survivor.read(options), StoreError),
          survivor.node.barrier(options).then((result) => assert.equal(result._tag, "Left")),
        ]);
        await new Promise<void>((resolve) => world.clock.soon(resolve));
        world.clock.skip(100); // a barrier times out only on a tick
        await failures;
      };
    },
  },

  "no-server": {
    isAboveTransport: true,
    repetitions: 50,
    start({ clock, setup: { addresses, tls }, signal }) {
      const codec = { command: jsonCodec(t.number), reply: jsonCodec(t.number) };
      const client = connect({ nodes: [`${tls ? "https" : "http"}://${addresses[0]}`], codec, clock });
      return Promise.resolve(async () =>
        assert.equal((await client.propose(1, { timeoutMs: 4, signal }))._tag, "Left")
      );
    },
  },
};
