// What `step` guarantees in a reachable state, whatever well-typed message a peer sends.
//
// Heartbeats, snapshots and false claims within the log are trusted, because the node cannot check them.
import { assert, assertEquals, AssertionError, assertMatch } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { entryAt } from "../../../core/entry.ts";
import { withEtcdTrust } from "../../../core/etcd_quirks.ts";
import { type Append, type Node, type Outbox, type PeerMessage, proposal, step } from "../../../core/mod.ts";
import { describeMessage, position } from "../../../effects/describe/describe.ts";
import { isPeerType, MESSAGE_TYPES } from "../../../effects/wire/message_table.ts";
import { arbitraries, BROKEN, HUGE } from "./messages.ts";
import { nodesOfEachRole } from "./pool.ts";
import { budget } from "./run.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

interface Stepped {
  readonly before: Node;
  readonly message: PeerMessage;
  readonly after: Node;
  readonly outbox: Outbox;
}

const GUARANTEES: Record<string, (stepped: Stepped) => void> = {
  "never lowers its term": ({ before, after }) => assert(after.term >= before.term, `the term is ${after.term}`),

  "never lowers its commit index": ({ before, after }) => {
    assert(after.commit >= before.commit && after.commit <= after.log.lastIndex, `the commit is ${after.commit}`);
  },

  "never changes a committed entry": ({ before, after }) => {
    for (let index = Math.max(before.log.first, after.log.first); index <= before.commit; index++) {
      assertEquals(after.log.at(index), before.log.at(index));
    }
  },

  "never changes its vote within a term": ({ before, after }) => {
    if (after.term <= before.term && O.isSome(before.vote)) assertEquals(after.vote, before.vote);
  },

  "never believes an acknowledgement beyond its log": ({ after }) => {
    if (after.role !== "leader") return;
    for (const { match } of after.own.progress) assert(match <= after.log.lastIndex, `a match index is ${match}`);
  },

  "never believes an acknowledgement of a read that it has not started": ({ after }) => {
    if (after.role !== "leader") return;
    const { acks, confirmed, pending } = after.own.reads;
    for (const ack of acks) assert(ack.position <= confirmed + pending.length, `read ${ack.position} is acknowledged`);
  },

  "acknowledges and commits only entries that it has compared": ({ before, message, after, outbox }) => {
    if (message.type !== "Append") return;
    const known = Math.max(before.commit, lastCompared(message, after));
    assert(after.commit <= known, `it commits ${after.commit}, but has compared only up to ${known}`);
    for (const response of outbox.flatMap((effect) => effect.type === "Persist" ? effect.then : [])) {
      if (response.type !== "AppendResponse" || O.isSome(response.hint)) continue;
      assert(response.index <= known, `it acknowledges ${response.index}, but has compared only up to ${known}`);
    }
  },
};

/** The guarantees that etcd-io/raft and releases up to 0.8.0 lack. */
const NEWER = [
  "never lowers its term",
  "never changes its vote within a term",
  "never believes an acknowledgement beyond its log",
  "never believes an acknowledgement of a read that it has not started",
  "acknowledges and commits only entries that it has compared",
];

const NODES = nodesOfEachRole(60);

describe("Whatever a peer sends, a node", LANDING, () => {
  for (const [name, check] of Object.entries(GUARANTEES)) {
    it(name, () => {
      const { seed, runs } = budget(20_000, 2_000);
      const failure = findFailure(NODES, check, seed, runs);
      if (failure !== null) throw new AssertionError(failure);
    });
  }
});

describe("The generator of peer messages shows that a node with etcd's trust breaks the guarantee that it", () => {
  const trusting = NODES.map((node) => ({ ...node, options: withEtcdTrust(node.options) }));
  for (const name of NEWER) {
    it(name, () => assertMatch(findFailure(trusting, GUARANTEES[name], 1, 2_000) ?? "", /AssertionError/));
  }
});

/** The highest index at which the message shows that the node's log equals the sender's (§5.3). */
function lastCompared({ prev, entries }: Append, { log }: Node): number {
  // An entry that is stored as it was sent equals the sender's, even if its term is NaN.
  const compared = [prev, ...entries]
    .filter(({ index, term }) => Number.isInteger(index) && log.knows(index) && Object.is(log.termAt(index), term));
  return Math.max(0, ...compared.map(({ index }) => index));
}

/** Describes the first sequence of messages that makes `step` throw or `check` fail. */
function findFailure(nodes: readonly Node[], check: (stepped: Stepped) => void, seed: number, numRuns: number) {
  const runs = fc.constantFrom(...nodes).chain((node) =>
    fc.tuple(fc.constant(node), fc.array(messagesFor(node), { minLength: 1, maxLength: 6 }))
  );
  const { counterexample, errorInstance } = fc.check(
    fc.property(runs, ([first, messages]) => {
      messages.reduce((before, message) => {
        const [after, outbox] = step(before, message);
        check({ before, message, after, outbox });
        return after;
      }, first);
    }),
    { seed, numRuns },
  );
  if (counterexample === null) return null;
  const [[{ commit, id, log, role, term }, messages]] = counterexample;
  const node = `A ${role} with id ${id}, term ${term}, commit ${commit} and a log up to ${position(log.last)} gets:`;
  return [node, ...messages.map((message) => describeMessage(message)), String(errorInstance)].join("\n");
}

const generators = new Map<string, fc.Arbitrary<PeerMessage>>();

/** Uniformly random messages rarely pass the checks of term and log, so most fields are drawn from the node's state. */
function messagesFor(node: Node): fc.Arbitrary<PeerMessage> {
  const { commit, configuration: { members }, id, log, term } = node;
  const known = Array.from({ length: log.length + 1 }, (_, i) => log.idAt(log.snapshot.index + i));
  const reads = node.role === "leader" ? node.own.reads.confirmed + node.own.reads.pending.length : 0;
  const key = JSON.stringify([commit, members, id, known, reads, term]);
  const cached = generators.get(key);
  if (cached !== undefined) return cached;
  const near = fc.constantFrom(...[0, commit, log.lastIndex, term].flatMap((n) => [n, n + 1, n + 2]));
  const number = mostly(near, fc.constantFrom(...HUGE, ...BROKEN));
  const anyType = arbitraries(number);
  const entryId = mostly(fc.constantFrom(...known), fc.record({ index: near, term: near }));
  // Each entry usually follows the previous one, so that a single wrong index is reached.
  const positions = fc.array(mostly(fc.constant(null), entryId, 2), { maxLength: 3 });
  const append = fc.tuple(entryId, positions, number).map(([prev, positions, commit]) => {
    const entries = positions.map((position, i) => {
      const index = prev.index + 1 + i;
      const at = position ?? { index, term: log.termAt(index) || term };
      return entryAt(proposal(Uint8Array.of(9)), at.index, at.term);
    });
    return { type: "Append", prev, entries, commit };
  });
  const acknowledgement = fc.nat(2).chain((ahead) =>
    fc.constantFrom<object>(
      { type: "AppendResponse", index: log.lastIndex + ahead, hint: O.none },
      { type: "HeartbeatResponse", read: O.some(reads + ahead) },
    )
  );
  const body = fc.oneof(
    append,
    append,
    acknowledgement,
    ...MESSAGE_TYPES.names.filter(isPeerType).map((type) => anyType[type]),
  );
  const header = fc.record({
    from: mostly(fc.constantFrom(id, ...members), number),
    to: mostly(fc.constant(id), number),
    term: mostly(fc.constantFrom(term, term, term + 1, 0), number),
  });
  const messages = fc.tuple(body, header).map(([body, header]) => ({ ...body, ...header }) as PeerMessage);
  generators.set(key, messages);
  return messages;
}

function mostly<A, B>(usual: fc.Arbitrary<A>, rare: fc.Arbitrary<B>, weight = 6): fc.Arbitrary<A | B> {
  return fc.oneof({ weight, arbitrary: usual }, { weight: 1, arbitrary: rare });
}
