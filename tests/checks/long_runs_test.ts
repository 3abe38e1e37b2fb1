/** The checkers keep little of a long run, and still find what contradicts its beginning. */
import { assertEquals, assertStrictEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { entryAt } from "../../core/entry.ts";
import * as raft from "../../core/mod.ts";
import {
  type EntryFacts,
  entryFacts,
  NO_ENTRY_FACTS,
  withEntryFacts,
} from "../../effects/checks/safety/entry_table.ts";
import { checkLog, foldLog, Node, recordLog } from "../../effects/logs/public.ts";
import { SentMessages } from "../../effects/logs/check/sent_messages.ts";
import { hexadecimal } from "../../effects/wire/hash.ts";
import { payloadHash } from "../../effects/wire/left_out.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Records two nodes that never compact. Node 1 leads, and its entry at index `i + 2` is `command i;`. */
function recordRun(batches: number, batchSize: number) {
  const log = recordLog();
  const nodes = [1, 2].map((id) => right(raft.bootstrap({ id, options: raft.DEFAULT_OPTIONS }, [1, 2])));
  const run = (first: raft.Message): void => {
    const queue: [number, raft.Message][] = [[1, first]];
    for (const [id, message] of queue) {
      const [node, outbox] = log.step(nodes[id - 1], message);
      nodes[id - 1] = node;
      const route = (next: raft.Message): number => queue.push(["to" in next ? next.to : id, next]);
      for (const effect of outbox) {
        if (effect.type === "Send") route(effect.message);
        if (effect.type === "Persist") effect.then.forEach(route);
        if (effect.type === "Apply") route({ type: "Applied", index: effect.entries.at(-1)?.index ?? 0 });
      }
    }
  };
  run({ type: "Campaign" });
  for (let ticket = 0; ticket < batches; ticket++) {
    const texts = Array.from({ length: batchSize }, (_, i) => `command ${ticket * batchSize + i};`);
    run({ type: "Propose", ticket, entries: texts.map((text) => raft.proposal(encode(text))) });
  }
  return { lines: log.lines, nodes };
}

function messagesOf(...lines: readonly string[]): readonly string[] {
  return right(checkLog(lines)).violations.map(({ message }) => message);
}

releaseTest("a run with more entries than the checkers keep whole", async (t) => {
  const { lines, nodes } = recordRun(25, 100);
  const early = lines.find((line) => line.includes('"Append"') && line.includes("command 7;")) ?? "";
  const restart = (state: unknown): string => JSON.stringify({ node: 2, state });

  await t.step("accepts a very late duplicate, and a restart", () => {
    assertEquals(messagesOf(...lines, early, restart(Node.encode(nodes[1]))), []);
  });

  await t.step("fails a late message with other data, or one that was never sent", () => {
    assertEquals(messagesOf(...lines, early.replace("command 7;", "command 8;")), [
      "two entries at index 9 of term 1 have different data",
    ]);
    assertStringIncludes(messagesOf(...lines, early.replace('"commit":1', '"commit":0')).join(), "never sent");
  });

  await t.step("fails a restart with other data or another term in an early entry", () => {
    const edited = restart(Node.encode(nodes[1])).replace("command 7;", "command 8;");
    assertStringIncludes(messagesOf(...lines, edited).join(), "Log Matching: an earlier log had another entry");
    const replaced = restart({ term: 2, commit: 2, log: [{ term: 1 }, { term: 2 }] });
    assertStringIncludes(messagesOf(...lines, replaced).join(), "but the committed entry is 2/1");
  });

  await t.step("holds its later entries once for all nodes", () => {
    const folded = right(foldLog(lines));
    assertStrictEquals(folded.get(1)?.log.at(2_400), folded.get(2)?.log.at(2_400));
  });

  await t.step("shares the common prefix of stated logs, and keeps what differs", () => {
    const { log } = nodes[1];
    const shorter = raft.Log.of(log.snapshot, log.slice(1, 2_200));
    const replaced = shorter.append([entryAt(raft.proposal(encode("other")), 2_100, 2)]);
    for (const other of [log, shorter, replaced]) {
      const states = [nodes[0], { ...nodes[1], log: other, commit: 0, applied: 0, stable: 0 }].map(Node.encode);
      const folded = right(foldLog([JSON.stringify({ nodes: states })]));
      assertStrictEquals(folded.get(1)?.log.at(2_000), folded.get(2)?.log.at(2_000));
      assertEquals([...folded.values()].map(Node.encode), states);
    }
  });
});

releaseTest("a host that loses entries is named after more writes than are remembered", () => {
  const { lines } = recordRun(3_000, 1);
  const restart = JSON.stringify({ node: 2, state: { term: 1, vote: 1, log: [{ term: 1 }] } });
  const [hint] = right(checkLog([...lines, restart])).hints;
  assertEquals(hint.message, "node 2 restarts with a log that ends at index 1, but index 3001 was reported as stored");
});

describe("payloads that are logged by length and hash", () => {
  const hashed = (text: string): unknown => ({
    data: { length: text.length, of: hexadecimal(payloadHash(encode(text))) },
  });

  it("are compared in states and in messages, also with whole payloads", () => {
    const states = (...logs: readonly unknown[]): string =>
      JSON.stringify({ nodes: logs.map((entry, i) => ({ id: i + 1, term: 1, log: [entry] })) });
    const tick = '{"node":1,"type":"Tick"}';
    assertEquals(messagesOf(states(hashed("a"), hashed("a"), "a"), tick), []);
    assertStringIncludes(messagesOf(states(hashed("a"), hashed("b")), tick).join(), "1 bytes with hash");
    const append = (to: number, entry: unknown): string =>
      JSON.stringify({ type: "Append", from: 1, to, term: 1, entries: [entry] });
    assertEquals(messagesOf('{"nodes":[1,2,3]}', append(2, hashed("a")), append(3, "a")), []);
    assertEquals(messagesOf('{"nodes":[1,2,3]}', append(2, hashed("a")), append(3, hashed("b"))), [
      "two entries at index 1 of term 1 have different data",
    ]);
  });
});

describe("EntryTable", () => {
  it("agrees with Map, and earlier versions stay unchanged", () => {
    const index = fc.oneof({ weight: 9, arbitrary: fc.nat(400) }, fc.maxSafeNat());
    const facts: fc.Arbitrary<EntryFacts> = fc.record({
      line: fc.nat(),
      digest: fc.option(fc.integer()),
      previousTerm: fc.option(fc.nat(1)),
      receivers: fc.subarray([1, 2]),
    }, { noNullPrototype: true });
    const updates = fc.sample(fc.tuple(index, facts), { seed: 1, numRuns: 900 });
    const versions = [NO_ENTRY_FACTS];
    for (const [at, one] of updates) versions.push(withEntryFacts(versions[versions.length - 1], at, one));
    for (const count of [255, 256, 600, 900]) {
      const model = new Map(updates.slice(0, count));
      for (const [at] of updates) assertEquals(entryFacts(versions[count], at), model.get(at));
    }
  });
});

describe("SentMessages", () => {
  it("has exactly the messages that were added, across its tables", () => {
    const ack = (index: number): raft.PeerMessage => ({
      type: "AppendResponse",
      from: 2,
      to: 1,
      term: 1,
      index,
      hint: O.none,
    });
    const sent = new SentMessages();
    const indexes = Array.from({ length: 40_000 }, (_, i) => i);
    for (const index of indexes) if (index % 2 === 0) sent.add(ack(index));
    assertEquals(indexes.filter((index) => sent.has(ack(index)) !== (index % 2 === 0)), []);
  });
});
