import { assertEquals, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import {
  admit,
  adoptedLineage,
  hasCluster,
  type LocalView,
  reportedRemoval,
  reportsOldCopy,
  strangerOf,
} from "../../../core/forming/admission.ts";
import { type Handshake, type KnownPeer, knownPeer, type Profile } from "../../../core/forming/handshake.ts";
import { describeGap, describeRefusal } from "../../../effects/runtime/node/peers/refusals.ts";

const OURS = { id: "ours", origin: "", epoch: 0 };
const THEIRS = { lineage: { ...OURS, id: "theirs" } };
const UNNAMED = { lineage: { ...OURS, id: null } };

/** The second start of node 2. */
const KNOWN: KnownPeer = {
  ...{ incarnation: "disk", asOf: 10, session: "second", starts: 2, startToken: "b" },
  ...{ version: 6, appVersion: 1, durableIndex: 20, rolledBack: false },
};

type Local = Partial<Omit<LocalView, "metadata"> & LocalView["metadata"]> & { known?: Partial<KnownPeer> };

/** Node 1, which has applied 30 entries. */
function local({ known, ...more }: Local = {}): LocalView {
  const peers = new Map([[2, { ...KNOWN, ...known }]]);
  const metadata = { lineage: OURS, identifiedAt: 5, rolledBack: false, startTokens: ["own"], peers, ...more };
  const versions = { minVersion: 10, minAppVersion: 2 };
  return { id: 1, name: "name", members: [1, 2], applied: 30, isEmpty: false, ...versions, ...more, metadata };
}

/** The third start of node 2. */
function peer(profile: Partial<Profile> | null = {}, more: Partial<Handshake> = {}): Handshake {
  return {
    ...{ id: 2, incarnation: "disk", session: "third", last: 20, version: 10, starts: 3, ...more },
    profile: profile === null ? undefined : {
      ...{ version: 10, appVersion: 2, lineage: OURS, identifiedAt: 5, applied: 30, isEmpty: false, isRecorded: true },
      ...{ rolledBack: false, starts: 3, startTokens: ["c", "b", "a"], refusedToken: null, recipientRemoved: false },
      ...{ foundedAt: 0, term: 1, cluster: "name" },
      ...profile,
    },
  };
}

Deno.test("admission: who is refused", () => {
  const OTHER_DISK = { incarnation: "other" };
  const REFUSED = { rolledBack: true };
  const rows: readonly (readonly [string, Local, Handshake, string])[] = [
    ["a restarted member", {}, peer(), ""],
    ["anybody, by an old copy", REFUSED, peer(), "RolledBack 1"],
    ["another cluster id", {}, peer(THEIRS), "OtherHistory 2"],
    ["unless the peer is empty", {}, peer({ ...THEIRS, isEmpty: true }), ""],
    ["another origin", {}, peer({ lineage: { ...OURS, origin: "backup" } }), "OtherHistory 2"],
    ["no id before it was assigned", {}, peer({ ...UNNAMED, applied: 4 }), ""],
    ["no id afterwards", {}, peer({ ...UNNAMED, applied: 5 }), "OtherHistory 2"],
    ["the same on this side", UNNAMED, peer(), "OtherHistory 2"],
    ["no id on either side", UNNAMED, peer(UNNAMED), ""],
    ["an older cluster version", {}, peer({}, { version: 6 }), "Outdated 2"],
    ["an older application", {}, peer({ appVersion: 1 }), "Outdated 2"],
    ["another directory", {}, peer({}, OTHER_DISK), "LostData 2"],
    ["unless a newer record has it", {}, peer({ applied: 31 }, OTHER_DISK), ""],
    ["a newer record that lacks it", {}, peer({ applied: 31, isRecorded: false }, OTHER_DISK), "LostData 2"],
    ["a record from before the last meeting", { known: { asOf: 31 } }, peer({ applied: 31 }, OTHER_DISK), "LostData 2"],
    ["a peer that knows that it is old", {}, peer(REFUSED), "RolledBack 2"],
    ["a log that has become shorter", {}, peer({}, { last: 19 }), "RolledBack 2"],
    ["unless the process is the same", {}, peer({}, { last: 19, session: "second" }), ""],
    ["or is the first that this node meets", { known: { session: "" } }, peer({}, { last: 19 }), ""],
    ["or counts no starts", {}, peer(null, { last: 19, starts: 0 }), ""],
    ["a start that is counted twice", {}, peer({ startTokens: ["b"] }, { starts: 2 }), "RolledBack 2"],
    ["an older release's repeated start", { known: { startToken: "" } }, peer(null, { starts: 2 }), "RolledBack 2"],
    ["its next start", { known: { startToken: "" } }, peer(null), ""],
    ["or its upgrade", { known: { startToken: "" } }, peer(), ""],
    ["a copy that has restarted often enough", {}, peer({ startTokens: ["c", "x"] }), "RolledBack 2"],
    ["more starts than tokens", {}, peer({ startTokens: ["c"] }), ""],
    ["which do not lift a refusal", { known: REFUSED }, peer({ startTokens: ["c"] }), "RolledBack 2"],
    ["the right token does", { known: REFUSED }, peer(), ""],
  ];
  for (const [name, own, handshake, expected] of rows) {
    const refusal = O.toUndefined(admit(local(own), handshake).refusal);
    assertEquals(refusal ? `${refusal.code} ${refusal.node}` : "", expected, name);
  }
});

Deno.test("admission: a refusal names its cause and the remedy", () => {
  assertStringIncludes(
    describeGap({ kind: "cluster", actual: 10, required: 11 }),
    "version 10, but the cluster requires 11",
  );
  for (
    const [handshake, ...parts] of [
      [peer({ rolledBack: true }), "an old copy", "synced writes. Remove it from the cluster"],
      [peer({}, { incarnation: "other" }), "Node 2 has lost its data"],
      [peer(UNNAMED), "(cluster id not assigned yet) and node 1 (cluster id ours)", "Keep the", "under new ids"],
      [peer({}, { version: 9 }), "Upgrade every node to 0.17.0 first"],
      [peer({ appVersion: 1 }), "supports application version 1"],
    ] as const
  ) {
    for (const part of parts) {
      assertStringIncludes(describeRefusal(O.toUndefined(admit(local(), handshake).refusal)!, 1), part);
    }
  }
});

Deno.test("admission: what is stored", () => {
  const stored = (own: Local, handshake: Handshake) => admit(local(own), handshake).learned.peers?.get(2);
  const third = { ...KNOWN, session: "third", starts: 3, startToken: "c", version: 10, appVersion: 2, asOf: 30 };
  assertEquals(stored({ known: { rolledBack: true } }, peer()), third);
  assertEquals(stored({ members: [1] }, peer()), third);
  assertEquals(stored({}, peer(null, { session: undefined })), {
    ...third,
    session: "",
    startToken: "",
    appVersion: 0,
    asOf: 10,
  });
  assertEquals(stored({}, peer({}, { last: 19 })), { ...KNOWN, rolledBack: true });
  assertEquals(stored({}, peer({ applied: 31 }, { incarnation: "new" }))?.durableIndex, 0);
  assertEquals(stored({ peers: new Map() }, peer()), { ...third, durableIndex: 0 });
  assertEquals(stored({ peers: new Map(), members: [1] }, peer()), undefined);
  const unmet = { session: "", starts: 0, startToken: "", version: 0, appVersion: 0, durableIndex: 0 };
  assertEquals(knownPeer("disk", 10), { ...KNOWN, ...unmet });
  const foundedAt = (own?: number, theirs?: number) =>
    admit(local({ foundedAt: own }), peer({ foundedAt: theirs })).learned.foundedAt;
  assertEquals([foundedAt(5, 4), foundedAt(5, 5), foundedAt(5), foundedAt(undefined, 4)], [
    4,
    undefined,
    undefined,
    undefined,
  ]);
});

Deno.test("admission: what a handshake reveals", () => {
  const NEW = { applied: 0 };
  const clusters = [peer(UNNAMED), peer(NEW), peer(null, { last: 1 })];
  const none = [peer({ ...NEW, ...UNNAMED }), peer({ ...NEW, isEmpty: true }), peer(null, { last: undefined })];
  assertEquals([clusters.every(hasCluster), none.some(hasCluster)], [true, false]);

  const copies = [peer({ refusedToken: "own" }), peer({ refusedToken: "earlier" }), peer(null)];
  assertEquals(copies.map((one) => reportsOldCopy(local(), one)), [true, false, false]);

  const removal = (profile: Partial<Profile> | null, removedAt = 0) =>
    O.toUndefined(reportedRemoval(local(), peer(profile && { recipientRemoved: true, ...profile }), removedAt));
  assertEquals([removal({}), removal({ cluster: "name" }, 30), removal({ recipientRemoved: false })], [
    true,
    true,
    false,
  ]);
  for (
    const unknown of [
      removal(null),
      removal({ applied: 29 }),
      removal({}, 31),
      removal(THEIRS),
      removal({ cluster: "other" }),
    ]
  ) {
    assertEquals(unknown, undefined);
  }

  const stranger = (own: Local, handshake: Handshake) => O.toUndefined(strangerOf(local(own), handshake))?.clusterId;
  assertEquals([stranger({}, peer()), stranger({}, peer(null))], [undefined, undefined]);
  assertEquals(stranger({}, peer(THEIRS)), O.some("theirs"));
  assertEquals([stranger({}, peer({ ...THEIRS, cluster: "other" })), stranger({ isEmpty: true }, peer(THEIRS))], [
    O.none,
    O.none,
  ]);
});

Deno.test("admission: only an empty node takes a peer's lineage", () => {
  const adopted = (own: Local, handshake: Handshake) => O.toUndefined(adoptedLineage(local(own), handshake));
  const EMPTY = { isEmpty: true, applied: 0 };
  assertEquals(adopted({ ...EMPTY, ...UNNAMED }, peer()), { lineage: OURS, identifiedAt: 5 });
  assertEquals(adopted(EMPTY, peer(THEIRS))?.lineage, THEIRS.lineage);
  assertEquals([adopted(EMPTY, peer()), adopted({}, peer(THEIRS))], [undefined, undefined]);
  for (const silent of [peer(null), peer({ isEmpty: true })]) {
    assertEquals(adopted({ ...EMPTY, ...UNNAMED }, silent), undefined);
  }
});
