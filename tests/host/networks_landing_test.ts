// `startHost` on real networks.
import { assert, assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import express from "express";
import * as O from "fp-ts/lib/Option.js";
import { once } from "node:events";
import { acceptPeer, sendToPeer } from "../../docs/examples/host/peers.ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { waitFor } from "../support/wait.ts";
import { TEXT_MACHINE, type TextHost } from "./host_cluster.ts";

releaseTest("on Express with its defaults, a burst, a command of 2 MB and a snapshot of 5 MB arrive", async () => {
  const hosts = new Map<number, TextHost>();
  const app = express().use(express.json());
  app.post("/:id", (request: { params: { id: string }; body: unknown }, response: { end(): void }) => {
    hosts.get(Number(request.params.id))?.receive(request.body);
    response.end();
  });
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  const statuses: Promise<number>[] = [];
  const send = (to: number, message: unknown) => {
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(message) };
    const response = fetch(`http://127.0.0.1:${server.address().port}/${to}`, init);
    statuses.push(response.then(async (response) => (await response.text(), response.status)));
  };
  const start = async (id: number) => {
    // Each tick is late by as much as a busy machine delays the messages, because all nodes share one thread.
    const options = { voters: [1, 2], send, machine: TEXT_MACHINE, forward: true, maxMessageBytes: 100_000 };
    hosts.set(id, await startHost({ ...options, id, storage: memoryHostStorage() }));
    return hosts.get(id)!;
  };
  const patiently = { timeoutMs: 60_000 };
  try {
    const pair = [await start(1), await start(2)];
    for (const host of pair) {
      (await Promise.all(Array.from({ length: 1_000 }, () => host.propose('"é'.repeat(250), patiently)))).forEach(
        right,
      );
      right(await host.propose("x".repeat(2e6), patiently));
      for (const one of pair) {
        right(await one.read(patiently));
        right(await one.takeSnapshot(patiently));
      }
    }
    const leader = hosts.get(right(await pair[0].waitForLeader(patiently)).id)!;
    right(await leader.changeMembers({ addLearners: [3] }, patiently));
    const late = await start(3);
    const state = right(await late.read(patiently));
    assertEquals([state.length, state === pair[1].state], [5e6, true]);
    assert(O.isSome(late.node.snapshot) && late.node.snapshot.value.data.length > 5e6, "it needed no snapshot of 5 MB");
  } finally {
    for (const host of hosts.values()) await host.close();
    await Promise.allSettled(statuses);
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
  assertEquals(new Set(await Promise.all(statuses)), new Set([200]));
});

landingTest(
  "the example's WebSockets replace a connection that has fallen silent, and keep one that works",
  async () => {
    const received: string[] = [];
    const sockets: WebSocket[] = [];
    await using peer = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
      const { response, socket } = Deno.upgradeWebSocket(request);
      const number = sockets.push(socket);
      socket.onmessage = ({ data }) => received.push(`${JSON.parse(data)} on ${number}`);
      return response;
    });
    const id = peer.addr.port - 7100;
    let [now, heard] = [0, 0];
    using _now = stub(performance, "now", () => now);
    await using own = Deno.serve(
      { hostname: "127.0.0.1", port: 0, onListen() {} },
      (request) => acceptPeer(request, { receive: () => ++heard > 0 }),
    );
    const send = (text: string) => {
      sendToPeer(id, text);
      return waitFor(text, () => received.some((one) => one.startsWith(text)));
    };
    const answerOnNewConnection = async () => {
      const [socket, before] = [new WebSocket(`ws://127.0.0.1:${own.addr.port}`), heard];
      socket.onopen = () => socket.send(JSON.stringify({ from: id }));
      await waitFor("the answer", () => heard > before);
      socket.close();
      await once(socket, "close");
    };

    await send("first");
    now += 6_000;
    await send("after silence");
    await answerOnNewConnection();
    now += 6_000;
    await send("after an answer");
    await answerOnNewConnection();
    await send("after the peer reconnects");
    now += 6_000;
    await answerOnNewConnection();
    await waitFor("closed sockets", () => sockets.every(({ readyState }) => readyState === WebSocket.CLOSED));
    assertEquals(received, [
      "first on 1",
      "after silence on 2",
      "after an answer on 2",
      "after the peer reconnects on 3",
    ]);
  },
);
