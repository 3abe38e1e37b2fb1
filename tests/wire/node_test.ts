// Encoding of the reducer state.
import { assertEquals, assertMatch } from "@std/assert";
import fc from "fast-check";
import { entryAt } from "../../core/entry.ts";
import {
  DEFAULT_OPTIONS,
  Log,
  type Message,
  type Node,
  type Options,
  proposal,
  step,
  type Votes,
} from "../../core/mod.ts";
import {
  decode,
  encode,
  readLog,
  readNode,
  readOptions,
  writeLog,
  writeNode,
  writeOptions,
  Writer,
} from "../../effects/wire/mod.ts";
import { plausibleMessages } from "../core/properties/messages.ts";
import { nodesOfEachRole, ROLES } from "../core/properties/pool.ts";
import { right } from "../support/either.ts";
import { assertRefused, assertRoundTrip, type Codec, observable } from "./round_trip.ts";
import { ENTRIES, NODES } from "./samples.ts";
import { times } from "../support/times.ts";
import { landingTest } from "../support/tiers.ts";

const codec: Codec<Node> = { write: writeNode, read: readNode };
const logs: Codec<Log> = { write: writeLog, read: readLog };
const options: Codec<Options> = { write: writeOptions, read: readOptions };

const POOL = nodesOfEachRole(60);

landingTest("A node round-trips", async (t) => {
  for (const role of ROLES) {
    await t.step(`as a ${role}`, () => assertRoundTrip(codec, NODES[role]));
    await t.step(`as a ${role} from a running cluster`, () => {
      for (const node of POOL) if (node.role === role) assertRoundTrip(codec, node);
    });
  }

  await t.step("after arbitrary messages", () => {
    fc.assert(
      fc.property(fc.constantFrom(...POOL), fc.array(plausibleMessages(), { maxLength: 8 }), (first, messages) => {
        assertRoundTrip(codec, messages.reduce((node, message) => step(node, message)[0], first));
      }),
      { seed: 1, numRuns: times(1000) },
    );
  });

  await t.step("with its fields in the core's order", () => {
    for (const node of POOL) assertEquals(restored(node).configuration, node.configuration);
  });
});

landingTest("A decoded node", async (t) => {
  await t.step("behaves like the original", () => {
    fc.assert(
      fc.property(fc.constantFrom(...POOL), fc.array(plausibleMessages(), { maxLength: 8 }), recordOngoing),
      { seed: 2, numRuns: times(2000) },
    );
  });

  await t.step("shares memory with its input, but not with the original or a later encoding", () => {
    const bytes = encode(NODES.leader, writeNode);
    const [original, decoded] = [NODES.leader, right(decode(bytes, readNode))].map(({ log }) => log.at(1001).data);
    const expected = [...original];
    encode(new Uint8Array(bytes.length).fill(0xee), (writer, filler) => writer.bytes(filler));
    assertEquals([...decoded], expected);
    bytes.fill(0xff);
    assertEquals([[...original], decoded[0]], [expected, 0xff]);
  });
});

Deno.test("A node is refused", async (t) => {
  const bytes = encode(NODES.leader, writeNode);

  await t.step("with an unknown role", () => {
    assertMatch(assertRefused(Uint8Array.of(4, ...bytes.slice(1)), readNode), /unknown role 4/);
  });

  await t.step("with unsorted members", () => {
    const { configuration } = NODES.leader;
    for (const voters of [[200, 1, 3], [1, 1, 200]]) {
      const wrong = encode({ ...NODES.leader, configuration: { ...configuration, voters } }, writeNode);
      assertMatch(assertRefused(wrong, readNode), /not in ascending order/);
    }
  });

  await t.step("without the progress of every member", () => {
    const { own } = NODES.leader;
    const wrong = encode({ ...NODES.leader, own: { ...own, progress: own.progress.slice(1) } }, writeNode);
    assertMatch(assertRefused(wrong, readNode), /the progress of a member is missing/);
  });

  await t.step("if a held read is another kind of message", () => {
    const writer = new Writer();
    writeNode(writer, { ...NODES.follower, heldReads: [{ type: "ReadIndex", ticket: 1, context: new Uint8Array(0) }] });
    const copy = writer.copy();
    const last = copy.lastIndexOf(69);
    copy[last] = 70; // TransferLeader, which has the same length
    assertMatch(assertRefused(copy, readNode), /expected a read request/);
  });
});

Deno.test("A log round-trips", async (t) => {
  await t.step("empty, compacted, and with entries of all types", () => {
    for (const log of [Log.after(), Log.after({ index: 7, term: 3 }), Log.of({ index: 1000, term: 69 }, ENTRIES)]) {
      assertRoundTrip(logs, log);
    }
    assertRoundTrip(logs, Log.of({ index: 1000, term: 69 }, ENTRIES).compact(1003));
  });

  await t.step("at chunk boundaries", () => {
    for (const length of [1023, 1024, 1025, 2048, 5000]) {
      const entries = Array.from({ length }, (_, i) => entryAt(proposal(Uint8Array.of(i & 255)), i + 11, 1 + (i >> 9)));
      const log = Log.of({ index: 10, term: 1 }, entries);
      const again = right(decode(encode(log, writeLog), readLog));
      assertEquals(observable(again), observable(log));
      assertEquals(again.slice(11, 10 + length).length, length);
    }
  });

  await t.step("and is refused with a gap", () => {
    const bytes = Uint8Array.of(5, 1, 1, 4, 9, 0); // after (5, 1), one entry with the explicit index 9
    assertMatch(assertRefused(bytes, readLog), /the log has a gap before 9/);
  });
});

Deno.test("Options round-trip", async (t) => {
  await t.step("with and without limits", () => {
    assertRoundTrip(options, DEFAULT_OPTIONS);
    const limited = { maxSizePerMsg: 0, maxInflightBytes: 2 ** 40, maxUncommittedSize: 2 ** 33, maxInflightMsgs: 1 };
    assertRoundTrip(options, { ...DEFAULT_OPTIONS, ...limited });
    for (const flag of ["checkQuorum", "preVote", "disableProposalForwarding"] as const) {
      assertRoundTrip(options, { ...DEFAULT_OPTIONS, [flag]: true });
    }
    for (const flag of ["disableConfChangeValidation", "stepDownOnRemoval"] as const) {
      assertRoundTrip(options, { ...DEFAULT_OPTIONS, [flag]: true });
    }
    assertRoundTrip(options, { ...DEFAULT_OPTIONS, checkQuorum: true, readOnlyOption: "leaseBased" });
  });

  await t.step("and are rejected if invalid", () => {
    const wrong = encode({ ...DEFAULT_OPTIONS, maxSizePerMsg: NaN }, writeOptions);
    assertMatch(assertRefused(wrong, readOptions), /`maxSizePerMsg` must be/);
  });
});

Deno.test("The samples", async (t) => {
  await t.step("of leaders and candidates populate their optional state", () => {
    const votes: Votes = NODES.candidate.own;
    assertEquals(votes.length, 2);
    assertEquals(new Set(NODES.leader.own.progress.map(({ state }) => state)).size, 3);
    assertEquals(NODES.leader.own.progress.length, NODES.leader.configuration.members.length);
  });
});

function restored(node: Node): Node {
  return right(decode(encode(node, writeNode), readNode));
}

function recordOngoing(first: Node, messages: readonly Message[]): void {
  let [node, again] = [first, restored(first)];
  for (const message of messages) {
    const [after, outbox] = step(node, message);
    const [afterAgain, outboxAgain] = step(again, message);
    assertEquals(observable(outboxAgain), observable(outbox));
    assertEquals(observable(afterAgain), observable(after));
    [node, again] = [after, afterAgain];
  }
}
