// What leadership.md of 0.7.0 says under "Move a job at once".
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import type * as raft from "../../../../mod.ts";
import type { World } from "../247f0fe0/world.ts";
import { assertRising, between, idle, machineProgram, type Options, program, reasonOf } from "./world.ts";

const AT_ONCE: Options & raft.LeaseOptions = { leaseEndsOnDisconnect: true };

/** Starts three processes, of which the first runs the job. Returns a function that closes a process's connections. */
async function start(w: World, options: (id: number) => Options): Promise<(id: number) => unknown> {
  const closers: (() => unknown)[] = [];
  const transportOf = (id: number): raft.Transport => ({
    async open(local, handler) {
      const opened = await w.environment(id).transport.open(local, handler);
      if (E.isRight(opened)) closers[id] = () => opened.right.close();
      return opened;
    },
  });
  await w.three(idle, (id) => ({ ...options(id), transport: transportOf(id) }));
  await w.wait(w.stores[1].node.transferLeadership(1));
  await w.wait(w.sleep(3_000));
  assert.deepEqual(w.running, [1]);
  return (id) => closers[id]();
}

const MOVES: Record<string, readonly [options: (id: number) => Options, minMs: number, maxMs: number]> = {
  "waits for the lease by default": [() => ({}), 500, 5_000],
  "takes a few round trips with the option": [() => AT_ONCE, 0, 450],
  "follows the leader's option": [(id) => id === 1 ? AT_ONCE : {}, 0, 450],
  "ignores the followers' option": [(id) => id === 1 ? {} : AT_ONCE, 500, 5_000],
  "waits for the lease of a leader with leaseReads": [() => ({ ...AT_ONCE, leaseReads: true }), 500, 5_000],
};

for (const [name, [options, minMs, maxMs]] of Object.entries(MOVES)) {
  machineProgram(`after the leader's connections close, the move ${name}`, async (w) => {
    const disconnect = await start(w, options);
    const [old, closedAt] = [w.runs.at(-1)!, w.clock.now()];
    disconnect(1);
    const next = await w.run(w.runs.length + 1);
    between(next.startedAt - closedAt, minMs, maxMs);
    assertRising([old.fence, next.fence]);
    assert.notEqual(await w.wait(reasonOf(old.store.dispatch("stale"))), "applied");
    assert.deepEqual(await w.wait(next.store.dispatch("new")), ["new"]);
  });
}

machineProgram("a leader aborts its job at once when it loses a majority, but not a minority", async (w) => {
  const disconnect = await start(w, () => AT_ONCE);
  const { signal } = w.runs.at(-1)!;
  disconnect(2);
  await w.wait(w.sleep(5_000));
  assert.equal(signal.aborted, false);
  disconnect(3);
  await w.until(() => signal.aborted, 300);
});

program("a silent leader is replaced by the election timer, and the runs do not overlap", async (w) => {
  await start(w, () => AT_ONCE);
  const [old, silentAt] = [w.runs.at(-1)!, w.clock.now()];
  w.isolate(1);
  const next = await w.run(w.runs.length + 1);
  between(next.startedAt - silentAt, 800, 5_000);
  assert.notEqual(next.id, 1);
  between(old.abortedAt!, silentAt, next.startedAt);
});

machineProgram("a leader with leaseReads warns that the option has no effect", async (w) => {
  await start(w, () => ({ ...AT_ONCE, leaseReads: true }));
  assert.match(w.warnings(1).join("\n"), /leaseEndsOnDisconnect/);
});
