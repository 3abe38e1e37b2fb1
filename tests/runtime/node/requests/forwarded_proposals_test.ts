import { assertEquals } from "@std/assert";
import { ForwardedProposals } from "../../../../effects/runtime/node/requests/forwarded_proposals.ts";
import { type Bytes, EMPTY_PROPOSAL, type Entry, entryAt, NO_BYTES, proposal } from "../../../../core/entry.ts";
import { writeStamp } from "../../../../effects/runtime/session/stamp.ts";
import { Waiter } from "../../../../effects/runtime/node/state/waiter.ts";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryTagger } from "../../../../effects/runtime/session/envelope.ts";

const DATA = Uint8Array.of(1, 2, 3);
const entry = (index: number, term: number, data: Bytes = Uint8Array.of(9)): Entry => ({
  ...proposal(data),
  index,
  term,
});

function batchInFlight(tagged: Bytes | null = null) {
  const forwarded = new ForwardedProposals<string>();
  const waiter = new Waiter<never>(1_000, E.right);
  const batch = [{ order: 1, proposal: proposal(DATA), waiter, trace: undefined, term: 2 }];
  forwarded.add(batch, { leader: 2, tagged, sentAt: 0, resend: () => {} });
  return { forwarded, batch };
}

Deno.test("a committed entry of a later term settles batches sent to the earlier leader", () => {
  const { forwarded, batch } = batchInFlight();
  assertEquals(forwarded.committed([entry(5, 2)]), []);
  assertEquals([forwarded.hasUnresolvedBefore(2), forwarded.hasUnresolvedBefore(3)], [false, true]);
  assertEquals(forwarded.committed([entry(6, 2), entry(7, 3)]), [batch]);
  assertEquals(forwarded.outcomeOf(batch), O.some(E.left("Replaced")));
  assertEquals([forwarded.delete(batch), forwarded.delete(batch)], [true, false]);
});

Deno.test("an untagged batch that may be in the earlier leader's log is not retried", () => {
  for (const data of [DATA, writeStamp({ time: 1, rememberMs: 1 }, DATA)]) {
    const { forwarded, batch } = batchInFlight();
    forwarded.committed([entry(5, 2, data)]);
    assertEquals(forwarded.committed([entry(6, 3, DATA)]), [batch]);
    assertEquals(forwarded.outcomeOf(batch), O.none, `the entry is ${data}`);
  }
  const { forwarded, batch } = batchInFlight();
  assertEquals(forwarded.skipped(2), []);
  assertEquals(forwarded.committed([entry(6, 3)]), [batch]);
  assertEquals(forwarded.outcomeOf(batch), O.none, "a snapshot has hidden entries");
});

Deno.test("a leader's no-op is not mistaken for a proposal that the leader emptied", () => {
  const cases = [[proposal(NO_BYTES), O.some(E.left("Replaced" as const))], [EMPTY_PROPOSAL, O.none]] as const;
  for (const [empty, outcome] of cases) {
    for (const tagged of [null, entryTagger(2, "0a1b2c3d")(DATA)]) {
      const { forwarded, batch } = batchInFlight(tagged);
      assertEquals(forwarded.committed([entryAt(empty, 5, 2), entry(6, 3)]), [batch]);
      assertEquals(forwarded.outcomeOf(batch), outcome, `${empty.type}, tag ${tagged}`);
    }
  }
});

Deno.test("an unanswered batch is located by its tag, not by another client's equal command", () => {
  const [tag, othersTag] = [2, 3].map((id) => entryTagger(id, "0a1b2c3d"));
  const [earlier, tagged] = [tag(DATA), tag(DATA)];
  const { forwarded, batch } = batchInFlight(tagged);
  assertEquals(forwarded.unanswered(batch, 0), []);
  assertEquals(forwarded.committed([entry(3, 2, DATA), entry(4, 2, earlier), entry(5, 2, othersTag(DATA))]), []);
  assertEquals(forwarded.committed([entry(6, 2, writeStamp({ time: 1, rememberMs: 1 }, tagged))]), [batch]);
  assertEquals(forwarded.outcomeOf(batch), O.some(E.right({ index: 6, term: 2 })));
});

Deno.test("an unanswered batch has an unknown outcome if its leader stays in office", () => {
  const { forwarded, batch } = batchInFlight(entryTagger(2, "0a1b2c3d")(DATA));
  assertEquals(forwarded.abandoned(() => true), [], "the response may still arrive");
  forwarded.unanswered(batch, 50);
  assertEquals(forwarded.abandoned(() => false), []);
  assertEquals(forwarded.abandoned((term, failedAt) => term === 2 && failedAt === 50), [batch]);
  assertEquals(forwarded.outcomeOf(batch), O.none);
});
