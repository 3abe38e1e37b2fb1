// What the shell tells `core/leadership` and the reducer about a node, and when. The node's components are stand-ins.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { LeadershipView, Peer } from "../../../../core/leadership/view.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { Leadership } from "../../../../effects/runtime/node/leadership/leadership.ts";
import { connectedMembers, leadershipView } from "../../../../effects/runtime/node/leadership/leadership_view.ts";
import { TIE_BREAKER_APP_VERSION } from "../../../../effects/runtime/node/state/cluster_versions.ts";
import { START, successor, table, TIMING, viewOf, WITH_LEARNERS } from "../../../core/leadership/views.ts";
import { entry, follower, leader, peer } from "../../../core/nodes.ts";

const LED = { lead: O.some(1) };

/** Node 2, an idle follower of node 1 in a healthy cluster. */
class Parts {
  /** The number of ticks that were not skipped. */
  decisions = 0;
  stepped: Message[] = [];
  work = { isPresent: true, lapsedAt: -Infinity, clockSteppedAt: -Infinity, waitingMs: 0 };
  links = new Map([1, 2, 3].map((id) => [id, { connected: true }]));
  versions = new Map([1, 3, 4].map((id) => [id, { appVersion: 1 }]));
  reports = new Map<number, object>();

  applier = { index: 1, corruption: null as string | null };
  clock = { now: () => START, date: () => 90_000 };
  cluster = { local: { metadata: { sawCluster: false } }, versionsOf: (id: number) => this.versions.get(id) };
  connections = { areWatched: false, canEndLease: false, isListening: false };
  delays = { syncingMs: 0, unappliedMs: 0, isRestoring: false, isIdle: true };
  disk = { isExcused: false, directory: { isLost: false } };
  engine = { node: follower(LED) as Node, step: (message: Message) => this.stepped.push(message), wake: () => {} };
  isLeaving = (_id: number): boolean => false;
  leaderWork = { measure: () => this.work, needsLease: false };
  logger = { log: () => {} };
  network = { track: () => {}, transport: { counters: () => this.links } };
  pauses = { latest: [] as LeadershipView["pauses"], endedAt: -Infinity };
  probes = {
    timing: TIMING,
    peers: viewOf({ id: 2 }).peers as ReadonlyMap<number, Peer>,
    reportOf: (id: number) => this.reports.get(id),
    lastContactMs: (id: number) => 10 * id,
    follow: () => this.decisions++,
  };
  settings = { appVersion: 1, leaderPriority: 0, leaseReads: false, waits: TIMING.waits };
  system = { cluster: { version: 6 } };
}

type Change = (parts: Parts) => unknown;

function changed(change: Change): Parts {
  const parts = new Parts();
  change(parts);
  return parts;
}

const viewAfter = (change: Change): LeadershipView => leadershipView(changed(change) as never, new Map());
const becomes = (node: Node): Change => (parts) => parts.engine.node = node;

/** The fields of `after` that differ from `before`. */
function difference(before: object, after: object): object {
  const differs = ([name, value]: [string, unknown]): boolean =>
    JSON.stringify(value) !== JSON.stringify(Reflect.get(before, name));
  return Object.fromEntries(Object.entries(after).filter(differs));
}

Deno.test("the view of an idle follower", () => {
  const scene = { id: 2, term: 2, following: O.some(1), condition: { applied: 1 }, work: { isPresent: true } };
  assertEquals(viewAfter(() => {}), viewOf(scene));
});

const flat = ({ condition, work, ...view }: LeadershipView): object => ({ ...view, ...condition, ...work });
const PAUSES = [{ ms: 700, at: START }];

table(
  "each measurement reaches the view",
  (change: Change) => difference(flat(viewAfter(() => {})), flat(viewAfter(change))),
  [
    ["an fsync", (p) => p.delays.syncingMs = 5, { syncingMs: 5 }],
    ["waiting entries", (p) => p.delays.unappliedMs = 6, { unappliedMs: 6 }],
    ["a lagging state machine", (p) => p.applier.index = 0, { applied: 0, hasAppliedDurable: false }],
    ["committed entries that are not durable", becomes(follower({ ...LED, commit: 2 })), {}],
    ["a restore", (p) => p.delays.isRestoring = true, { isImpaired: true }],
    ["corruption", becomes(follower({ ...LED, status: { corrupt: true } })), { isImpaired: true }],
    ["a full disk", (p) => p.disk.isExcused = true, { isImpaired: true, isDiskFull: true }],
    ["a recent stall", becomes(follower({ ...LED, election: { probationMs: 1 } })), { isOnProbation: true }],
    ["no leader", becomes(follower()), { following: O.none }],
    ["learners", becomes(follower({ ...LED, configuration: WITH_LEARNERS })), { configuration: WITH_LEARNERS }],
    ["a tie-breaker", (p) => p.settings.appVersion = TIE_BREAKER_APP_VERSION, { isTieBreaker: true }],
    ["a pause", (p) => p.pauses.latest = PAUSES, { pauses: PAUSES }],
    ["a lapsed lease", (p) => p.work.lapsedAt = 7, { lapsedAt: 7 }],
  ],
);

const NEW_LEADER = {
  hasAppliedOwnTerm: false,
  isTransferring: false,
  isChangingMembers: false,
  priority: 0,
  appVersion: 1,
};

function leadingOf(node: Node): object {
  const { following, leading } = viewAfter(becomes(node));
  const { connected, voters, ...rest } = O.toUndefined(leading)!;
  assertEquals([following, connected.map(({ id }) => id)], [O.none, [1, 3]]);
  assertEquals(voters.map(({ id, silentMs }) => [id, silentMs]), [[1, 10], [3, 30]]);
  return difference(NEW_LEADER, rest);
}

const OWN_ENTRY = { log: follower().log.append([entry(2, 2)]), commit: 2 };

table("the view of a leader", leadingOf, [
  ["a committed entry of its term", { ...leader({}, { pendingConfIndex: 1 }), ...OWN_ENTRY }, {}],
  ["an applied one", { ...leader(), ...OWN_ENTRY, applied: 2 }, { hasAppliedOwnTerm: true }],
  ["an unapplied change", { ...leader({}, { pendingConfIndex: 2 }), ...OWN_ENTRY }, { isChangingMembers: true }],
  ["a transfer", leader({}, { transfer: O.some({ transferee: 1, ticket: O.none }) }), { isTransferring: true }],
  ["a priority", leader({ status: { priority: 4 } }), { priority: 4 }],
]);

Deno.test("a leader sees each connected member as it is", () => {
  const parts = new Parts();
  const peers = [peer(1, { priority: 3 }), peer(3, { healthy: false })];
  parts.engine.node = leader({ configuration: WITH_LEARNERS, election: { peers } });
  parts.links.set(4, { connected: true }).set(5, { connected: false }).set(6, { connected: true });
  parts.versions.set(3, { appVersion: TIE_BREAKER_APP_VERSION });
  parts.reports.set(1, { job: { failures: { at: 0, ageMs: 10_000 } } }).set(4, {
    job: { failures: { at: 0, ageMs: 5 } },
  });
  parts.isLeaving = (id) => id === 4;
  assertEquals(connectedMembers(parts as never), [
    successor(1, { priority: 3, sinceJobFailedMs: 10_000 }),
    successor(3, { isHealthy: false, isTieBreaker: true, appVersion: TIE_BREAKER_APP_VERSION }),
    successor(4, { isHealthy: false, isLeaving: true, sinceJobFailedMs: 5 }),
  ]);
});

function wakes(change: Change): boolean {
  const parts = new Parts();
  const leadership = new Leadership(parts as never);
  leadership.tick(START);
  change(parts);
  leadership.tick(START + 100);
  return parts.decisions === 2;
}

table("what wakes the decision of an idle node", wakes, [
  ["nothing", () => {}, false],
  ["a write", (p) => p.delays.isIdle = false, true],
  ["a wait for a lease", (p) => p.work.waitingMs = 1, true],
  ["a lapsed lease", (p) => p.work.lapsedAt = START, true],
  ["not one that it has seen", (p) => p.work.lapsedAt = START - 1, false],
  ["a pause", (p) => p.pauses.endedAt = START, true],
  ["a new term", becomes(follower({ ...LED, term: 3 })), true],
  ["a lost leader", becomes(follower()), true],
  ["a full disk", (p) => p.disk.isExcused = true, true],
  ["a late probe", (p) => p.probes.peers = viewOf({ id: 2, 3: { ms: 181 } }).peers, true],
]);

function reported(change: Change): unknown {
  const parts = changed(change);
  const leadership = new Leadership({ ...parts, awaitsChosenState: () => false } as never);
  leadership.tick(START);
  leadership.report();
  return parts.stepped.map((message) => difference({ type: "OwnStatus", ...follower().election.status }, message));
}

table("what the reducer is told", reported, [
  ["nothing that it knows", () => {}, []],
  ["corruption", (p) => p.applier.corruption = "digest", [{ corrupt: true }]],
  ["a stall", (p) => p.delays.syncingMs = 4_000, [{ stalled: true }]],
  ["a full disk", (p) => p.disk.isExcused = true, [{ stalled: true }]],
  ["a priority", (p) => p.settings.leaderPriority = 2, [{ priority: 2 }]],
  ["an existing cluster", (p) => p.cluster.local.metadata.sawCluster = true, [{ type: "ClusterFound" }]],
  ["an open transport", (p) => p.connections.isListening = true, [{ connected: true }]],
  ["no use for a lease", (p) => p.connections.areWatched = true, [{ waivesLease: true }]],
  ["work needs one", (p) => p.connections.areWatched = p.leaderWork.needsLease = true, [{ needsLease: true }]],
  ["and so do lease reads", (p) => p.connections.areWatched = p.settings.leaseReads = true, []],
  ["a lease that a disconnect ends", (p) => p.connections.canEndLease = true, [{ leaseEndsOnDisconnect: true }]],
]);
