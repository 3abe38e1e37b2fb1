// What the manual of 0.14.0 added: messages in parts, the callbacks of a host, and `stateMachineOf`.
import assert from "node:assert/strict";
import type { Either } from "fp-ts/lib/Either.js";
import * as raft from "../../../../mod.ts";

interface Notice {
  readonly text: string;
  readonly time?: number;
}

type Host = raft.RunningHost<Notice[], Notice, number>;
type Options = Partial<raft.StartHostOptions<Notice[], Notice, number>>;

const BOARD: raft.HostMachine<Notice[], Notice, number> = {
  initial: [],
  apply: (notices, notice) => [notices, notices.push(notice)],
};
const LIMIT = 2_000;
const LONG: Notice = { text: "grüß 🙂 ".repeat(2_000) };

/** Hosts on a network that refuses messages above `LIMIT`. */
class Hosts implements AsyncDisposable {
  readonly clock = new raft.SimulatedClock();
  readonly running = new Map<number, Host>();
  readonly #storages = [1, 2, 3].map(() => raft.memoryHostStorage());

  async start(id: number, options: Options = {}): Promise<Host> {
    await this.running.get(id)?.close();
    const host = await raft.startHost({
      ...{ id, voters: [1, 2, 3], machine: BOARD, forward: true, clock: this.clock, random: raft.seededRandom(id) },
      storage: this.#storages[id - 1],
      send: (to, message) => {
        const text = JSON.stringify(message);
        if (new TextEncoder().encode(text).length > LIMIT) throw new Error("the message is too large");
        this.clock.after(1, () => this.running.get(to)?.receive(JSON.parse(text)));
      },
      ...options,
    });
    this.running.set(id, host);
    return host;
  }

  /** The result, or the type of the failure. */
  async outcome<A>(request: Promise<Either<{ readonly type: string }, A>>): Promise<A | string> {
    const result = await this.clock.waitFor(request);
    return result._tag === "Left" ? result.left.type : result.right;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.running.values()) await host.close();
  }
}

function program(name: string, run: (hosts: Hosts) => Promise<void>): void {
  Deno.test(`0.14.0: ${name}`, async () => {
    await using hosts = new Hosts();
    await run(hosts);
  });
}

program("entries, forwarded commands and snapshots travel in parts, also to a host without the option", async (w) => {
  const hosts = [await w.start(1, { maxMessageBytes: LIMIT }), await w.start(2, { maxMessageBytes: LIMIT })];
  for (const host of hosts) {
    assert.equal(await w.outcome(host.propose(LONG, { timeoutMs: 30_000 })), host.id);
    for (const one of hosts) await w.outcome(one.takeSnapshot());
  }
  assert.deepEqual(await w.outcome((await w.start(3)).read({ timeoutMs: 30_000 })), [LONG, LONG]);
  await assert.rejects(w.start(3, { maxMessageBytes: 1_023 }), TypeError);
});

program("a host warns once of a stall, and quotes the error of send", async (w) => {
  const warnings: string[] = [];
  await w.start(2);
  await w.outcome((await w.start(1)).waitForLeader());
  const host = await w.start(3, { onWarning: (message) => warnings.push(message) });
  assert.equal(await w.outcome(host.propose(LONG, { timeoutMs: 10_000 })), "Timeout");
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /the message is too large/);
});

program("onStateChange gets each new state, also after a restart, and a callback that throws stops", async (w) => {
  const lengths: number[] = [];
  const onStateChange = (notices: Notice[]) => lengths.push(notices.length);
  const host = await w.start(1, { voters: [1], onStateChange });
  for (const text of ["a", "b"]) await w.outcome(host.propose({ text }));
  const restarted = await w.start(1, { voters: [1], onStateChange, onWarning: () => assert.fail("the pager is off") });
  await w.outcome(restarted.read());
  assert.deepEqual(lengths, [1, 2, 2]);
  const stopped = assert.rejects(restarted.stopped, /the pager is off/);
  assert.equal(restarted.receive({ type: "Nonsense" }), false);
  await w.clock.waitFor(stopped);
});

program("stateMachineOf gives a machine queries, the log time, retries and copies of its state", async (w) => {
  const { clock } = w;
  const node = await clock.waitFor(raft.startNode({
    ...{ id: 1, cluster: { 1: "one" }, clock, random: raft.seededRandom(1), storage: raft.memoryStorage() },
    transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("one"),
    stateMachine: raft.stateMachineOf(BOARD, {
      query: (notices, from: number) => notices.slice(from),
      withTime: (notice, time) => ({ ...notice, time }),
    }),
  }));
  for (let i = 0; i < 2; i++) {
    assert.equal(await w.outcome(node.propose({ text: "tea" }, { idempotencyKey: "once" })), 1);
  }
  const [tea] = await w.outcome(node.read(0)) as Notice[];
  assert.ok(Math.abs(tea.time! - clock.date()) < 10_000);
  Object.assign(tea, { text: "changed by its reader" });
  assert.deepEqual(await w.outcome(node.read(0)), [{ text: "tea", time: tea.time }]);
  assert.deepEqual(raft.stateMachineOf(BOARD).query(null), []);
  await clock.waitFor(node.close());
});
