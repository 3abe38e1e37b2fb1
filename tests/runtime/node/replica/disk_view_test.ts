// What the shell tells `core/disk` about the members' disks, and when. The node's components are stand-ins.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../../core/configuration.ts";
import { DiskWatch } from "../../../../effects/runtime/node/replica/disk_space.ts";
import { abilitiesOf } from "../../../../effects/runtime/node/state/engine.ts";
import { table, WITH_LEARNERS } from "../../../core/leadership/views.ts";
import { entry, follower } from "../../../core/nodes.ts";

const space = (freeBytes: number) => ({ freeBytes, totalBytes: 1e9 });
const AMPLE = space(9e8);
const FULL = space(1e7);
const HEALTHY = { applied: 20, disk: AMPLE, isEligible: true, stalled: null as string | null };

/** Node 2 follows node 1 among three voters and two learners. */
class Parts {
  now = 1_000;
  own = AMPLE;
  reports = new Map([1, 3, 4, 5].map((id) => [id, HEALTHY]));
  silences = new Map([1, 3, 4, 5].map((id) => [id, id]));

  clock = { now: () => this.now };
  engine = { node: follower({ configuration: WITH_LEARNERS, lead: O.some(1), applied: 7, commit: 9 }) };
  identity = { id: 2 };
  journal = { recordOngoing: () => {}, poll: () => {} };
  logger = { log: () => {} };
  machine: object = { durability: { size: () => 4_000 } };
  persistence = { wantSync: () => {} };
  probes = {
    reportOf: (id: number) => this.reports.get(id),
    lastContactMs: (id: number) => this.silences.get(id),
    refresh: () => {},
  };
  storage = { space: () => this.own };
  abilities = abilitiesOf(this.machine, this.storage as never);
}

type Change = (parts: Parts, watch: DiskWatch) => unknown;

/** Assesses healthy disks, and ticks again after the change. */
function after(change: Change): DiskWatch {
  const parts = new Parts();
  const watch = new DiskWatch(parts as never);
  watch.tick();
  change(parts, watch);
  watch.tick();
  return watch;
}

const reports = (id: number, changes: Partial<typeof HEALTHY>): Change => (parts) =>
  parts.reports.set(id, { ...HEALTHY, ...changes });

Deno.test("the observation has each member's own report", () => {
  const watch = after(({ reports, silences }, watch) => {
    reports.set(3, { applied: 4, disk: FULL, isEligible: false, stalled: null });
    reports.set(4, { ...HEALTHY, stalled: "stateMachine" }).set(6, HEALTHY).delete(5);
    silences.delete(4);
    watch.written(30);
  });
  const healthy = { space: AMPLE, isStalled: false, isEligible: true, applied: 20 };
  assertEquals(watch.observe(), {
    now: 1_000,
    self: 2,
    leader: 1,
    configuration: WITH_LEARNERS,
    commit: 9,
    stateBytes: 4_000,
    writtenBytes: 30,
    reports: new Map([
      [1, { ...healthy, silentMs: 1 }],
      [2, { ...healthy, space: watch.own, silentMs: 0, applied: 7 }],
      [3, { ...healthy, space: FULL, silentMs: 3, isEligible: false, applied: 4 }],
      [4, { ...healthy, silentMs: Infinity, isStalled: true }],
    ]),
  });
});

Deno.test("the size of a state in memory is that of its snapshot", () => {
  const watch = after((parts) => parts.machine = {});
  watch.snapshotBytes = 77;
  assertEquals(watch.observe().stateBytes, 77);
});

const discards = (change: Change): boolean =>
  after(change).discardsStateFor({ from: 1, index: 20, lastIndex: 9, missingBytes: 100 });

table("the state is deleted for a snapshot, whatever the learners have", discards, [
  ["if another voter has a copy too", () => {}, true],
  ["not if that copy is corrupt", reports(3, { isEligible: false }), false],
  ["or stalled", reports(3, { stalled: "disk" }), false],
  ["or no newer", reports(3, { applied: 9 }), false],
  ["or silent", (parts) => parts.silences.set(3, 5_000), false],
  ["or unknown", (parts) => parts.reports.delete(3), false],
]);

const all = (...changes: Change[]): Change => (parts, watch) => changes.forEach((change) => change(parts, watch));
const FILL: Change = (parts) => parts.own = FULL;
const WRITE: Change = (_, watch) => watch.written(1);
const TICK: Change = (_, watch) => watch.tick();
const SHRINK: Change = (parts) => parts.engine.node = follower({ configuration: ofVoters(2, 3) });
const full = (id: number): Change => reports(id, { disk: FULL });

function verdict(change: Change): string {
  const { full, isExcused } = after(change);
  return isExcused ? "excused" : full.join();
}

table("the next tick notices a full disk", verdict, [
  ["from the voters' reports", all(full(1), full(3)), "1,3"],
  ["learners block nothing", all(full(3), full(4), full(5)), ""],
  ["after a change of members", all(full(3), TICK, SHRINK), "3"],
  ["not its own while idle", FILL, ""],
  ["but after a write", all(FILL, WRITE), "excused"],
  ["or after a while", all(FILL, (parts) => parts.now += 4_000), "excused"],
  ["learners excuse no voter", all(FILL, WRITE, full(3)), "2,3"],
]);

function postpones(change: Change): boolean {
  const append = { from: 1, to: 2, term: 2, prev: { index: 9, term: 2 }, entries: [entry(10, 2)], commit: 9 };
  return after(all(FILL, change, WRITE)).postpones({ type: "Append", ...append });
}

const DEMOTE: Change = (parts) => parts.engine.node = follower({ configuration: WITH_LEARNERS, id: 4 });

table("a full node postpones entries", postpones, [
  ["if the other voters have room", () => {}, true],
  ["not if they need it", full(3), false],
  ["always as a learner", all(full(1), full(3), DEMOTE), true],
]);
