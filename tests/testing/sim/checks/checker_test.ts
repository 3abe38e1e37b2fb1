// The client-visible checks, on fixed histories.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { checkAgainstReference } from "../../../../effects/testing/sim/checks/reference_machine.ts";
import { RealTimeOrderCheck } from "../../../../effects/testing/sim/checks/order.ts";
import type { Judgement } from "../../../../effects/testing/sim/checks/guarantees.ts";
import { checkAllReplies } from "../../../../effects/testing/sim/checks/checker.ts";
import type { ClientOperation, Read, Write } from "../../../../effects/testing/history/client_operation.ts";
import { Sequence } from "../../../../effects/testing/sim/checks/sequence.ts";
import { counter } from "../../../examples/counter.ts";

type Operation = ClientOperation<number, number, null, number>;
type Span = readonly [call: number, end: number | null];

const encode = counter().codec.reply.encode;

/** A write that adds `number` and returned `sum`, or no reply if `sum` is null. */
function write(
  number: number,
  [call, end]: Span,
  sum: number | null,
  session: string | null = null,
): Write<number, number> {
  return {
    type: "Write",
    number,
    client: number,
    manner: session === null ? "plain" : "session",
    session: session === null ? null : { name: session, sequence: number },
    command: number,
    call,
    return: end,
    ok: sum === null ? null : true,
    replies: sum === null ? [] : [{ node: 1, reply: sum, bytes: encode(sum) }],
  };
}

function read(number: number, [call, end]: Span, answer: number, from: number, to = from): Read<null, number> {
  const seen = { answer, from, to };
  return { type: "Read", number, client: number, node: 2, query: null, call, return: end, ok: true, seen };
}

interface Judged {
  readonly sequence: Sequence<number>;
  readonly violations: [Judgement, string][];
  readonly report: (check: Judgement, sentence: string) => void;
}

/** A sequence in which these operations were applied, in order. */
function applied(...numbers: readonly number[]): Judged {
  const violations: [Judgement, string][] = [];
  const report = (check: Judgement, sentence: string): void => void violations.push([check, sentence]);
  const sequence = new Sequence<number>(report);
  let sum = 0;
  for (const [count, operation] of numbers.entries()) {
    sum += operation;
    sequence.apply(count, { operation, command: operation, reply: encode(sum), index: count + 1, by: 1, time: 0 });
  }
  return { sequence, violations, report };
}

function order(operations: readonly Operation[], ...numbers: readonly number[]): readonly [Judgement, string][] {
  const { sequence, violations, report } = applied(...numbers);
  const order = new RealTimeOrderCheck<number, number, null, number>(sequence, report);
  const instants = operations.flatMap((operation) => [
    { at: operation.call, happens: () => order.called(operation) },
    { at: operation.return ?? Infinity, happens: () => operation.ok === true && order.answered(operation) },
  ]);
  for (const { happens } of instants.sort((a, b) => a.at - b.at)) happens();
  order.end(operations);
  return violations;
}

function told(operations: readonly Operation[], ...numbers: readonly number[]): readonly [Judgement, string][] {
  const { sequence, violations, report } = applied(...numbers);
  checkAllReplies(operations, sequence, report);
  return violations;
}

Deno.test("operations that overlap may be in any order", () => {
  const overlapping = [write(1, [0, 30], 3), write(2, [10, 20], 2), read(3, [5, 40], 0, 0)];
  assertEquals(order(overlapping, 2, 1), []);
});

Deno.test("an acknowledged command precedes commands invoked later", () => {
  const [[check, sentence]] = order([write(1, [0, 10], 3), write(2, [20, 30], 2)], 2, 1);
  assertEquals(check, "Real-Time Order");
  assertEquals(
    sentence,
    "operation 2 (client 2: 2) is command 1, although operation 1 (client 1: 1) was answered as command 2 before it was called",
  );
});

Deno.test("real-time order also applies to commands with an unknown outcome", () => {
  assertEquals(order([write(1, [0, 10], 3), write(2, [20, null], null)], 2, 1)[0][0], "Real-Time Order");
});

Deno.test("an unacknowledged command does not constrain later ones", () => {
  assertEquals(order([write(1, [0, null], null), write(2, [20, 30], 2)], 2, 1), []);
});

Deno.test("a read sees all writes acknowledged before it was invoked", () => {
  const [[check, sentence]] = order([write(1, [0, 10], 1), read(2, [20, 30], 0, 0)], 1);
  assertEquals(check, "Real-Time Order");
  assertStringIncludes(sentence, "saw only 0 commands");
});

Deno.test("a read sees what an earlier read has seen", () => {
  const reads = [write(1, [0, 100], 1), read(2, [10, 20], 1, 1), read(3, [30, 40], 0, 0)];
  assertEquals(order(reads, 1)[0][0], "Real-Time Order");
});

Deno.test("a command is ordered after everything that an earlier read saw", () => {
  const operations = [write(1, [0, null], null), read(2, [10, 20], 1, 1), write(3, [30, 40], 3)];
  assertEquals(order(operations, 3, 1)[0][0], "Real-Time Order");
});

Deno.test("a read that overlaps an apply may see either state", () => {
  assertEquals(order([write(1, [0, 10], 1), read(2, [20, 30], 1, 0, 1)], 1), []);
  assertEquals(order([write(1, [0, 100], 1), read(2, [20, 30], 1, 0, 1), read(3, [40, 50], 0, 0)], 1), []);
});

Deno.test("order is checked within each session only", () => {
  const both = [write(1, [0, 40], 3, "a"), write(2, [10, 30], 2, "a")];
  assertEquals(order(both, 2, 1)[0][0], "Session Order");
  assertEquals(order([both[0], write(2, [10, 30], 2, "b")], 2, 1), []);
});

Deno.test("every reply to a retried command must match", () => {
  const [first] = [write(1, [0, 10], 1)];
  const again = { ...first, replies: [...first.replies, { node: 3, reply: 9, bytes: encode(9) }] };
  assertEquals(told([first], 1), []);
  assertEquals(told([again], 1), [[
    "Right Replies",
    "node 3 replied 9 to operation 1 (client 1: 1), but the state machine gave a different reply",
  ]]);
});

Deno.test("an acknowledged command must be applied", () => {
  assertEquals(told([write(1, [0, 10], 1)])[0][0], "Lasting Writes");
});

Deno.test("a rejected command must not be applied, but one with an unknown outcome may", () => {
  const rejected = { ...write(1, [0, 10], null), ok: false };
  assertEquals(told([rejected], 1)[0][0], "Rejected Is Not Applied");
  assertEquals(told([rejected]), []);
  assertEquals(told([write(1, [0, null], null)], 1), []);
  assertEquals(told([write(1, [0, null], null)]), []);
});

Deno.test("matching replies from the reference machine pass", async () => {
  const { sequence: { commands }, report, violations } = applied(1, 2);
  await checkAgainstReference(
    counter(),
    commands,
    [read(3, [0, 1], 0, 0), read(4, [2, 3], 3, 2), read(5, [4, 5], 3, 1, 2)],
    report,
  );
  assertEquals(violations, []);
});

Deno.test("the reference machine sees the same log time as the cluster", async () => {
  const { report, sequence, violations } = applied(1);
  sequence.timePassed(1, 500);
  sequence.timePassed(0, 400); // a node that is behind the others
  let now = 0;
  const { apply, ...machine } = counter();
  const clock = {
    ...machine,
    apply(batch: Parameters<typeof apply>[0]) {
      now = batch.time ?? 0;
      return apply(batch);
    },
    query: () => now,
  };
  await checkAgainstReference(
    clock,
    sequence.commands,
    [read(2, [0, 1], 0, 1), read(3, [2, 3], 500, 1)],
    report,
    sequence.passed,
  );
  assertEquals([violations, now], [[], 500]);
});

Deno.test("a reply or answer that differs from the reference machine's fails", async () => {
  const { sequence: { commands }, report, violations } = applied(1, 2);
  await checkAgainstReference(
    counter(),
    [commands[0], { ...commands[1], reply: encode(4) }],
    [read(3, [0, 1], 2, 1)],
    report,
  );
  assertEquals(violations, [
    [
      "Same as One Machine",
      "operation 3 (client 3 reads null on node 2) returned 2 after 1 commands, but the reference machine answers 1",
    ],
    ["Same as One Machine", 'node 1 replied "4" to command 2, 2, but the reference machine replied "3"'],
  ]);
});

Deno.test("an answer that matches no state in its interval is reported once", async () => {
  const { sequence: { commands }, report, violations } = applied(1, 2);
  await checkAgainstReference(counter(), commands, [read(3, [0, 1], 7, 0, 2)], report);
  assertEquals(violations.map(([check]) => check), ["Same as One Machine"]);
});

Deno.test("all replicas apply the same commands with the same replies, and none is left out", () => {
  const { sequence, violations } = applied(1, 2);
  const second = sequence.commands[1];
  sequence.apply(1, { ...second, by: 2 });
  assertEquals(violations, []);
  sequence.apply(0, { ...second, by: 2 });
  sequence.apply(1, { ...second, reply: encode(4), by: 3 });
  sequence.apply(5, { ...second, by: 4 });
  assertEquals(violations, [
    ["Equal Replicas", "command 1 is 2 (operation 2) on node 2, but 1 (operation 1) on node 1"],
    ["Equal Replicas", 'node 3 replies "4" to command 2, 2 (operation 2), but node 1 replied "3"'],
    ["Equal Replicas", "node 4 applies command 6, but no node has applied the previous command"],
  ]);
});

Deno.test("log time is equal on all nodes and never decreases", () => {
  const { sequence, violations } = applied(1);
  const next = { operation: 2, command: 2, reply: encode(3), index: 2, by: 1, time: 10 };
  sequence.apply(1, next);
  sequence.apply(1, { ...next, by: 2 });
  assertEquals(violations, []);
  sequence.apply(1, { ...next, by: 2, time: 11 });
  sequence.apply(2, { ...next, operation: 3, time: 9 });
  assertEquals(violations, [
    ["Equal Replicas", "command 2 has log time 11 on node 2, but 10 on node 1"],
    ["Equal Replicas", "command 3 has log time 9 on node 1, which is before the previous command's 10"],
  ]);
});

Deno.test("an operation is applied once", () => {
  assertEquals(applied(1, 2, 1).violations, [
    ["Exactly Once", "node 1 applies 1 (operation 1) twice, as commands 1 and 3"],
  ]);
  const { sequence, violations } = applied(1, 2, 3);
  sequence.apply(2, { ...sequence.commands[0], by: 2 });
  assertEquals(violations, [["Exactly Once", "node 2 applies 1 (operation 1) twice, as commands 1 and 3"]]);
  assertEquals(applied(0, 0).violations, [], "what belongs to nobody may be there twice");
});

Deno.test("the same number of commands is applied up to the same index, wherever batches end", () => {
  const { sequence, violations } = applied(1, 2, 3);
  sequence.reached(1, 5, 1);
  sequence.reached(1, 9, 3);
  sequence.reached(2, 9, 3);
  sequence.reached(2, 7, 2);
  assertEquals([sequence.countAt(4), sequence.countAt(5), sequence.countAt(8), sequence.countAt(20)], [0, 1, 2, 3]);
  assertEquals(violations, []);
  sequence.reached(3, 7, 3);
  sequence.reached(3, 8, 1);
  assertEquals(violations.map(([check]) => check), ["Equal Replicas", "Equal Replicas"]);
});
