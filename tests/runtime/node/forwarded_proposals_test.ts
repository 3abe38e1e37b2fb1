import { assertEquals } from "@std/assert";
import { ForwardedProposals } from "../../../effects/runtime/node/clients/forwarded_proposals.ts";
import { type Bytes, type Entry, proposal } from "../../../core/entry.ts";
import { writeStamp } from "../../../effects/runtime/session/stamp.ts";
import { Waiter } from "../../../effects/runtime/node/clients/waiter.ts";
import * as E from "fp-ts/lib/Either.js";

const DATA = Uint8Array.of(1, 2, 3);
const entry = (index: number, term: number, data: Bytes = Uint8Array.of(9)): Entry => ({
  ...proposal(data),
  index,
  term,
});

function batchInFlight() {
  const forwarded = new ForwardedProposals<string>();
  const waiter = new Waiter<never>(1_000, E.right);
  const batch = [{ order: 1, proposal: proposal(DATA), waiter, trace: undefined, term: 2 }];
  forwarded.add(batch, 2);
  return { forwarded, batch };
}

Deno.test("a committed entry of a later term settles batches sent to the earlier leader", () => {
  const { forwarded, batch } = batchInFlight();
  assertEquals(forwarded.committed([entry(5, 2)]), []);
  assertEquals([forwarded.hasUnresolvedBefore(2), forwarded.hasUnresolvedBefore(3)], [false, true]);
  assertEquals(forwarded.committed([entry(6, 2), entry(7, 3)]), [batch]);
  assertEquals(forwarded.mayBeAppended(batch), false);
  assertEquals([forwarded.delete(batch), forwarded.delete(batch)], [true, false]);
});

Deno.test("a batch that may be in the earlier leader's log is not retried", () => {
  for (const data of [DATA, writeStamp({ time: 1, rememberMs: 1 }, DATA), new Uint8Array(0)]) {
    const { forwarded, batch } = batchInFlight();
    forwarded.committed([entry(5, 2, data)]);
    assertEquals(forwarded.committed([entry(6, 3, DATA)]), [batch]);
    assertEquals(forwarded.mayBeAppended(batch), true, `the entry is ${data}`);
  }
  const { forwarded, batch } = batchInFlight();
  assertEquals(forwarded.skipped(2), []);
  assertEquals(forwarded.committed([entry(6, 3)]), [batch]);
  assertEquals(forwarded.mayBeAppended(batch), true, "a snapshot has hidden entries");
});
