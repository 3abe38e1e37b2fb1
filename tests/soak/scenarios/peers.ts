// A peer that cannot be reached, for as long as the cluster runs.
import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { waitFor } from "../../support/wait.ts";
import { dial, type Scenario, type Setup, tcpServer, type World } from "../world.ts";

/** A label of over 63 characters does not fit into a DNS query, so the lookup fails without leaving the machine. */
const UNKNOWN_HOST = `${"x".repeat(64)}.invalid:7001`;

interface FaultyPeer {
  /** What the members must log about it. */
  readonly reason: RegExp;
  /** Default: a free port. */
  address?(setup: Setup): string;
  /** Starts whatever answers at the address. */
  start?(address: string, world: World): Promise<unknown>;
  readonly handshakeMs?: number;
}

/** Two members keep dialing the third. */
function failingDial(peer: FaultyPeer): Scenario {
  return {
    repetitions: 40,
    async start(world) {
      const { clock, setup, setup: { addresses: [first, second, free] } } = world;
      const third = peer.address?.(setup) ?? free;
      const [{ node }] = await world.members([first, second]);
      await peer.start?.(third, world);
      // A cluster does not begin without one of its founders, so the third is added later.
      assert.equal((await node.changeMembers({ learners: new Map([[3, third]]) }))._tag, "Right");
      if (peer.handshakeMs !== undefined) clock.shortenHandshakes(peer.handshakeMs);
      await waitFor(`${peer.reason} in the log`, () => peer.reason.test(world.logText));
      clock.holdsRedials = true;
      return async () => {
        await clock.redial();
        assert.equal(node.status().members[2].connected, false);
      };
    },
  };
}

export const PEER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  "refused-dial": failingDial({ reason: /refused/i }),
  "hanging-dial": failingDial({ reason: /timed out/, address: ({ blackHole }) => blackHole, handshakeMs: 1 }),
  "hanging-handshake": failingDial({
    reason: /timed out/,
    start: (address) => tcpServer(address, (socket) => socket.resume()),
    handshakeMs: 3,
  }),
  "failed-handshake": failingDial({
    reason: /handshake with a peer was refused/,
    start: (address, world) =>
      world.member(1, [address], { ...world.options(9, address, world.setup.tls?.foreign), cluster: { 9: address } }),
  }),
  "failed-lookup": failingDial({ reason: /getaddrinfo/, address: () => UNKNOWN_HOST }),
  "reset-handshake": failingDial({
    reason: /reset|closed|lost|disconnected/i,
    start: (address) => tcpServer(address, (socket) => socket.once("data", () => socket.resetAndDestroy())),
  }),

  "reset-connection": {
    repetitions: 15,
    async start(world) {
      const [first, proxy, second] = world.setup.addresses;
      const sockets = new Set<Socket>();
      await tcpServer(proxy, (near) => {
        const far = dial(second);
        for (const [from, to] of [[near, far], [far, near]]) {
          sockets.add(from.on("data", (bytes) => to.write(bytes)));
          from.once("close", () => sockets.delete(from) && to.destroy());
        }
      });
      const cluster = [first, proxy];
      const [member] = await Promise.all([
        world.member(1, cluster),
        world.member(2, cluster, world.options(2, second)),
      ]);
      await member.dispatch(1);
      world.clock.holdsRedials = true;
      return async () => {
        for (const socket of sockets) socket.resetAndDestroy();
        await world.clock.redial();
        await waitFor("a new connection", () => member.node.status().members[1].connected);
        assert.match(world.logText, /Lost the connection/);
      };
    },
  },
};
