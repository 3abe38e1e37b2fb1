import { assertEquals, assertGreater, assertMatch, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { firstTermOfEpoch } from "../../../../effects/runtime/node/state/cluster_record.ts";
import { readLegacyMetadata } from "../../../../effects/runtime/node/state/legacy_records.ts";
import { memberChange, recordUpdateIn } from "../../../../effects/runtime/node/state/record_codec.ts";
import { SUPPORTED_VERSION } from "../../../../effects/runtime/node/state/cluster_versions.ts";
import { decodePeer } from "../../../../effects/runtime/node/state/profile.ts";
import { StartFailure } from "../../../../effects/runtime/node/contract/failures.ts";
import { writeAddresses } from "../../../../effects/wire/configuration.ts";
import { Writer } from "../../../../effects/wire/writer.ts";
import { left, right } from "../../../support/either.ts";
import { Fleet } from "./fleet.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

describe("versions", () => {
  it("a new cluster has its version before the first command, whenever its first leader crashes", LANDING, async () => {
    for (let ms = 0; ms <= 40; ms += 5) {
      for (const via of [0, 1]) {
        await using fleet = new Fleet(3);
        fleet.network.set({ minDelayMs: 10, maxDelayMs: 10 });
        for (const id of [1, 2, 3]) await fleet.start(id);
        const findLeader = () => [...fleet.nodes.values()].find((node) => node.status().role === "leader");
        await fleet.clock.runUntil(() => findLeader() !== undefined, 30_000);
        const first = findLeader()!.id;
        await fleet.clock.advance(ms);
        await fleet.stop(first);
        const node = [...fleet.nodes.values()][via];
        const written = node.propose(1, { timeoutMs: 20_000 });
        const version = await fleet.waitFor(written.then(right).then(() => node.status().clusterVersion));
        assertEquals(version, SUPPORTED_VERSION, `at node ${node.id}, after ${ms} ms`);
      }
    }
  });

  it("a member that stopped before the first election counts with the versions it reported", async () => {
    await using fleet = new Fleet(3);
    for (const id of [1, 2, 3]) await fleet.start(id, { appVersion: 1 });
    await fleet.clock.advance(300);
    for (const id of [1, 2, 3]) await fleet.stop(id);
    for (const id of [2, 3]) await fleet.start(id, { appVersion: 1 });
    await fleet.add(2, 1);
    const { appVersion, clusterVersion } = fleet.node(2).status();
    assertEquals([appVersion, clusterVersion], [1, SUPPORTED_VERSION]);
  });

  it("the application version waits for a member that is down, and then forbids downgrades", async () => {
    await using fleet = await Fleet.running(3, { appVersion: 1 });
    await fleet.stop(3);
    for (const id of [1, 2]) await fleet.restart(id, { appVersion: 2 });
    await fleet.leaders();
    assertEquals(fleet.node(1).status().appVersion, 1);
    await fleet.start(3, { appVersion: 2 });
    await fleet.clock.advance(1_000);
    assertEquals([1, 2, 3].map((id) => fleet.node(id).status().appVersion), [2, 2, 2]);
    await assertRejects(() => fleet.restart(3, { appVersion: 1 }), StartFailure, "requires application version 2");
    await fleet.start(4, { appVersion: 1 });
    await fleet.clock.advance(500);
    assertGreater(fleet.refusals(1), 0);
  });
});

describe("a membership change", LANDING, () => {
  for (const via of [1, 2]) {
    it(`that would lose the live quorum is refused at node ${via} unless forced`, async () => {
      await using fleet = await Fleet.running();
      fleet.isolate(3);
      for (const changes of [{ remove: [2] }, { learners: new Map([[2, "node-2"]]) }]) {
        assertMatch(JSON.stringify(left(await fleet.change(via, changes))), /InvalidChange.*would lose the quorum/);
      }
      assertEquals(await fleet.add(1, 1), 2);
      await fleet.change(via, { remove: [2], force: true });
      assertEquals(fleet.node(1).status().configuration.voters, [1, 3]);
    });
  }

  it("may remove a member that is down", async () => {
    await using fleet = await Fleet.running();
    await fleet.stop(3);
    assertEquals(right(await fleet.change(2, { remove: [3] })).voters, [1, 2]);
    assertEquals(fleet.node(1).status().removed, [3]);
  });

  it("accounts for a concurrent change", async () => {
    await using fleet = await Fleet.running(4);
    await fleet.stop(4);
    const results = await fleet.waitFor(Promise.all([2, 3].map((id) => fleet.node(1).changeMembers({ remove: [id] }))));
    assertEquals(results.map(({ _tag }) => _tag).sort(), ["Left", "Right"]);
    assertEquals(await fleet.add(1, 1), 2);
  });
});

describe("encodings", () => {
  it("an update is read in both forms, even with ids beyond the legacy offsets", () => {
    for (const id of [4, Date.UTC(2026), 2 ** 41 + 1, 2 ** 52]) {
      const update = {
        addresses: new Map([[id, "d:4"]]),
        promised: new Set([id]),
        incarnations: new Map([[id, "ab"]]),
      };
      assertEquals(recordUpdateIn(memberChange([], update).context), update);
      const legacy = new Writer();
      writeAddresses(legacy, new Map([[id, "d:4"], [2 ** 40 + id, ""], [2 ** 41 + id, "ab"]]));
      assertEquals(recordUpdateIn(legacy.copy()), update);
    }
  });

  it("a truncated update is empty, and a corrupt one never yields an invalid version", () => {
    const { context } = memberChange([], { version: 3, removed: new Set([2]) });
    for (let length = 2; length < context.length; length++) assertEquals(recordUpdateIn(context.slice(0, length)), {});
    for (let bit = 0; bit < 8 * context.length; bit++) {
      const { version = 0 } = recordUpdateIn(context.with(bit >> 3, context[bit >> 3] ^ (1 << (bit & 7))));
      assertEquals(Number.isSafeInteger(version), true);
    }
  });

  it("a malformed profile is rejected", () => {
    for (const profile of ["", "null", "{}", '{"version":"3"}', "[".repeat(4_000)]) {
      assertEquals(decodePeer({ id: 2, incarnation: "ab", address: O.none, minor: 3, profile }), undefined);
    }
  });

  it("an old peer table is unpacked", () => {
    const table = new Map([[0, "name"], [2, "ab"], [2 ** 40 + 1, "0000000000050005"], [
      2 ** 40 + 2,
      "000000000002cdef",
    ]]);
    assertEquals(readLegacyMetadata(table, 1), {
      name: "name",
      starts: 5,
      crashes: [3, 5],
      stoppedAt: null,
      peers: [{ id: 2, incarnation: "ab", session: "000000000002cdef" }],
    });
  });
});

describe("firstTermOfEpoch", () => {
  it("uses a margin if the clock is unset or behind", () => {
    assertEquals([firstTermOfEpoch(7, 100), firstTermOfEpoch(2e12, 1.9e12)], [7 + 1e9, 2e12 + 1e9]);
  });
});

describe("startNode", () => {
  it("names a missing or invalid setting", async () => {
    const invalid = [{ stateMachine: undefined }, { stateMachine: {} }, { storage: "data" }, { transport: null }, {
      appVersion: 1.5,
    }];
    for (const settings of invalid) {
      await assertRejects(() => new Fleet(1).start(1, settings as object), StartFailure, `\`${Object.keys(settings)}`);
    }
  });
});
