// Marks must not harm a healthy node. `simulation_landing_test.ts` combines more situations at random.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as raft from "../../../../../effects/mod.ts";
import { loadMetadata, saveMetadata } from "../../../../../effects/runtime/node/state/metadata.ts";
import { right } from "../../../../support/either.ts";
import { fee, FOLDER, type Machine, type Options, PERIOD_MS, Service, storing } from "./service.ts";

/** Edits the stored marks of a stopped node, and returns them as they were. */
async function editMarks(service: Service, edit = (marks: unknown[][]): unknown => marks): Promise<unknown[][]> {
  const storage = right(
    await service.wait(raft.fileStorage(FOLDER, { disk: service.disk(1), clock: service.clock }).open()),
  );
  const metadata = loadMetadata(storage.found);
  const marks = (metadata.marks ?? []) as unknown[][];
  saveMetadata(storage, { ...metadata, marks: edit(marks) });
  await service.wait(storage.close());
  return marks;
}

Deno.test("an idle node writes nothing", async () => {
  await using service = new Service();
  let operations = 0;
  const onOperation = ({ type }: { type: string }) => void (/write|sync/.test(type) && operations++);
  service.disks.set(1, raft.memoryDisk({ onOperation }));
  for (const id of service.cluster.keys()) await service.start(id, fee(2));
  await service.write(3);
  await service.settle();
  assertGreater(operations, 0);
  operations = 0;
  await service.clock.advance(300_000);
  assertEquals(operations, 0);
});

Deno.test("a node stores its last marks, and takes one at a close", async () => {
  await using service = await Service.started(fee(2), { appVersion: 7 }, 1);
  await service.write(25, { gapMs: PERIOD_MS });
  const { applied, term } = service.node(1).status();
  await service.close(1);
  const marks = await editMarks(service);
  assertEquals(marks.map(([, , kind]) => kind), ["value", "value", "value"]);
  assertEquals(marks[2], [applied, term, "value", marks[2][3], 7]);
});

Deno.test("a node that is killed under load keeps the replies for retries", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  const propose = (n: number) => service.wait(service.node(1).propose(n, { idempotencyKey: `${n}` }));
  for (let n = 0; n < 40; n++) await propose(n).then(() => service.clock.advance(300));
  await service.kill(1);
  await service.start(1, fee(2));
  for (let n = 0; n < 40; n++) assertEquals(right(await propose(n)), null);
});

Deno.test("a node on a full disk stores no mark, and keeps running", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(3);
  const { applied } = service.node(1).status();
  service.disk(1).resize(service.disk(1).used());
  await service.settle();
  assertEquals(Object.keys((await service.state(1)).rows).length, 3);
  const { stopped } = service.node(1);
  await service.close(1);
  assertEquals(await stopped, { type: "Closed" });
  service.disk(1).resize(Infinity);
  assertEquals((await editMarks(service)).filter(([index]) => index === applied), []);
});

Deno.test("a start skips marks that are damaged, unknown or of other entries, and checks the others", async () => {
  const wrong = ([index, term, kind, , appVersion]: unknown[]) => [index, term, kind, "wrong", appVersion];
  const useless = (mark: unknown[]) => [
    null,
    "text",
    [],
    wrong(mark).with(0, -1),
    wrong(mark).with(0, 1_000_000),
    wrong(mark).with(1, 99),
    wrong(mark).with(2, "future"),
    wrong(mark).with(2, "digest"),
    wrong(mark).with(3, 5),
  ];
  const edits: readonly (readonly [(marks: unknown[][]) => unknown, boolean])[] = [
    [() => "no list", false],
    [(marks) => useless(marks[marks.length - 1]), false],
    [(marks) => [...useless(marks[marks.length - 1]), wrong(marks[marks.length - 1])], true],
  ];
  for (const [edit, stops] of edits) {
    await using service = await Service.started(fee(2), {}, 1);
    await service.write(3);
    await service.close(1);
    await editMarks(service, edit);
    await service.start(1, fee(2));
    await service.settle();
    assertEquals(service.stopped, stops ? [1] : []);
  }
});

Deno.test("the half-applied command of an apply that throws leaves no mark", async () => {
  const fragile = (isFixed: boolean): Machine => ({
    initial: { rows: {} },
    apply(state, command) {
      state.rows[command] = isFixed || command !== "bad" ? "done" : "half";
      if (state.rows[command] === "half") throw new Error("A bug.");
      return [state, null];
    },
  });
  await using service = await Service.started(fragile(false), {}, 1);
  await service.write(3);
  await service.wait(service.node(1).propose("bad"));
  const reason = JSON.stringify(await service.wait(service.node(1).stopped));
  assertMatch(reason, /StateMachineFailed.*A bug\. Fix `apply`.*readHistory.*If no fix is possible.*skipEntries/);
  await service.settle();
  await service.start(1, fragile(true));
  assertEquals([(await service.state(1)).rows.bad, service.alarms], ["done", []]);
});

Deno.test("skipping an applied entry is no changed history, and later replays are checked again", async () => {
  await using service = await Service.started(fee(2), {}, 1);
  await service.write(2);
  const skipping = { skipEntries: [service.node(1).status().applied] };
  await service.write(1);
  await service.start(1, fee(2), skipping);
  assertEquals([Object.keys((await service.state(1)).rows), service.alarms], [["row 1", "row 3"], []]);
  for (const node of [await service.start(1, fee(3), skipping)]) await service.wait(node.stopped);
  for (const node of [await service.start(1, fee(2))]) await service.wait(node.stopped);
  assertEquals(service.alarms.length, 2);
});

Deno.test("a state with a cycle, and a digest that throws, stop nothing", async () => {
  const cyclic = storing(() => {
    const row: Record<string, unknown> = {};
    return Object.assign(row, { left: row, right: row });
  });
  const digest = () => Promise.reject(new Error("A bug."));
  const failing = () => ({
    stateMachine: { ...Object.fromEntries(Object.entries(raft.stateMachineOf(fee(2)))), digest },
  });
  for (const options of [() => ({}), failing]) {
    await using service = new Service({ size: 1 });
    for (let start = 0; start < 2; start++) {
      await service.start(1, cyclic, options() as Options);
      await service.write(3, { gapMs: PERIOD_MS });
    }
    assertEquals([service.node(1).status().integrity, service.errors], [undefined, []]);
  }
});
