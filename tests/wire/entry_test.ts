// Entries, proposals, and the other parts that messages and records are made of.
import { assertEquals, assertMatch } from "@std/assert";
import fc from "fast-check";
import { entryAt, ORIGIN } from "../../core/entry.ts";
import {
  type ConfChange,
  type ConfigurationIds,
  type Entry,
  type EntryId,
  type EntryType,
  type HardState,
  type Proposal,
  proposal,
  type Snapshot,
} from "../../core/mod.ts";
import {
  encode,
  readConfChange,
  readConfiguration,
  readEntries,
  readEntry,
  readEntryId,
  readHardState,
  readProposal,
  readProposals,
  readSnapshot,
  writeConfChange,
  writeConfiguration,
  writeEntries,
  writeEntry,
  writeEntryId,
  writeHardState,
  writeProposal,
  writeProposals,
  writeSnapshot,
} from "../../effects/wire/mod.ts";
import { anyEntry, anyProposal, entryId, hardState, messages } from "./arbitraries.ts";
import { assertRefused, assertRoundTrip, type Codec } from "./round_trip.ts";
import { CHANGE, CONFIGURATION, ENTRIES, SNAPSHOT } from "./samples.ts";
import { times } from "../support/times.ts";
import { landingTest } from "../support/tiers.ts";

const TYPES: readonly EntryType[] = ["normal", "confChange", "confChangeV2", "empty"];

const behind = (before: EntryId): Codec<Entry> => ({
  write: (writer, entry) => writeEntry(writer, entry, before),
  read: (reader) => readEntry(reader, before),
});
const entries: Codec<readonly Entry[]> = { write: writeEntries, read: readEntries };
const anyProposals: Codec<readonly Proposal[]> = { write: writeProposals, read: readProposals };
const oneProposal: Codec<Proposal> = { write: writeProposal, read: readProposal };
const position: Codec<EntryId> = { write: writeEntryId, read: readEntryId };
const hardStates: Codec<HardState> = { write: writeHardState, read: readHardState };
const configurations: Codec<ConfigurationIds> = { write: writeConfiguration, read: readConfiguration };
const snapshots: Codec<Snapshot> = { write: writeSnapshot, read: readSnapshot };
const changes: Codec<ConfChange> = { write: writeConfChange, read: readConfChange };

landingTest("An entry", async (t) => {
  await t.step("round-trips after any position", () => {
    fc.assert(
      fc.property(anyEntry, entryId, (entry, before) => assertRoundTrip(behind(before), entry)),
      { seed: 1, numRuns: times(1000) },
    );
  });

  await t.step("has two bytes of overhead if it is consecutive and in the same term", () => {
    const before = { index: 5_000_000, term: 70_000 };
    for (const type of TYPES) {
      for (const length of [0, 1, 64, 127]) {
        const entry = entryAt(proposal(new Uint8Array(length), type), before.index + 1, before.term);
        assertRoundTrip(behind(before), entry);
        assertEquals(encode(entry, behind(before).write).length, 2 + length);
      }
    }
  });

  await t.step("stores its size only if it differs from the computed one", () => {
    for (
      const n of [1, 127, 128, 16_383, 16_384, 2 ** 21, 2 ** 28 - 1, 2 ** 28, 2 ** 35, 2 ** 42, 2 ** 49, 2 ** 53 - 2]
    ) {
      const computedSize = entryAt(proposal(Uint8Array.of(1)), n, n);
      const before = { index: n - 1, term: n };
      assertEquals(encode(computedSize, behind(before).write).length, 3, String(n));
      for (const size of [0, computedSize.size - 1, computedSize.size + 1]) {
        assertRoundTrip(behind(before), { ...computedSize, size });
      }
    }
  });

  await t.step("is rejected with a redundant field", () => {
    const before = { index: 6, term: 2 };
    const data = [1, 9];
    for (const flags of [4, 8, 16]) {
      const written = flags === 4 ? 7 : flags === 8 ? 2 : entryAt(proposal(Uint8Array.of(9)), 7, 2).size;
      const bytes = Uint8Array.of(flags, written, ...data);
      assertMatch(assertRefused(bytes, behind(before).read), /redundant field/);
    }
  });

  await t.step("is rejected beyond the maximum index", () => {
    const last = { index: Number.MAX_SAFE_INTEGER, term: 1 };
    for (const bytes of [[0, 0], [8, 2, 0]]) {
      assertMatch(assertRefused(Uint8Array.from(bytes), behind(last).read), /an index is too large/);
    }
  });

  await t.step("is rejected with unknown flags", () => {
    for (const flags of [32, 64, 128, 255]) {
      assertMatch(assertRefused(Uint8Array.of(flags, 0, 0, 0), behind(ORIGIN).read), /invalid entry flags/);
    }
  });
});

Deno.test("A list of entries", async (t) => {
  await t.step("round-trips, consecutive or not", () => {
    assertRoundTrip(entries, []);
    assertRoundTrip(entries, ENTRIES);
    assertRoundTrip(entries, ENTRIES.toReversed());
    fc.assert(fc.property(fc.array(anyEntry, { maxLength: 5 }), (list) => assertRoundTrip(entries, list)), {
      seed: 1,
      numRuns: times(500),
    });
  });

  await t.step("is rejected if its count exceeds the input", () => {
    assertMatch(assertRefused(Uint8Array.of(3, 0, 0, 0, 0, 0), entries.read), /3 elements do not fit/);
  });
});

Deno.test("A proposal", async (t) => {
  await t.step("round-trips, alone or in a list", () => {
    fc.assert(fc.property(anyProposal, (one) => assertRoundTrip(oneProposal, one)), { seed: 1, numRuns: times(1000) });
    fc.assert(
      fc.property(fc.array(anyProposal, { maxLength: 5 }), (list) => assertRoundTrip(anyProposals, list)),
      { seed: 1, numRuns: times(500) },
    );
  });

  await t.step("is rejected with a redundant size or unknown flags", () => {
    assertMatch(assertRefused(Uint8Array.of(16, 3, 1, 9), oneProposal.read), /redundant size/);
    for (const flags of [4, 8, 32]) {
      assertMatch(assertRefused(Uint8Array.of(flags, 1, 1, 9), oneProposal.read), /invalid proposal flags/);
    }
  });
});

Deno.test("Round trips of", async (t) => {
  await t.step("positions and hard states", () => {
    fc.assert(fc.property(entryId, (id) => assertRoundTrip(position, id)), { seed: 1, numRuns: times(300) });
    fc.assert(fc.property(hardState, (state) => assertRoundTrip(hardStates, state)), { seed: 1, numRuns: times(300) });
  });

  await t.step("configurations and snapshots", () => {
    assertRoundTrip(configurations, CONFIGURATION);
    assertRoundTrip(snapshots, SNAPSHOT);
    fc.assert(
      fc.property(messages.InstallSnapshot, ({ snapshot }) => {
        assertRoundTrip(snapshots, snapshot);
        assertRoundTrip(configurations, snapshot.configuration);
      }),
      { seed: 1, numRuns: times(500) },
    );
  });

  await t.step("configuration changes", () => {
    assertRoundTrip(changes, CHANGE);
    fc.assert(fc.property(messages.ApplyConfChange, ({ change }) => assertRoundTrip(changes, change)), {
      seed: 1,
      numRuns: times(500),
    });
    assertMatch(assertRefused(Uint8Array.of(3, 0, 0), changes.read), /unknown transition 3/);
    assertMatch(assertRefused(Uint8Array.of(0, 1, 4, 1, 0), changes.read), /unknown change 4/);
  });
});
