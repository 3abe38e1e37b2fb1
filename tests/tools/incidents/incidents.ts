// The incidents that `explain` must diagnose in its first paragraph.
//
// `deno task incidents` injects one known fault at a time into real processes, about 20 seconds each. The output of
// `explain`, up to its first empty line, must name the nodes, the cause and the time within half a second, and no other
// cause.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { cpSync, renameSync, rmSync } from "node:fs";
import { orThrow, Problem } from "../../../effects/base/problem.ts";
import type { Address } from "../../../effects/runtime/storage/storage.ts";
import { parseAddress } from "../../../effects/runtime/transport/address.ts";
import type { ExpectedFinding } from "./expected_finding.ts";
import type { Incident } from "./incident.ts";

export const INCIDENTS: readonly Incident[] = [
  {
    name: "pause-leader",
    summary: "the leader's process is paused",
    async inject(context) {
      const leader = await context.leader();
      return await context.injectFor({ cause: "StoodStill", nodes: [leader] }, context.between(2_500, 6_000), () => {
        context.cluster.pause(leader);
        return () => context.cluster.resume(leader);
      });
    },
  },
  {
    name: "pause-follower",
    summary: "a follower's process is paused",
    async inject(context) {
      const follower = await context.follower();
      return await context.injectFor({ cause: "StoodStill", nodes: [follower] }, context.between(2_500, 6_000), () => {
        context.cluster.pause(follower);
        return () => context.cluster.resume(follower);
      });
    },
  },
  {
    name: "slow-disk-leader",
    summary: "the leader's fsyncs are slow",
    async inject(context) {
      const leader = await context.leader();
      return await context.injectFor(
        { cause: "SlowDisk", nodes: [leader] },
        context.between(6_000, 10_000),
        () => context.injectMachineFault(leader, { syncMs: context.between(900, 2_500) }),
      );
    },
  },
  {
    name: "slow-disk-follower",
    summary: "a follower's fsyncs are slow",
    async inject(context) {
      const follower = await context.follower();
      return await context.injectFor(
        { cause: "SlowDisk", nodes: [follower] },
        context.between(6_000, 10_000),
        () => context.injectMachineFault(follower, { syncMs: context.between(600, 1_500) }),
      );
    },
  },
  {
    name: "cut-off",
    summary: "the leader is partitioned",
    async inject(context) {
      const leader = await context.leader();
      return await context.injectFor(
        { cause: "Cut", nodes: context.cluster.ids },
        context.between(4_000, 8_000),
        () => context.injectLinkFault((from, to) => ({ isCut: from === leader || to === leader })),
      );
    },
  },
  {
    name: "split",
    summary: "the network splits five nodes into two and three",
    nodes: 5,
    async inject(context) {
      const pair = [await context.leader(), await context.follower()];
      return await context.injectFor(
        { cause: "Cut", nodes: context.cluster.ids },
        context.between(4_000, 8_000),
        () => context.injectLinkFault((from, to) => ({ isCut: pair.includes(from) !== pair.includes(to) })),
      );
    },
  },
  {
    name: "one-way-cut",
    summary: "a one-way partition from the leader to a follower",
    async inject(context) {
      const leader = await context.leader();
      const deaf = await context.follower();
      return await context.injectFor(
        { cause: "Cut", nodes: [leader, deaf] },
        context.between(4_000, 8_000),
        () => context.injectLinkFault((from, to) => ({ isCut: from === leader && to === deaf })),
      );
    },
  },
  {
    name: "one-pair-cut",
    summary: "the leader and one follower do not reach each other; a third node reaches both",
    async inject(context) {
      const pair = [await context.leader(), await context.follower()];
      return await context.injectFor(
        { cause: "Cut", nodes: pair },
        context.between(4_000, 8_000),
        () => context.injectLinkFault((from, to) => ({ isCut: pair.includes(from) && pair.includes(to) })),
      );
    },
  },
  {
    name: "slow-link",
    summary: "messages between the leader and one follower are delayed",
    async inject(context) {
      const pair = [await context.leader(), await context.follower()];
      const delayMs = context.between(250, 600);
      return await context.injectFor(
        { cause: "SlowMessages", nodes: pair },
        context.between(5_000, 9_000),
        () => context.injectLinkFault((from, to) => pair.includes(from) && pair.includes(to) ? { delayMs } : {}),
      );
    },
  },
  {
    name: "crash-loop",
    summary: "a node is killed and restarted repeatedly",
    async inject(context) {
      const id = context.any(context.cluster.ids);
      const from = Date.now();
      for (let left = context.any([2, 3, 4]); left > 0; left--) {
        await context.cluster.kill(id);
        await context.start(id);
        await context.sleep(context.between(800, 2_000));
      }
      await context.cluster.kill(id);
      await context.start(id);
      return [{ cause: "Crashed", nodes: [id], from, to: Date.now() }];
    },
  },
  {
    name: "rolling-restart",
    summary: "all nodes are restarted gracefully, one at a time",
    async inject(context) {
      const from = Date.now();
      for (const id of context.cluster.ids) {
        await context.leader();
        await context.cluster.stop(id);
        await context.start(id);
      }
      return [{ cause: "Restarted", nodes: context.cluster.ids, from, to: Date.now() }];
    },
  },
  {
    name: "hand-over",
    summary: "an operator transfers leadership",
    async inject(context) {
      const [leader, to] = [await context.leader(), await context.follower()];
      const from = Date.now();
      const response = await fetch(`http://${context.cluster.locationOf(leader).http}/transfer`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ to }),
      });
      await response.body?.cancel();
      return [{ cause: "HandedOver", nodes: [leader, to], from, to: from }];
    },
  },
  {
    name: "overload",
    summary: "clients flood the leader with writes",
    async inject(context) {
      const leader = await context.leader();
      const from = Date.now();
      await flood(context.cluster.locationOf(leader).resp, context.between(4_000, 7_000));
      await context.write(leader); // completes once the backlog has drained
      return [{ cause: "Overload", nodes: [leader], from, to: Date.now() }];
    },
  },
  {
    name: "down",
    summary: "a node is killed and never restarted",
    async inject(context) {
      const id = context.any(context.cluster.ids);
      const from = Date.now();
      await context.cluster.kill(id);
      await context.sleep(context.between(4_000, 8_000));
      return [{ cause: "Down", nodes: [id], from, to: null }];
    },
  },
  {
    name: "old-data",
    summary: "a node is started with an old copy of its data",
    async inject(context) {
      const id = await context.follower();
      const { data } = context.cluster.locationOf(id);
      cpSync(data, `${data}.old`, { recursive: true });
      await context.sleep(context.between(2_000, 4_000));
      const stopped = Date.now();
      await context.cluster.stop(id);
      rmSync(data, { recursive: true });
      renameSync(`${data}.old`, data);
      await context.start(id);
      const started = context.startOf(id);
      await context.sleep(4_000);
      return [
        { cause: "LostData", nodes: [id], ...started, to: null },
        { cause: "Restarted", nodes: [id], from: stopped, to: started.from, isMinor: true },
      ];
    },
  },
  {
    name: "lossy-link",
    summary: "the connection between two nodes breaks repeatedly, losing messages each time",
    async inject(context) {
      const pair = [await context.leader(), await context.follower()];
      const from = Date.now();
      let to = from;
      for (let left = context.any([5, 6, 7]); left > 0; left--) {
        const end = context.injectLinkFault((from, to) => ({ isCut: pair.includes(from) && pair.includes(to) }));
        await context.sleep(150);
        await end();
        to = Date.now();
        await context.sleep(1_500);
      }
      return [{ cause: "LostMessages", nodes: pair, from, to }];
    },
  },
  {
    name: "poisoned",
    summary: "the leader sends a follower an invalid commit index, and the follower stops",
    async inject(context) {
      const [leader, follower] = [await context.leader(), await context.follower()];
      const from = Date.now();
      const end = context.injectMachineFault(leader, { misleads: follower });
      await context.sleep(context.between(3_000, 5_000));
      end();
      return [
        { cause: "Refused", nodes: [follower], from, to: null },
        { cause: "Down", nodes: [follower], from, to: null, isMinor: true },
      ];
    },
  },
  {
    name: "wrong-clock",
    summary: "the clock of one machine is wrong by minutes",
    machines: { 2: { clockMs: 150_000 } },
    async inject(context) {
      await context.sleep(4_000);
      return [{ cause: "ClockDiffers", nodes: [2], ...context.startOf(2), to: null }];
    },
  },
  {
    name: "calm",
    summary: "no fault and no load",
    clients: 0,
    inject: idle,
  },
  {
    name: "calm-under-load",
    summary: "no fault, with many clients",
    clients: 24,
    inject: idle,
  },
];

async function idle(context: Parameters<Incident["inject"]>[0]): Promise<readonly ExpectedFinding[]> {
  await context.sleep(context.between(5_000, 9_000));
  return [];
}

// ---- Flood ----
// Overloads a node by pipelining writes without waiting for replies.

/** Enough connections to fill every queue of a node. */
const CLIENTS = 40;
/** Requests per socket write. */
const REQUESTS_PER_WRITE = 500;

/** Floods the node whose Redis port is `address` for `ms` milliseconds. */
async function flood(address: Address, ms: number): Promise<void> {
  const at = orThrow(pipe(parseAddress(address), E.mapLeft((why) => new Problem(why))));
  await Promise.all(Array.from({ length: CLIENTS }, async (_, client) => {
    const connection = await Deno.connect(at);
    setTimeout(() => connection.close(), ms); // which ends what follows
    await Promise.allSettled([writeForever(connection, encodeRequests(client)), drain(connection)]);
  }));
}

async function writeForever(connection: Deno.Conn, bytes: Uint8Array): Promise<never> {
  for (let at = 0;; at %= bytes.length) at += await connection.write(bytes.subarray(at));
}

async function drain(connection: Deno.Conn): Promise<void> {
  const buffer = new Uint8Array(65_536);
  while (await connection.read(buffer) !== null);
}

function encodeRequests(client: number): Uint8Array {
  const words = ["SET", `flood-${client}`, "x".repeat(32)];
  const request = `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  return new TextEncoder().encode(request.repeat(REQUESTS_PER_WRITE));
}
