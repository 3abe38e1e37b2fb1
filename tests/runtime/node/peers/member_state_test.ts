import { assertEquals, assertGreater, assertNotEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import { Log } from "../../../../core/log.ts";
import { clusterOf, identify } from "../../../../effects/runtime/node/state/identity.ts";
import { chunksOf, decodeRecords, SystemState } from "../../../../effects/runtime/node/state/system_state.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import type { Found } from "../../../../effects/runtime/storage/storage.ts";
import { left, right } from "../../../support/either.ts";

const MEMBERS = new Map([[1, "a:1"], [2, "b:2"], [3, "c:3"]]);
const EMPTY: Found = {
  identity: O.none,
  hardState: O.none,
  log: Log.after(),
  snapshot: O.none,
  peers: new Map(),
  notices: [],
};

Deno.test("the cluster name depends on the initial members but not on their order", () => {
  assertEquals(clusterOf(MEMBERS), clusterOf(new Map([...MEMBERS].reverse())));
  assertEquals(clusterOf(MEMBERS).length, 16);
  assertNotEquals(clusterOf(MEMBERS), clusterOf(new Map([...MEMBERS, [4, "d:4"]])));
});

Deno.test("a new data directory gets a permanent identity", () => {
  const random = seededRandom(1);
  const first = identify({ id: 1, members: MEMBERS, join: false }, EMPTY, random);
  assertEquals(E.isRight(first) && first.right.incarnation.length, 16);
  if (E.isLeft(first)) return;
  const found: Found = { ...EMPTY, identity: O.some(first.right) };
  assertEquals(identify({ id: 1, members: MEMBERS, join: false }, found, random), first);
});

Deno.test("a data directory of another node or cluster is rejected", () => {
  const random = seededRandom(1);
  const first = right(identify({ id: 1, members: MEMBERS, join: false }, EMPTY, random));
  const found: Found = { ...EMPTY, identity: O.some(first) };
  const other = left(identify({ id: 2, members: MEMBERS, join: false }, found, random));
  assertStringIncludes(other, "belongs to node 1");
  const differs = left(identify({ id: 1, members: new Map([[1, "a:1"]]), join: false }, found, random));
  assertStringIncludes(differs, "1=a:1,2=b:2,3=c:3");
});

Deno.test("join is required exactly for nodes that are not initial members", () => {
  const random = seededRandom(1);
  for (const [id, join, works] of [[1, false, true], [1, true, false], [4, false, false], [4, true, true]] as const) {
    assertEquals(E.isRight(identify({ id, members: MEMBERS, join }, EMPTY, random)), works, `${id} ${join}`);
  }
  left(identify({ id: 1, members: new Map(), join: false }, EMPTY, random));
});

Deno.test("the system state round-trips through multiple chunks", () => {
  const state = new SystemState();
  state.setMembers({ ...NO_MEMBERS, voters: [1, 2, 3] }, { addresses: MEMBERS });
  for (let index = 1; index <= 100; index++) state.sessions.judge({ type: "Open", nonce: new Uint8Array(8) }, index);
  const chunks = [...chunksOf(state.records(), 64)];
  assertGreater(chunks.length, 10);
  const copy = new SystemState();
  copy.restore(chunks.flatMap((chunk) => decodeRecords(chunk)));
  assertEquals([copy.configuration.voters, copy.addresses, copy.sessions.size], [[1, 2, 3], MEMBERS, 100]);
});

Deno.test("a pending promotion is kept until it happens or is cancelled", () => {
  const learning = { ...NO_MEMBERS, voters: [1], learners: [2, 3] };
  const state = new SystemState();
  state.setMembers(learning, { addresses: new Map([[2, "b:2"], [3, "c:3"]]), promised: new Set([2, 3]) });
  const copy = new SystemState();
  copy.restore(state.records());
  assertEquals(copy.cluster.promised, new Set([2, 3]));
  copy.setMembers(learning, { addresses: new Map([[3, "c:3"]]) });
  assertEquals(copy.cluster.promised, new Set([2]));
  copy.setMembers({ ...NO_MEMBERS, voters: [1, 2], learners: [3] }, {});
  assertEquals([copy.cluster.promised, copy.addresses.size], [new Set(), 2]);
});

Deno.test("a member's incarnation is kept until the member is removed", () => {
  const state = new SystemState();
  state.setMembers({ ...NO_MEMBERS, voters: [1, 2] }, {
    addresses: MEMBERS,
    incarnations: new Map([[1, "aa"], [2, "bb"]]),
  });
  const copy = new SystemState();
  copy.restore(state.records());
  assertEquals(copy.cluster.incarnations, new Map([[1, "aa"], [2, "bb"]]));
  copy.setMembers({ ...NO_MEMBERS, voters: [1] }, {});
  assertEquals(copy.cluster.incarnations, new Map([[1, "aa"]]));
});

Deno.test("a removed member's address is dropped", () => {
  const state = new SystemState();
  state.setMembers({ ...NO_MEMBERS, voters: [1, 2, 3] }, { addresses: MEMBERS });
  state.changes();
  state.setMembers({ ...NO_MEMBERS, voters: [1, 3] }, {});
  assertEquals([...state.addresses.keys()], [1, 3]);
  assertEquals(state.changes().map(({ key }) => key), ["members"]);
});
