/** How recovery determines the last configuration. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../core/configuration.ts";
import { Log } from "../../../core/log.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { SystemRecord } from "../../../effects/machine/state_machine.ts";
import { SystemState } from "../../../effects/runtime/node/state/system_state.ts";
import {
  type KnownConfiguration,
  knownConfiguration,
  planRecovery,
  type RecoveryPlan,
} from "../../../effects/kv/operations/recover.ts";
import type { Problem } from "../../../effects/base/problem.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import type { Found, OpenStorage } from "../../../effects/runtime/storage/storage.ts";
import { right } from "../../support/either.ts";
import { entriesOf, persistOf, snapshotOf } from "../../runtime/storage/persists.ts";

const FIRST = new Map([[1, "a:1"], [2, "b:2"], [3, "c:3"]]);
const IDENTITY = { cluster: "00112233aabbccdd", id: 1, incarnation: "0123456789abcdef", members: FIRST };

const FOUND: Found = {
  identity: O.some(IDENTITY),
  hardState: O.none,
  log: Log.after(),
  snapshot: O.none,
  peers: new Map(),
  notices: [],
};

function voters(...ids: readonly number[]): ConfigurationIds {
  return { ...NO_MEMBERS, voters: ids };
}

function recordsOf(configuration: ConfigurationIds): readonly SystemRecord[] {
  const system = new SystemState();
  system.setMembers(configuration, { addresses: FIRST });
  return system.records();
}

Deno.test("the newest of the initial members, the snapshot and the store gives the configuration", () => {
  const old: Found = { ...FOUND, snapshot: O.some(snapshotOf(10, 2, 1, 2)) };
  const durable = (index: number, records = recordsOf(voters(3))) => O.some({ index, records });
  const cases: readonly (readonly [KnownConfiguration, number, ConfigurationIds])[] = [
    [knownConfiguration({ ...FOUND, identity: O.none }, O.none), 0, voters()],
    [knownConfiguration(FOUND, O.none), 0, voters(1, 2, 3)],
    [knownConfiguration(old, O.none), 10, voters(1, 2)],
    [knownConfiguration(FOUND, durable(0)), 0, voters(1, 2, 3)],
    [knownConfiguration(FOUND, durable(9)), 9, voters(3)],
    [knownConfiguration(old, durable(9)), 10, voters(1, 2)],
    [knownConfiguration(old, durable(11)), 11, voters(3)],
    [knownConfiguration(old, durable(11, [])), 10, voters(1, 2)],
    [knownConfiguration(old, durable(11, [{ key: "members", value: null }])), 10, voters(1, 2)],
  ];
  for (const [{ index, configuration }, at, expected] of cases) assertEquals([index, configuration], [at, expected]);
});

/** A storage with entries 6 to 8 and commit index 6. */
async function withStorage(work: (storage: OpenStorage) => void | Promise<void>): Promise<void> {
  const storage = right(await fileStorage("data", { disk: memoryDisk() }).open());
  await storage.identify(IDENTITY);
  storage.write([persistOf({ hardState: { term: 4, vote: O.none, commit: 6 }, entries: entriesOf(1, 8, 4) })]);
  await storage.sync();
  const log = Log.of({ index: 5, term: 4 }, entriesOf(6, 8, 4));
  await work({ ...storage, found: { ...storage.found, identity: O.some(IDENTITY), ...hardStateOf(6), log } });
  await storage.close();
}

/** Returns the plan or its error message. */
function planWith(storage: OpenStorage, known: KnownConfiguration): E.Either<string, RecoveryPlan> {
  return E.mapLeft(({ message }: Problem) => message)(planRecovery(storage, known));
}

function hardStateOf(commit: number): Pick<Found, "hardState"> {
  return { hardState: O.some({ term: 4, vote: O.none, commit }) };
}

Deno.test("the known configuration must lie within the log", () =>
  withStorage((storage) => {
    const plan = (index: number) => planWith(storage, { index, configuration: voters(1, 2, 3) });
    assertEquals(
      plan(4),
      E.left(
        "Cannot recover: the log is compacted up to index 5, but the membership is known only as of index 4. Check --store, or link the directory of a machine in SQLite to sqlite beside raft.",
      ),
    );
    assertEquals(plan(9), E.left("Cannot recover: the log ends at 8, but the state machine has applied index 9."));
    for (const [index, commit] of [[5, 6], [6, 6], [7, 7], [8, 8]]) {
      const planned = plan(index);
      assertEquals(E.isRight(planned) && [planned.right.commit, planned.right.last], [commit, 8]);
    }
  }));

Deno.test("a joint configuration is left, and a learner becomes a voter", () =>
  withStorage((storage) => {
    const planned = planWith(storage, {
      index: 8,
      configuration: { voters: [2], votersOutgoing: [2, 3], learners: [1], learnersNext: [], autoLeave: false },
    });
    assertEquals(E.isRight(planned) && [planned.right.removed, planned.right.entries.length], [[2, 3], 3]);
    const stranger = planWith(storage, { index: 8, configuration: voters(2, 3) });
    assertEquals(stranger, E.left("Cannot recover: node 1 was removed from its cluster."));
  }));
