/**
 * Any state round-trips through both recording formats and then behaves like the original. States come from random
 * clusters plus random messages, and the test verifies that they cover every field's variants.
 */
import { assertEquals } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, NO_BYTES } from "../../core/entry.ts";
import { listInflights } from "../../core/inflights.ts";
import { type EntryType, type Inflights, Log, type Message, type Node, proposal, step } from "../../core/mod.ts";
import { NO_LEASE } from "../../core/roles.ts";
import { readRuns } from "../../effects/recording/run.ts";
import { exportLines } from "../../effects/recording/export_jsonl.ts";
import { hexadecimal } from "../../effects/wire/hash.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import { replayRecords } from "./records.ts";
import { stateHash } from "../../effects/recording/state_hash.ts";
import { readJsonLines } from "../../effects/recording/read_jsonl.ts";
import { canonical, hashOf } from "../core/properties/canonical.ts";
import { arbitraries } from "../core/properties/messages.ts";
import { NODE_PROFILES, schedules } from "../core/properties/schedule.ts";
import { LARGEST, nodeSetups } from "../core/properties/setups.ts";
import { idsOf } from "../../effects/host/pure_host.ts";
import { anyMessage } from "../wire/arbitraries.ts";
import { observable } from "../wire/round_trip.ts";
import { MESSAGES } from "../wire/samples.ts";
import type { NodeRunStep } from "./instant_cluster.ts";
import { nodeRunsOf, randomNodeRuns, record, recordsOn } from "./node_runs.ts";
import { follower, leader } from "../core/nodes.ts";
import { releaseTest, runsReleaseTests } from "../support/tiers.ts";

/** Tracks which variants each field has taken: present or absent, true or false, empty or not, or which tag. */
class VariantCoverage {
  readonly #seen = new Map<string, Set<string>>();

  see(path: string, value: unknown): void {
    if (typeof value === "boolean" || typeof value === "string") return this.#note(path, `${value}`);
    if (typeof value !== "object" || value === null) return;
    if (value instanceof Log) {
      const entries = value.slice(value.first, value.last.index);
      return this.see(path, { isCompacted: value.snapshot.index > 0, entries });
    }
    if (isInflights(value)) return this.see(path, listInflights(value).map(([index]) => index));
    if (Array.isArray(value) || value instanceof Uint8Array) {
      this.#note(path, value.length === 0 ? "[]" : "[…]");
      for (const element of value) this.see(`${path}[]`, element);
    } else if ("_tag" in value) {
      this.#note(path, "value" in value ? "some" : "none");
      if ("value" in value) this.see(path, value.value);
    } else {
      for (const [name, member] of Object.entries(value)) this.see(path === "" ? name : `${path}.${name}`, member);
    }
  }

  /** The fields for which only one of two variants was seen. */
  get halves(): readonly string[] {
    return this.all.filter((line) => /: (none|some|false|true|\[.?\])$/.test(line));
  }

  /** The string fields and their observed values. */
  get names(): readonly string[] {
    return this.all.filter((line) => !/: (none|some|false|true|\[.?\])(, |$)/.test(line));
  }

  get all(): readonly string[] {
    return [...this.#seen].map(([path, forms]) => `${path}: ${[...forms].sort().join(", ")}`).sort();
  }

  #note(path: string, form: string): void {
    this.#seen.set(path, (this.#seen.get(path) ?? new Set()).add(form));
  }
}

function isInflights(value: object): value is Inflights {
  return "front" in value && "back" in value;
}

/** Runs with the rules of a running node, which have leases, promises and successors. */
const RULED_RUNS = NODE_PROFILES.flatMap((profile) =>
  fc.sample(fc.tuple(nodeSetups, schedules(profile, 60)), { seed: 1, numRuns: runsReleaseTests ? 20 : 1 })
).flatMap(([setup, actions]) => nodeRunsOf(setup, actions));

/** Random runs never ask for short promises. */
const WITH_SHORT_PROMISES: readonly Node[] = [
  follower({ election: { shortPromise: { to: 1, remainingMs: 12.5, isRenewed: false } } }),
  leader({ status: { leaseEndsOnDisconnect: true, hasLongTimeout: true } }, {
    lease: { ...NO_LEASE, reopenings: [{ peer: 3, position: 7 }] },
  }),
];

/** One state of each kind, so that rare kinds are sampled as often as common ones. Every long run needs all kinds. */
const POOL: readonly Node[] = [
  ...new Map(
    [...randomNodeRuns(runsReleaseTests ? 150 : 1, 60).flat(), ...RULED_RUNS].flatMap(({ steps }) => steps)
      .map(({ after }) => [kindOf(after), after]),
  ).values(),
];

/** A state and its next inputs. */
interface Case {
  readonly node: Node;
  readonly messages: readonly Message[];
}

/**
 * States after further random messages, whose terms and indexes are chosen near the state's so that they are accepted.
 */
const cases: fc.Arbitrary<Case> = fc.tuple(fc.constantFrom(...POOL), fc.boolean()).chain(([first, lenient]) => {
  const { applied, commit, configuration, id, log, term } = first;
  const number = fc.constantFrom(
    ...[term, term, term, term + 1, commit, commit + 1, applied, log.last.index, log.last.term, id, 0],
    ...configuration.members,
  );
  const header = { from: id + 1, to: id, term };
  const snapshot = fc.nat({ max: 2 }).map((by): Message => {
    const ids = idsOf(configuration);
    const learners = by > 0 ? [...ids.learners, LARGEST + 1] : ids.learners;
    const joint = by === 2 && { votersOutgoing: [id, LARGEST + 2], learnersNext: [LARGEST + 2], autoLeave: true };
    const snapshot = { index: log.last.index + 1 + by, term, configuration: { ...ids, learners, ...joint } };
    return { type: "InstallSnapshot", ...header, snapshot: { ...snapshot, data: new Uint8Array(by) } };
  });
  const append = fc.constantFrom<EntryType>("normal", "confChange", "confChangeV2", "empty").map((type): Message => {
    const entries = [entryAt(proposal(NO_BYTES, type), log.last.index + 1, term)];
    return { type: "Append", ...header, prev: log.last, entries, commit };
  });
  const any = fc.oneof(...Object.values<fc.Arbitrary<Message>>(arbitraries(number)));
  const apt = fc.oneof(snapshot, append, { weight: 18, arbitrary: any });
  const start: Node = {
    ...first,
    options: { ...first.options, disableConfChangeValidation: lenient },
    // Random runs give every read a context, and rarely hold a forwarded read or defer a TimeoutNow.
    heldReads: first.heldReads.map((read) =>
      lenient ? { type: "ForwardedReadIndex", ...header, context: NO_BYTES } : read
    ),
    election: { ...first.election, timeoutNow: lenient ? O.some({ from: id + 1, term }) : first.election.timeoutNow },
  };
  return fc.record({
    node: fc.array(apt, { maxLength: 5 }).map((heard) =>
      heard.reduce((before, message) => step(before, message)[0], start)
    ),
    messages: fc.array(fc.oneof({ weight: 3, arbitrary: apt }, { weight: 1, arbitrary: anyMessage }), {
      minLength: 1,
      maxLength: 6,
    }),
  });
});

releaseTest(
  "any state round-trips through both formats and continues identically",
  async () => {
    const [states, told, types] = [new VariantCoverage(), new VariantCoverage(), new Set<string>()];
    for (const node of WITH_SHORT_PROMISES) {
      states.see("", node);
      await assertRoundTrips(node, [{ type: "TimeElapsed", ms: 1, suspendedMs: 0 }]);
    }
    await fc.assert(
      fc.asyncProperty(cases, async ({ node, messages }) => {
        const isStable = node.stable === node.log.last.index;
        states.see("", { ...node, isStable, isApplied: node.applied === node.commit });
        for (const { type, ...members } of messages) {
          types.add(type);
          told.see(type, members);
        }
        await assertRoundTrips(node, messages);
      }),
      { seed: 1, numRuns: 800 },
    );
    assertOfEveryKind(states);
    assertEquals(types, new Set(Object.keys(MESSAGES)));
    assertOfEveryForm(told);
  },
);

async function assertRoundTrips(node: Node, messages: readonly Message[]): Promise<void> {
  const steps = future(node, messages);
  const binary = await recordsOn(await record([{ id: node.id, first: node, outbox: [], steps }], { msPerStep: 0 }));
  for (const records of [binary, await throughLines(binary)]) {
    const [run] = await readRuns([records]);
    const heard = run.inputs.map(({ message }) => message);
    assertEquals(observable(run.node), observable(node));
    assertEquals(canonical(heard), canonical(messages));
    assertEquals(hashesOf(run.node, future(run.node, heard)), hashesOf(node, steps));
    assertEquals((await replayRecords([records])).differences, []);
  }
}

/** Asserts that the sampled states covered both variants of every field. */
function assertOfEveryKind({ halves, names }: VariantCoverage): void {
  assertEquals(halves, [
    // The reducer omits these instead of storing false.
    "election.status.connected: true",
    "election.status.hasLongTimeout: true",
    "election.status.leaseEndsOnDisconnect: true",
    "election.status.waivesLease: true",
    "own.progress: […]",
    "pendingSnapshot.configuration.voters: […]",
  ]);
  assertEquals(names, [
    "heldReads[].type: ForwardedReadIndex, ReadIndex",
    "log.entries[].type: confChange, confChangeV2, empty, normal",
    "options.readOnlyOption: leaseBased, safe",
    "own.progress[].state: probe, replicate, snapshot",
    "own.reads.pending[].request.type: ForwardedReadIndex, ReadIndex",
    "own.succession.attempt.reason: LeaderImpaired",
    "role: candidate, follower, leader, preCandidate",
  ]);
}

/** Asserts the same coverage for messages. */
function assertOfEveryForm({ halves, names }: VariantCoverage): void {
  assertEquals(halves, []);
  assertEquals(names, [
    "Append.entries[].type: confChange, confChangeV2, empty, normal",
    "ApplyConfChange.change.changes[].type: addLearnerNode, addNode, removeNode, updateNode",
    "ApplyConfChange.change.transition: auto, jointExplicit, jointImplicit",
    "EntriesRecovered.entries[].type: confChange, confChangeV2, empty, normal",
    "ForwardedPropose.entries[].type: confChange, confChangeV2, empty, normal",
    "MessageIgnored.message.entries[].type: confChange, confChangeV2, empty, normal",
    "MessageIgnored.message.type: Append",
    "MessageIgnored.reason: Backlog, PeerRefused, PeerUnconfirmed, Unexpected",
    "Propose.entries[].type: confChange, confChangeV2, empty, normal",
  ]);
}

/** Classifies a state by its shape, ignoring numeric values. */
function kindOf({ configuration, election, heldReads, own, pendingSnapshot, role, vote }: Node): string {
  const forms = new VariantCoverage();
  forms.see("", {
    votersOutgoing: configuration.votersOutgoing,
    election,
    heldReads,
    own,
    pendingSnapshot,
    role,
    vote,
  });
  return forms.all.join();
}

function future(node: Node, messages: readonly Message[]): NodeRunStep[] {
  let before = node;
  return messages.map((message) => {
    const [after, outbox] = step(before, message);
    before = after;
    return { message, after, outbox };
  });
}

function hashesOf(node: Node, steps: readonly NodeRunStep[]): readonly string[] {
  const after = steps.map(({ after, outbox }) => `${hexadecimal(stateHash(after))} ${hashOf(outbox)}`);
  return [hexadecimal(stateHash(node)), ...after];
}

async function throughLines(records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
  return (await Array.fromAsync(readJsonLines("run.jsonl", exportLines([records])))).flat();
}
