// The program around a node uses up the process's file descriptors for a while.
import assert from "node:assert/strict";
import { closeSync, openSync } from "node:fs";
import type { Socket } from "node:net";
import { devNull } from "node:os";
import process from "node:process";
import { waitFor } from "../../support/wait.ts";
import { exchange, type Scenario, tcpClient } from "../world.ts";
import { get, startServer } from "./clients.ts";

/** Enough for several log segments and a snapshot. */
const WRITES = 24;

function takeAll(taken: number[]): void {
  try {
    for (;;) taken.push(openSync(devNull, "r"));
  } catch (error) {
    assert.equal(Object(error).code, "EMFILE");
  }
}

export const NO_DESCRIPTORS: Scenario = {
  repetitions: 1,
  async start(world) {
    // Deno sets up its signal handling half a second after its start, and panics without a descriptor. This does it now.
    process.on("SIGUSR2", () => {});
    const ports = await startServer(world);
    const writer = await world.client(ports.redis);
    const reach = (address: string): Promise<Socket> =>
      waitFor(`a connection to ${address}`, () => world.client(address).catch(() => null));
    return async () => {
      const taken: number[] = [];
      const callers: (Socket | null)[] = [];
      for (const address of Object.values(ports)) {
        // The caller gets the last descriptor, so the port cannot accept its connection.
        takeAll(taken);
        taken.splice(-1).forEach((file) => closeSync(file));
        callers.push(await tcpClient(address).catch(() => null));
      }
      for (let i = 0; i < WRITES; i++) {
        takeAll(taken);
        assert.equal(await exchange(writer, `SET key ${"x".repeat(200)}\r\n`), "+OK\r\n");
      }
      for (const file of taken) closeSync(file);
      for (const socket of callers) socket?.destroy();

      const [peer, monitor, redis] = await Promise.all([ports.peer, ports.monitor, ports.redis].map(reach));
      assert.equal(await exchange(redis, "PING\r\n"), "+PONG\r\n");
      assert.match(await exchange(monitor, get("/ready")), /^HTTP\/1.1 200/);
      peer.resume().write(get("/"));
      await waitFor("the peer port to turn a stranger away", () => peer.destroyed);
      for (const socket of [monitor, redis]) socket.destroy();
    };
  },
};
