// The laws of what `/core` exports, in the states of random runs. A new export fails the last test until it has a law.
import { assert, assertEquals, assertGreater, assertThrows } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isDeepStrictEqual } from "node:util";
import { entryAt } from "../../../core/entry.ts";
import * as core from "../../../core/mod.ts";
import {
  bootstrap,
  campaign,
  changeConfiguration,
  type ConfChange,
  decodeConfChange,
  DEFAULT_OPTIONS,
  type Entry,
  grantVote,
  isConfChange,
  leaseMs,
  Log,
  type Message,
  NO_CHANGE,
  type Node,
  NODE_OPTIONS,
  ofVoters,
  options,
  type Outbox,
  proposal,
  proposeConfChange,
  type RequestVote,
  start,
  step,
  tally,
  whyNoVote,
} from "../../../core/mod.ts";
import { Node as NodeCodec } from "../../../effects/recorder/node.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { BROKEN } from "./messages.ts";
import { budget } from "./run.ts";
import { anySchedule, NODE_PROFILES, schedules } from "./schedule.ts";
import { nodeSetups, setups } from "./setups.ts";
import { World } from "./world.ts";

interface Stepped {
  readonly before: Node;
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
}

const { seed, runs: RUNS } = budget(200, 10);

/** The steps of random runs, with etcd's rules and with those of a running node. */
function randomSteps(seed: number, runs: number): readonly Stepped[] {
  const steps: Stepped[] = [];
  const collect = {
    name: "collect",
    stepped: ({ after, before, message, outbox }: Stepped) => void steps.push({ before, message, after, outbox }),
  };
  const nodeSchedules = fc.oneof(...NODE_PROFILES.map((profile) => schedules(profile, 60)));
  for (const kind of [fc.tuple(setups, anySchedule(60)), fc.tuple(nodeSetups, nodeSchedules)]) {
    for (const [setup, actions] of fc.sample(kind, { seed, numRuns: runs })) {
      const world = new World(setup, [collect]);
      for (const action of actions) world.act(action);
    }
  }
  return steps;
}

let cachedSteps: readonly Stepped[] | undefined;
const allSteps = () => cachedSteps ??= randomSteps(seed, RUNS);

/** A sample of the reached states. Neighbors differ little. */
const states = () => allSteps().filter((_, i) => i % 11 === 0).map(({ after }) => after);

const covered = new Set<string>();

function law(names: readonly (keyof typeof core)[], title: string, test: () => void): void {
  for (const name of names) covered.add(name);
  landingTest(`law: ${title}`, test);
}

/** Both kinds of deep equality that users' tests use must hold. They differ in prototypes and getters. */
function assertSame(actual: unknown, expected: unknown): void {
  assertEquals(actual, expected);
  assertEquals(isDeepStrictEqual(actual, expected), true);
}

/** Requests from past, present, future and impossible terms, by candidates with all kinds of logs. */
function voteRequestsFor({ configuration, id, log, term }: Node): readonly RequestVote[] {
  const from = configuration.members.find((member) => member !== id) ?? id + 1;
  const terms = [0, term - 1, term, term + 1, term + 0.5, NaN, Number.MAX_SAFE_INTEGER];
  const lasts = [{ index: 0, term: 0 }, log.last];
  return terms.flatMap((term) =>
    lasts.flatMap((last) =>
      [false, true].map((transfer) => ({ type: "RequestVote", from, to: id, term, last, transfer } as const))
    )
  );
}

function isGranted(outbox: Outbox): boolean {
  const responses = outbox.flatMap((effect) => effect.type === "Persist" ? effect.then : []);
  return responses.some((response) => "granted" in response && response.granted);
}

law(["grantVote", "whyNoVote"], "a vote is granted exactly if step grants it, and gives the same node", () => {
  const outcomes = new Set<string>();
  for (const node of states()) {
    for (const request of voteRequestsFor(node)) {
      const [after, outbox] = step(node, request);
      const granted = grantVote(node, request);
      assertEquals(E.isRight(granted), isGranted(outbox), `a request of term ${request.term} in term ${node.term}`);
      assertEquals(whyNoVote(node, request), E.isLeft(granted) ? O.some(granted.left) : O.none);
      if (E.isRight(granted)) assertSame(granted.right, after);
      outcomes.add(E.isLeft(granted) ? granted.left.type : "granted");

      const preVote = { ...request, type: "RequestPreVote" } as const;
      assertEquals(O.isNone(whyNoVote(node, preVote)), isGranted(step(node, preVote)[1]));
    }
  }
  for (const outcome of ["granted", "StaleTerm", "InvalidTerm", "LeaderActive", "VotedForAnother", "LogBehind"]) {
    assert(outcomes.has(outcome), `no request had the outcome ${outcome}`);
  }
});

law(["campaign"], "campaign gives the node of step, or a reason exactly if step does not campaign", () => {
  for (const node of states()) {
    assertSame(E.getOrElseW(() => node)(campaign(node)), step(node, { type: "Campaign" })[0]);
    assertEquals(campaign(node), campaign(node, node.options.preVote ? "preVote" : "election"));
    if (node.role !== "follower") continue;
    const [after] = step(node, { type: "TimeoutNow", from: node.id + 1, to: node.id, term: node.term });
    const candidate = campaign(node, "transfer");
    assertEquals(E.isRight(candidate), after.role === "candidate");
    // Only `step` knows a `TimeoutNow` that had to wait.
    if (E.isRight(candidate)) assertSame({ ...candidate.right, election: after.election }, after);
  }
});

law(["tally"], "a candidate wins or loses exactly when tally says so", () => {
  let elections = 0;
  for (const { after, before, message } of allSteps()) {
    if (before.role !== "candidate" || message.type !== "RequestVoteResponse" || message.term !== before.term) continue;
    const outcome = O.toNullable(tally([...before.own, message], before.configuration));
    const isMember = before.configuration.members.includes(before.id);
    if (isMember) {
      assertEquals(after.role, outcome === null ? "candidate" : { won: "leader", lost: "follower" }[outcome]);
    }
    if (outcome === "won") elections++;
  }
  assertGreater(elections, 0);
});

law(["ofVoters"], "only a majority of distinct voters wins", () => {
  const ids = fc.array(fc.integer({ min: 1, max: 5 }), { maxLength: 6 });
  fc.assert(
    fc.property(ids, ids, (voters, supporters) => {
      const votes = supporters.map((from) => ({ from, granted: true }));
      const count = new Set(supporters.filter((id) => voters.includes(id))).size;
      const hasWon = O.toNullable(tally(votes, ofVoters(...voters))) === "won";
      assertEquals(hasWon, count > new Set(voters).size / 2);
    }),
    { seed },
  );
});

const changesWith = (ids: fc.Arbitrary<number>): fc.Arbitrary<ConfChange> =>
  fc.record({
    transition: fc.constantFrom("auto", "jointImplicit", "jointExplicit"),
    changes: fc.array(
      fc.record({ type: fc.constantFrom("addNode", "removeNode", "updateNode", "addLearnerNode"), id: ids }, {
        noNullPrototype: true,
      }),
      { maxLength: 3 },
    ),
    context: fc.uint8Array({ maxLength: 3 }),
  }, { noNullPrototype: true });

law(
  ["changeConfiguration", "NO_CHANGE"],
  "a change gives the configuration that step gives, or step reports a fault",
  () => {
    const changes = fc.sample(changesWith(fc.constantFrom(0, 1, 2, 3, 4, 9, -1)), { seed, numRuns: 50 });
    for (const [i, node] of states().entries()) {
      for (const change of [changes[i % changes.length], NO_CHANGE]) {
        const [after, outbox] = step(node, { type: "ApplyConfChange", change });
        const changed = changeConfiguration(node.configuration, change);
        assertEquals(E.isLeft(changed), outbox.at(0)?.type === "Fault");
        assertEquals(after.configuration, E.isRight(changed) ? changed.right.configuration : node.configuration);
        if (change === NO_CHANGE) assertEquals(after.configuration, node.configuration);
      }
    }
  },
);

law(["proposeConfChange", "decodeConfChange"], "a change decodes as it was proposed, or cannot be proposed", () => {
  const ids = fc.oneof(fc.nat(300), fc.maxSafeNat(), fc.constantFrom(...BROKEN));
  fc.assert(
    fc.property(changesWith(ids), (change) => {
      if (change.changes.some(({ id }) => BROKEN.includes(id))) {
        assertThrows(() => proposeConfChange(change), RangeError);
      } else assertEquals(decodeConfChange(proposeConfChange(change)), E.right(change));
    }),
    { seed },
  );
  for (const misspelled of [{ transition: "joint" }, { changes: [{ type: "addVoter", id: 4 }] }]) {
    assertThrows(() => proposeConfChange({ ...NO_CHANGE, ...misspelled } as ConfChange), RangeError);
  }
});

law(["proposal", "isConfChange"], "no command is taken for a change, whatever its bytes", () => {
  assertEquals(isConfChange(proposeConfChange(NO_CHANGE)), true);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 8 }), (bytes) => {
      assertEquals(isConfChange(proposal(bytes)), false);
      assertEquals(decodeConfChange(proposal(bytes)), E.left("NotAConfChange"));
    }),
    { seed },
  );
});

law(["leaseMs"], "step confirms a LeaseRead only within leaseMs", () => {
  const leaders = allSteps().map(({ after }) => after).filter(({ role }) => role === "leader");
  let confirmed = 0;
  // `map` passes an index too, which must not matter.
  for (const [i, ms] of leaders.map(leaseMs).entries()) {
    const confirms = (elapsedMs: number) => step(leaders[i], { type: "LeaseRead", ticket: 1, elapsedMs })[1].length > 0;
    assert(!confirms(ms), `a read is confirmed after all ${ms} ms`);
    if (!confirms(0)) continue;
    assert(confirms(Math.min(ms, 1e9) * 0.99), `a lease of ${ms} ms ends early`);
    confirmed++;
  }
  assertGreater(confirmed, 0);
});

law(["step"], "a leader confirms a read only at or after an entry of its own term", () => {
  for (const { after: node } of allSteps()) {
    if (node.role !== "leader") continue;
    const [, outbox] = step(node, { type: "ReadIndex", ticket: 1, context: new Uint8Array() });
    for (const effect of outbox) {
      if (effect.type === "ReadReady") assertEquals(node.log.termAt(effect.index), node.term);
    }
  }
});

law(["step"], "a state equals its copy through the Node codec, and the copy takes the same step", () => {
  for (const { after, before, message, outbox } of allSteps().filter((_, i) => i % 5 === 0)) {
    const copy = right(NodeCodec.decode(JSON.parse(JSON.stringify(NodeCodec.encode(before)))));
    assertSame(copy, before);
    assertSame(step(copy, message), [after, outbox]);
  }
});

law(["DEFAULT_OPTIONS", "NODE_OPTIONS"], "whatever two unrelated runs share is frozen", () => {
  const objectsIn = (value: unknown, found = new Set<object>()): Set<object> => {
    if (typeof value !== "object" || value === null || found.has(value) || value === O.none) return found;
    found.add(value);
    if (!ArrayBuffer.isView(value)) { for (const field of Object.values(value)) objectsIn(field, found); }
    return found;
  };
  // The harness reuses its inputs, so only what the reducer has added counts.
  const createdIn = (steps: readonly Stepped[]) =>
    objectsIn(steps.map(({ after, outbox }) => [after, outbox])).difference(objectsIn(steps.map((one) => one.message)));
  const shared = createdIn(randomSteps(1, 3)).intersection(createdIn(randomSteps(2, 3)));
  const exported = Object.values(core).flatMap((value) => [...objectsIn(value)]);
  assertGreater(shared.size, 5);
  assertEquals([...shared, ...exported].filter((one) => !Object.isFrozen(one)), []);
});

const entryOf = (index: number, term: number): Entry => entryAt(proposal(Uint8Array.of(index % 256)), index, term);

/** Appends, overwrites and compactions, near the boundaries of the log's chunks and blocks. */
const logHistories = fc.record({
  start: fc.constantFrom(0, 0, 5, 16, 4_070, 4_096, 2 ** 40 - 9),
  edits: fc.array(fc.record({ drop: fc.nat(20), add: fc.nat(40), compact: fc.nat(30) }), { maxLength: 6 }),
});

law(["Log"], "a log is its snapshot and its entries, however it was made, and knows no other index", () => {
  fc.assert(
    fc.property(logHistories, ({ edits, start }) => {
      let snapshot = { index: start, term: Math.min(start, 1) };
      let entries: Entry[] = [];
      let log = Log.after(snapshot);
      for (const [i, { add, compact, drop }] of edits.entries()) {
        const before = log;
        if (add > 0) entries = entries.slice(0, Math.max(entries.length - drop, 0));
        const added = Array.from({ length: add }, (_, k) => entryOf(snapshot.index + entries.length + 1 + k, i + 2));
        entries.push(...added);
        log = log.append(added);
        assertEquals(log.entriesSince(before), added);
        assertEquals(
          log.entriesSince(Log.of(before.snapshot, structuredClone(before.slice(before.first, before.lastIndex)))),
          added,
        );
        const last = entries.splice(0, compact).at(-1);
        if (last !== undefined) snapshot = { index: last.index, term: last.term };
        log = log.compact(snapshot.index);
        assertSame(log, Log.of(snapshot, entries));
      }
      assertHolds(log, snapshot, entries);
    }),
    { seed, numRuns: 5 * RUNS },
  );
});

function assertHolds(log: Log, snapshot: core.EntryId, entries: readonly Entry[]): void {
  const near = Array.from({ length: entries.length + 40 }, (_, i) => snapshot.index - 20 + i);
  for (const index of [...near, snapshot.index + 4_097, snapshot.index + 1.5, ...BROKEN]) {
    const entry = entries.find((one) => one.index === index);
    const id = index === snapshot.index ? snapshot : entry && { index, term: entry.term };
    assertEquals([log.knows(index), log.termAt(index)], [id !== undefined, id?.term ?? 0]);
    assertEquals(log.matches(index, id?.term ?? 0), id !== undefined);
    if (id === undefined) assertThrows(() => log.idAt(index), RangeError);
    else assertEquals(log.idAt(index), id);
    if (entry !== undefined) {
      assertEquals([log.at(index), log.slice(index, index), log.page(index, 0)], [entry, [entry], [entry]]);
      continue;
    }
    assertThrows(() => log.at(index), RangeError);
    assertThrows(() => log.slice(index, index), RangeError);
  }
  assertThrows(() => log.compact(log.lastIndex + 1), RangeError);
}

law(["Log", "start"], "a log with a gap returns no entry for another index, and no node starts with it", () => {
  for (const indexes of [[1, 3], [2, 3], [1, 2, 2], [0, 1], [1, 20]]) {
    const log = Log.of({ index: 0, term: 0 }, indexes.map((index) => entryOf(index, 1)));
    for (let index = 0; index <= 21; index++) if (log.has(index)) assertEquals(log.at(index).index, index);
    const durable = { hardState: O.none, log, snapshot: O.none, applied: 0, configuration: ofVoters(1) };
    assertEquals(left(start({ id: 1, options: DEFAULT_OPTIONS }, durable)).type, "LogHasGap");
  }
});

law(["start"], "a node starts with what it had stored, and with no impossible hard state", () => {
  for (const node of states()) {
    const { applied, commit, configuration, id, log, options, snapshot, term, vote } = node;
    if (applied < log.snapshot.index || !configuration.voters.length) continue; // a snapshot is being restored
    const startWith = (hardState: core.HardState) =>
      start({ id, options }, { hardState: O.some(hardState), log, snapshot, applied, configuration });
    const [started] = right(startWith({ term, vote, commit }));
    assertEquals([started.term, started.vote, started.commit, started.configuration], [
      term,
      vote,
      commit,
      configuration,
    ]);
    for (const broken of [{ term: NaN }, { commit: NaN }, { term: -1 }, { vote: O.some(1.5) }]) {
      assertEquals(left(startWith({ term, vote, commit, ...broken })).type, "InvalidHardState");
    }
  }
});

law(["bootstrap"], "a cluster has at least one voter, and none twice", () => {
  const errorOf = (voters: number[]) => left(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, voters));
  assertEquals(errorOf([]), { type: "InvalidConfiguration", error: "NoVoters" });
  assertEquals(errorOf([1, 1, 3]), { type: "DuplicateId", id: 1 });
  for (const id of [0, ...BROKEN]) assertEquals(errorOf([1, id]), { type: "InvalidConfiguration", error: "InvalidId" });
});

law(["options", "bootstrap"], "a node starts exactly with the options that options() accepts", () => {
  const values = [undefined, 0, 1, 20, -1, NaN, Infinity, true, "leaseBased"];
  for (const name of Object.keys(DEFAULT_OPTIONS)) {
    for (const value of values) {
      const given = { ...NODE_OPTIONS, checkQuorum: false, [name]: value };
      assertEquals(E.map((node: Node) => node.options)(bootstrap({ id: 1, options: given }, [1])), options(given));
    }
  }
});

Deno.test("every value that /core exports has a law", () => {
  assertEquals(Object.keys(core).filter((name) => !covered.has(name)), []);
});
