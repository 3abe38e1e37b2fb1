/**
 * The incidents that `explain` has to name on its first screen.
 *
 * @module
 */
import { cpSync, renameSync, rmSync } from "node:fs";
import { flood } from "./flood.ts";
import type { Incident } from "./incident.ts";
import type { ExpectedFinding } from "./truth.ts";

export const INCIDENTS: readonly Incident[] = [
  {
    name: "pause-leader",
    summary: "the leader's process is paused",
    async inject(stage) {
      const leader = await stage.leader();
      return await stage.injectFor({ cause: "StoodStill", nodes: [leader] }, stage.between(2_500, 6_000), () => {
        stage.cluster.pause(leader);
        return () => stage.cluster.resume(leader);
      });
    },
  },
  {
    name: "pause-follower",
    summary: "a follower's process is paused",
    async inject(stage) {
      const follower = await stage.follower();
      return await stage.injectFor({ cause: "StoodStill", nodes: [follower] }, stage.between(2_500, 6_000), () => {
        stage.cluster.pause(follower);
        return () => stage.cluster.resume(follower);
      });
    },
  },
  {
    name: "slow-disk-leader",
    summary: "the leader's fsyncs are slow",
    async inject(stage) {
      const leader = await stage.leader();
      return await stage.injectFor(
        { cause: "SlowDisk", nodes: [leader] },
        stage.between(6_000, 10_000),
        () => stage.injectMachineFault(leader, { syncMs: stage.between(900, 2_500) }),
      );
    },
  },
  {
    name: "slow-disk-follower",
    summary: "a follower's fsyncs are slow",
    async inject(stage) {
      const follower = await stage.follower();
      return await stage.injectFor(
        { cause: "SlowDisk", nodes: [follower] },
        stage.between(6_000, 10_000),
        () => stage.injectMachineFault(follower, { syncMs: stage.between(600, 1_500) }),
      );
    },
  },
  {
    name: "cut-off",
    summary: "the leader is partitioned",
    async inject(stage) {
      const leader = await stage.leader();
      return await stage.injectFor(
        { cause: "Cut", nodes: stage.cluster.ids },
        stage.between(4_000, 8_000),
        () => stage.injectLinkFault((from, to) => ({ isCut: from === leader || to === leader })),
      );
    },
  },
  {
    name: "split",
    summary: "the network splits five nodes into two and three",
    nodes: 5,
    async inject(stage) {
      const pair = [await stage.leader(), await stage.follower()];
      return await stage.injectFor(
        { cause: "Cut", nodes: stage.cluster.ids },
        stage.between(4_000, 8_000),
        () => stage.injectLinkFault((from, to) => ({ isCut: pair.includes(from) !== pair.includes(to) })),
      );
    },
  },
  {
    name: "one-way-cut",
    summary: "a one-way partition from the leader to a follower",
    async inject(stage) {
      const leader = await stage.leader();
      const deaf = await stage.follower();
      return await stage.injectFor(
        { cause: "Cut", nodes: [leader, deaf] },
        stage.between(4_000, 8_000),
        () => stage.injectLinkFault((from, to) => ({ isCut: from === leader && to === deaf })),
      );
    },
  },
  {
    name: "one-pair-cut",
    summary: "the leader and one follower do not reach each other; a third node reaches both",
    async inject(stage) {
      const pair = [await stage.leader(), await stage.follower()];
      return await stage.injectFor(
        { cause: "Cut", nodes: pair },
        stage.between(4_000, 8_000),
        () => stage.injectLinkFault((from, to) => ({ isCut: pair.includes(from) && pair.includes(to) })),
      );
    },
  },
  {
    name: "slow-link",
    summary: "messages between the leader and one follower are delayed",
    async inject(stage) {
      const pair = [await stage.leader(), await stage.follower()];
      const delayMs = stage.between(250, 600);
      return await stage.injectFor(
        { cause: "SlowMessages", nodes: pair },
        stage.between(5_000, 9_000),
        () => stage.injectLinkFault((from, to) => pair.includes(from) && pair.includes(to) ? { delayMs } : {}),
      );
    },
  },
  {
    name: "crash-loop",
    summary: "a node is killed and restarted repeatedly",
    async inject(stage) {
      const id = stage.any(stage.cluster.ids);
      const from = Date.now();
      for (let left = stage.any([2, 3, 4]); left > 0; left--) {
        await stage.cluster.kill(id);
        await stage.start(id);
        await stage.sleep(stage.between(800, 2_000));
      }
      await stage.cluster.kill(id);
      await stage.start(id);
      return [{ cause: "Crashed", nodes: [id], from, to: Date.now() }];
    },
  },
  {
    name: "rolling-restart",
    summary: "all nodes are restarted gracefully, one at a time",
    async inject(stage) {
      const from = Date.now();
      for (const id of stage.cluster.ids) {
        await stage.leader();
        await stage.cluster.stop(id);
        await stage.start(id);
      }
      return [{ cause: "Restarted", nodes: stage.cluster.ids, from, to: Date.now() }];
    },
  },
  {
    name: "hand-over",
    summary: "an operator transfers leadership",
    async inject(stage) {
      const [leader, to] = [await stage.leader(), await stage.follower()];
      const from = Date.now();
      const response = await fetch(`http://${stage.cluster.locationOf(leader).http}/transfer`, {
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
    async inject(stage) {
      const leader = await stage.leader();
      const from = Date.now();
      await flood(stage.cluster.locationOf(leader).resp, stage.between(4_000, 7_000));
      await stage.write(leader); // completes once the backlog has drained
      return [{ cause: "Overload", nodes: [leader], from, to: Date.now() }];
    },
  },
  {
    name: "down",
    summary: "a node is killed and never restarted",
    async inject(stage) {
      const id = stage.any(stage.cluster.ids);
      const from = Date.now();
      await stage.cluster.kill(id);
      await stage.sleep(stage.between(4_000, 8_000));
      return [{ cause: "Down", nodes: [id], from, to: null }];
    },
  },
  {
    name: "old-data",
    summary: "a node is started with an old copy of its data",
    async inject(stage) {
      const id = await stage.follower();
      const { data } = stage.cluster.locationOf(id);
      cpSync(data, `${data}.old`, { recursive: true });
      await stage.sleep(stage.between(2_000, 4_000));
      const stopped = Date.now();
      await stage.cluster.stop(id);
      rmSync(data, { recursive: true });
      renameSync(`${data}.old`, data);
      await stage.start(id);
      const started = stage.startOf(id);
      await stage.sleep(4_000);
      return [
        { cause: "LostData", nodes: [id], ...started, to: null },
        { cause: "Restarted", nodes: [id], from: stopped, to: started.from, isMinor: true },
      ];
    },
  },
  {
    name: "lossy-link",
    summary: "the connection between two nodes breaks repeatedly, losing messages each time",
    async inject(stage) {
      const pair = [await stage.leader(), await stage.follower()];
      const from = Date.now();
      let to = from;
      for (let left = stage.any([5, 6, 7]); left > 0; left--) {
        const end = stage.injectLinkFault((from, to) => ({ isCut: pair.includes(from) && pair.includes(to) }));
        await stage.sleep(150);
        await end();
        to = Date.now();
        await stage.sleep(1_500);
      }
      return [{ cause: "LostMessages", nodes: pair, from, to }];
    },
  },
  {
    name: "poisoned",
    summary: "the leader sends a follower an invalid commit index, and the follower stops",
    async inject(stage) {
      const [leader, follower] = [await stage.leader(), await stage.follower()];
      const from = Date.now();
      const end = stage.injectMachineFault(leader, { misleads: follower });
      await stage.sleep(stage.between(3_000, 5_000));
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
    async inject(stage) {
      await stage.sleep(4_000);
      return [{ cause: "ClockDiffers", nodes: [2], ...stage.startOf(2), to: null }];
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

async function idle(stage: Parameters<Incident["inject"]>[0]): Promise<readonly ExpectedFinding[]> {
  await stage.sleep(stage.between(5_000, 9_000));
  return [];
}
