// The views that the shell builds for the pure rules of forming. Each row changes the node, and lists every field of the
// view that must change with it.
import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../../core/entry.ts";
import { knownPeer, type Presence } from "../../../../core/forming/handshake.ts";
import { Log } from "../../../../core/log.ts";
import { seededRandom, StartFailure } from "../../../../effects/mod.ts";
import { NodeView, type NodeViewParts } from "../../../../effects/runtime/node/forming/node_view.ts";
import { reportOpened } from "../../../../effects/runtime/node/forming/start_over.ts";
import { LocalState } from "../../../../effects/runtime/node/peers/local_state.ts";
import { EMPTY_RECORD } from "../../../../effects/runtime/node/state/cluster_record.ts";
import {
  FEATURE_VERSIONS,
  MIN_PEER_VERSION,
  SUPPORTED_VERSION,
} from "../../../../effects/runtime/node/state/cluster_versions.ts";
import {
  encodeMetadata,
  loadMetadata,
  type NodeMetadata,
  peerTableWith,
} from "../../../../effects/runtime/node/state/metadata.ts";
import { encodeEnvelope } from "../../../../effects/runtime/session/envelope.ts";
import type { Found, OpenStorage } from "../../../../effects/runtime/storage/storage.ts";
import { A, B, C, listOf, placeOf, PROGRAM } from "../../../core/forming/fixtures.ts";

/** "maybe" turns out to change nothing once it is applied. A configuration change carries the bytes of a write. */
function logOf(...commands: ("write" | "noop" | "maybe" | "members")[]): Log {
  return Log.after().append(commands.map((name, i): Entry => {
    const command = new TextEncoder().encode(name === "members" ? "write" : name);
    const type = name === "members" ? "confChangeV2" : "normal";
    return { type, data: encodeEnvelope({ type: "Plain", command }), index: i + 1, term: 1, size: 0 };
  }));
}

const BLANK = loadMetadata({ hardState: O.none, identity: O.none, peers: new Map() });
const LINEAGE = { id: "ours", origin: "", epoch: 0 };
const IDENTITY = { cluster: "name", id: 1, incarnation: "one", members: listOf(A, B) };

/** Node 1 leads the voter 2 and the learner 3, which is not connected. */
const FACTS = {
  role: "leader",
  lead: O.some(1),
  term: 2,
  applied: 2,
  pendingConfIndex: 2,
  log: logOf("members", "noop"),
  lastAtStart: 0,
  votersOutgoing: [] as number[],
  addresses: listOf(A, B, C),
  record: {} as Partial<typeof EMPTY_RECORD>,
  metadata: {} as Partial<NodeMetadata>,
  transport: {} as object | null,
  presence: undefined as Presence | undefined,
  promotable: 0,
  alarms: [] as { code: string }[],
  isReadable: true,
  now: 100,
};

function nodeWith(changes: Partial<typeof FACTS>) {
  const facts = { ...FACTS, ...changes };
  const { addresses, applied, pendingConfIndex, votersOutgoing } = facts;
  const configuration = { voters: [1, 2], votersOutgoing, members: [...addresses.keys()] };
  const peers = new Map([[2, knownPeer("two", 0)]]);
  const metadata = {
    ...BLANK,
    startTokens: ["latest", "earlier"],
    lineage: LINEAGE,
    version: FEATURE_VERSIONS.presence,
    peers,
    ...facts.metadata,
  };
  const links = new Map([[2, { connected: true }], [3, { connected: false }]]);
  const syncs: (() => void)[] = [];
  const parts = {
    identity: IDENTITY,
    clock: { now: () => facts.now },
    settings: { appVersion: 4, random: seededRandom(1) },
    start: { metadata, last: facts.lastAtStart },
    applier: { index: applied },
    engine: { node: { ...facts, id: 1, configuration, own: { pendingConfIndex } } },
    system: { addresses, configuration, cluster: { ...EMPTY_RECORD, addresses, ...facts.record }, time: { now: 0 } },
    network: { transport: facts.transport && { address: "bound", counters: () => links, ...facts.transport } },
    membership: { isPromotable: (id: number) => id === facts.promotable },
    persistence: { wantSync: (then: () => void) => syncs.push(then) },
    journal: { alarms: () => facts.alarms },
    commands: {
      canReadState: () => facts.isReadable,
      isChange: (command: Uint8Array, isApplied: boolean) =>
        ({ write: true, noop: false, maybe: isApplied ? false : undefined })[new TextDecoder().decode(command)],
      countRequests: ({ length }: unknown[]) => length,
    },
  };
  const local = new LocalState(parts as never);
  const cluster = {
    local,
    epoch: metadata.lineage.epoch,
    version: local.version,
    heardAt: (id: number) => id === 2 ? 90 : -Infinity,
    presenceOf: (id: number) => id === 2 ? facts.presence : undefined,
    missesFounders: () => false,
    sentProfiles: 0,
    sendProfiles: (): number => cluster.sentProfiles++,
  };
  return { cluster, facts, local, parts, syncs, view: new NodeView({ ...parts, cluster } as unknown as NodeViewParts) };
}

/** Every field and getter, so that a new one fails these tests until it is listed. */
function fieldsOf(view: NodeView): object {
  const names = [...Object.keys(view), ...Object.getOwnPropertyNames(NodeView.prototype)];
  const entries = names.map((name) => [name, Reflect.get(view, name)]);
  return Object.fromEntries(entries.filter(([name, value]) => typeof value !== "function" && name !== "successor"));
}

const SELF = {
  id: 1,
  address: A,
  isVoter: true,
  isConnected: true,
  silentMs: 0,
  isPromotable: false,
  missesFounders: false,
  presence: O.none,
  ephemeralExpect: 0,
};
const VOTER = { ...SELF, id: 2, address: B, silentMs: 10 };
const LEARNER = {
  ...SELF,
  id: 3,
  address: C,
  isVoter: false,
  isConnected: false,
  silentMs: Infinity,
};
const ROSTER = { from: 1, voters: [1, 2], members: [1, 2, 3], highestId: 3 };
const LEAVING = { isYoung: false, isLeaving: true, dead: [] };

const ORDINARY: Partial<NodeView> = {
  id: 1,
  founders: listOf(A, B),
  incarnation: "one",
  cluster: "name",
  clusterId: O.some("ours"),
  foundedAt: 0,
  restoredAt: 0,
  boundAddress: "bound",
  canResolve: false,
  sawCluster: false,
  isEmpty: false,
  isOldCopy: false,
  isRemoved: false,
  hadTerms: true,
  terms: { current: 2, min: 0 },
  leader: O.some(1),
  isCurrent: true,
  isChangingMembers: false,
  isJoint: false,
  awaitsPromotion: false,
  uptimeMs: 0,
  startToken: "latest",
  canReadState: true,
  isEstablished: false,
  content: "Unchanged",
  requestCount: 1,
  members: [SELF, VOTER, LEARNER],
  incarnations: new Map([[2, "two"]]),
  declarations: [],
  removed: { ids: new Set(), upTo: 0 },
  highestId: 3,
  roster: ROSTER,
  minVersion: MIN_PEER_VERSION,
  minAppVersion: 0,
  supports: { ephemeralMembers: true, presence: true },
};

const BEHIND = { isCurrent: false, requestCount: 3 };
const NO_LOG = { log: logOf(), applied: 0, pendingConfIndex: 0 };
const highest = (highestId: number) => ({ highestId, roster: { ...ROSTER, highestId } });

const ROWS: readonly (readonly [string, Partial<typeof FACTS>, Partial<NodeView>])[] = [
  ["an ordinary leader", {}, {}],
  ["an applied write", { log: logOf("write", "members") }, { content: "Changed" }],
  ["an unapplied write", { log: logOf("noop", "noop", "write") }, { ...BEHIND, content: "Changed" }],
  ["an unapplied command of unknown effect", { log: logOf("noop", "noop", "maybe") }, {
    ...BEHIND,
    content: "Unknown",
  }],
  ["an applied one without effect", { log: logOf("members", "maybe") }, {}],
  ["a snapshot", { log: FACTS.log.compact(1) }, { content: "Changed" }],
  ["an empty log", NO_LOG, { isEmpty: true, isCurrent: false, requestCount: 0 }],
  ["a log that was lost", { ...NO_LOG, lastAtStart: 1 }, { isCurrent: false, requestCount: 0 }],
  ["no term", { term: 0 }, { hadTerms: false, terms: { current: 0, min: 0 } }],
  ["the first term", { term: 1, metadata: { minTerm: 9 } }, { terms: { current: 1, min: 9 } }],
  ["no leader", { role: "follower", lead: O.none }, { leader: O.none, isCurrent: false }],
  ["a pending change", { pendingConfIndex: 3 }, { isChangingMembers: true }],
  ["a follower", { role: "follower", lead: O.some(2), pendingConfIndex: 3 }, { leader: O.some(2) }],
  ["an outgoing voter", { votersOutgoing: [3] }, {
    isJoint: true,
    members: [SELF, VOTER, { ...LEARNER, isVoter: true }],
  }],
  ["a learner that has caught up", { promotable: 3 }, { members: [SELF, VOTER, { ...LEARNER, isPromotable: true }] }],
  ["its own promotion", { record: { promised: new Set([1]) } }, { awaitsPromotion: true }],
  ["another's promotion", { record: { promised: new Set([3]) } }, {}],
  ["an ephemeral member", { presence: LEAVING, record: { ephemeral: new Map([[2, 5]]) } }, {
    members: [SELF, { ...VOTER, presence: O.some(LEAVING), ephemeralExpect: 5 }, LEARNER],
  }],
  ["an ephemeral founder", {
    metadata: { peers: new Map([[2, { ...knownPeer("two", 0), appVersion: 1, ephemeralExpect: 3, version: 7 }]]) },
  }, { declarations: [{ incarnation: "two", appVersion: 1, ephemeralExpect: 3, version: 7 }] }],
  ["a removed member", { record: { removed: new Set([7]) } }, {
    removed: { ids: new Set([7]), upTo: 0 },
    ...highest(7),
  }],
  ["a removed ephemeral one", { record: { removedUpTo: 8 } }, { removed: { ids: new Set(), upTo: 8 }, ...highest(8) }],
  ["a founder whose removal is not recorded", { addresses: listOf(A) }, {
    members: [SELF],
    highestId: 2,
    roster: { ...ROSTER, members: [1], highestId: 2 },
  }],
  ["its own removal", { record: { addresses: new Map(), removedUpTo: 1 } }, {
    isRemoved: true,
    removed: { ids: new Set(), upTo: 1 },
  }],
  ["a release that cannot read the state", { isReadable: false }, { canReadState: false }],
  ["and has raised the alarm", { alarms: [{ code: "UnreadableState" }] }, { canReadState: false }],
  ["a node that has not applied its addition", { addresses: new Map([[2, B], [3, C]]) }, {
    canReadState: false,
    members: [VOTER, LEARNER],
    roster: { ...ROSTER, members: [2, 3] },
  }],
  ["an old copy", { metadata: { rolledBack: true } }, { isOldCopy: true }],
  ["a node that has met its cluster", { metadata: { sawCluster: true } }, { sawCluster: true }],
  ["an established one", { metadata: { isEstablished: true } }, { isEstablished: true }],
  ["a restored cluster", { metadata: { foundedAt: 5, lineage: { id: null, origin: "backup", epoch: 6 } } }, {
    clusterId: O.none,
    foundedAt: 5,
    restoredAt: 6,
  }],
  ["a finished rollout", { metadata: { appVersion: 3 } }, { minAppVersion: 3 }],
  ...[6, 7].map((version) =>
    [`cluster version ${version}`, { metadata: { version } }, {
      supports: { ephemeralMembers: version >= 7, presence: false },
    }] as const
  ),
  ["a transport with names", { transport: { resolve: () => {} } }, { canResolve: true }],
  ["one that is still opening", { transport: null }, {
    boundAddress: "",
    canResolve: true,
    members: [SELF, { ...VOTER, isConnected: false }, LEARNER],
  }],
];

Deno.test("the view of forming follows the node", () => {
  for (const [name, changes, expected] of ROWS) {
    assertEquals({ name, ...fieldsOf(nodeWith(changes).view) }, { name, ...ORDINARY, ...expected });
  }
});

Deno.test("the view of forming caches nothing that can change", () => {
  const { facts, parts, view } = nodeWith({ log: logOf("noop", "noop", "noop") });
  const { successor } = view;
  assertEquals([view.content, view.members[1].silentMs], ["Unchanged", 10]);
  parts.engine.node.log = logOf("noop", "noop", "write"); // a new leader has replaced the unapplied entry
  facts.now += 5;
  view.refreshed();
  assertEquals([view.content, view.content, view.members[1].silentMs, view.uptimeMs], ["Changed", "Changed", 15, 5]);
  assertEquals(view.successor, successor);
  assertNotEquals(successor, view.incarnation);
});

Deno.test("the roster shows only what is synced, and a leaver is then notified", () => {
  const { cluster, parts, syncs, view } = nodeWith({ presence: LEAVING });
  parts.system.addresses = listOf(A);
  view.syncRoster();
  parts.system.addresses = listOf(A, B);
  assertEquals([view.roster, cluster.sentProfiles], [ROSTER, 0]);
  syncs[0]();
  assertEquals([view.roster.members, cluster.sentProfiles], [[1], 1]);
});

Deno.test("the view of admission includes learners and proposed versions", () => {
  const { local } = nodeWith({ applied: 1, metadata: { appVersion: 1, version: 6 } });
  const expected = { id: 1, name: "name", metadata: local.metadata, members: [1, 2, 3], applied: 1, isEmpty: false };
  assertEquals(local.view, { ...expected, minVersion: 10, minAppVersion: 1 });
  local.require(11, 2);
  local.require(3);
  assertEquals(local.view, { ...expected, minVersion: 11, minAppVersion: 2 });
  for (local.removedAt of [1, 2]) assertEquals(local.isRemoved, local.removedAt === 2);
});

Deno.test("a profile describes the node to one recipient", () => {
  const metadata = { foundedAt: 5, identifiedAt: 1, rolledBack: true, starts: 3, startTokens: ["t"] };
  const { local } = nodeWith({ metadata, term: 6, record: { incarnations: listOf("one"), removed: new Set([7]) } });
  assertEquals(local.profile(7, "refused"), {
    ...metadata,
    version: SUPPORTED_VERSION,
    appVersion: 4,
    lineage: LINEAGE,
    cluster: "name",
    term: 6,
    applied: 2,
    isEmpty: false,
    isRecorded: true,
    refusedToken: "refused",
    recipientRemoved: true,
  });
  const { isRecorded, recipientRemoved } = nodeWith({ record: { incarnations: listOf("other") } }).local.profile(2);
  assertEquals([isRecorded, recipientRemoved], [false, false]);
});

Deno.test("forming learns what an opened directory holds", () => {
  const identity = { ...IDENTITY, members: listOf(A) };
  const open = (metadata: Partial<NodeMetadata>, more: Partial<Found> = {}): string => {
    const peers = new Map([[peerTableWith({})[0][0], encodeMetadata({ ...BLANK, lineage: LINEAGE, ...metadata })]]);
    const found = { hardState: O.none, identity: O.some(identity), log: FACTS.log, peers, ...more };
    const config = { ...PROGRAM, claim: O.some(placeOf(1, A, B, C)) };
    const storage = { found, write: () => {} } as unknown as OpenStorage;
    return reportOpened(config, storage, identity)[1].map(({ type }) => type).join();
  };
  const knows = (id: number) => ({ peers: new Map([[id, knownPeer("known", 0)]]) });
  assertEquals(open({ ...knows(2), sawCluster: true }), "AllowCampaign");
  assertEquals(open({}, { log: logOf() }), "Listen");
  assertEquals(open(knows(2), { log: logOf(), lost: { index: 1, term: 1 } }), "AllowCampaign");
  assertEquals(open({ ...knows(2), gaveWay: { clusterId: "before a recovery", message: "" } }), "AllowCampaign");
  assertThrows(() => open({ gaveWay: { clusterId: "ours", message: "" } }), StartFailure, "under a new id");
  assertThrows(() => open({ sawCluster: true }, { identity: O.none }), StartFailure, "under a new id");
});
