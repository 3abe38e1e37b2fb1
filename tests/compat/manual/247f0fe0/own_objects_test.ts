// Programs whose options are class instances or carry fields of their own, and that treat handles as plain objects.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { type Machine, program } from "./machine.ts";
import { append, counter, idle, type List, reasonOf, right, type Store } from "./world.ts";

/** Settings that an application may keep beside ours, with names that a later option might want. */
const OWN_FIELDS = {
  name: "billing",
  port: 8080,
  version: "1.2.3",
  job: "invoices",
  role: "worker",
  kind: "service",
  ephemeral: true,
  tieBreaker: true,
  leader: "ada",
  priority: "high",
  token: "own",
  backup: { hourly: true },
  metrics: true,
  retries: 3,
  limit: 10n,
  onError: () => assert.fail("onError is the program's own."),
  onClose: () => assert.fail("onClose is the program's own."),
};

class Lines implements raft.Logger {
  readonly level = "own";
  readonly #errors: string[] = [];

  log(level: raft.LogLevel, text: string): void {
    if (level === "error") this.#errors.push(text);
  }

  get errors(): readonly string[] {
    return this.#errors;
  }
}

class OwnClock implements raft.Clock {
  readonly date = "2026-01-01" as never;
  readonly #inner: raft.Clock;

  constructor(inner: raft.Clock) {
    this.#inner = inner;
  }

  now(): number {
    return this.#inner.now();
  }

  after(ms: number, callback: () => void): () => void {
    return this.#inner.after(ms, callback);
  }

  soon(callback: () => void): void {
    this.#inner.soon(callback);
  }
}

/** A storage or a transport whose method needs its `this`. */
class Opener<Args extends unknown[], Result> {
  readonly size = 0;
  readonly reset = "own";
  readonly #inner: { open(...args: Args): Result };

  constructor(inner: { open(...args: Args): Result }) {
    this.#inner = inner;
  }

  open(...args: Args): Result {
    return this.#inner.open(...args);
  }
}

class MonitorConfig {
  readonly token = "a".repeat(32);
  readonly dashboard = "own";

  constructor(readonly listen: string) {}
}

class Config {
  readonly id = 1;
  readonly cluster: Record<number, string>;
  readonly clock: raft.Clock;
  readonly storage: raft.Storage;
  readonly transport: raft.Transport;
  readonly monitor: MonitorConfig;
  readonly logger = new Lines();
  readonly maxCommandBytes = 2_000;
  readonly fastFailover = undefined;
  readonly leaders: unknown[] = [];
  readonly onLeaderChange = (leader: raft.Status["leader"]): void => void this.leaders.push(leader?.id);
  readonly self = this;

  constructor(m: Machine) {
    const { storage, transport } = m.environment(1);
    this.cluster = Object.freeze({ 1: m.peer(1) });
    this.clock = new OwnClock(m.clock);
    this.storage = new Opener(storage);
    this.transport = new Opener(transport);
    this.monitor = Object.freeze(new MonitorConfig(m.http(1)));
    Object.assign(this, OWN_FIELDS);
  }

  get database(): never {
    throw new Error("This getter is the program's own, and is not ready yet.");
  }

  close(): never {
    throw new Error("This method is the program's own.");
  }
}

/** Each starts with frozen options, and waits until it serves. */
const STARTS: Record<string, (m: Machine, config: Config) => Promise<void>> = {
  async startNode(m, config) {
    const node = await m.own(raft.startNode(Object.freeze(Object.assign(config, { stateMachine: counter() }))));
    assert.equal(right(await m.wait(node.propose(3), 900)), 3);
  },
  async replicate(m, config) {
    const store = await m.own(raft.replicate(Object.freeze(config), append, [], m.recorded(1)));
    await m.run(1, 900);
    assert.equal(await m.wait(reasonOf(store.dispatch("x".repeat(3_000)))), "TooLarge");
  },
  async runOnLeader(m, config) {
    const started = Promise.withResolvers();
    await m.own(raft.runOnLeader(Object.freeze(config), started.resolve));
    await m.wait(started.promise, 900);
  },
};

for (const [name, start] of Object.entries(STARTS)) {
  program(`${name} takes a frozen class instance with fields, getters and methods of its own`, async (m) => {
    const config = new Config(m);
    await start(m, config);
    assert.deepEqual(await m.statuses(1, ["/leader", "/status"]), [200, 401]);
    assert.deepEqual([config.leaders.at(-1), config.logger.errors], [1, []]);
  });

  program(`${name} ignores a field that has only the name of an option, and logs an error`, async (m) => {
    const config = new Config(m);
    Object.assign(config, { monitor: { intervalMs: 5 }, onLeaderChange: "notify.sh", fastFailover: 0 });
    await start(m, config);
    const named = config.logger.errors.map((text) => /monitor|onLeaderChange|fastFailover/.exec(text)?.[0]);
    assert.deepEqual(named.sort(), ["fastFailover", "monitor", "onLeaderChange"]);
  });
}

program("an own field `monitor` may hold a flag, a name, a port, a function or null", async (m) => {
  for (const monitor of [true, false, "statsd", 9001, () => {}, null]) {
    const store = await m.store(1, undefined, { monitor: monitor as never }, 1);
    assert.equal(store.node.status().members[0].clients?.monitor, undefined);
    await m.wait(store.close());
  }
});

program("own fields change nothing in a cluster: a closed process stays a voter", async (m) => {
  const stores = await m.three(idle, (id) => ({ ...OWN_FIELDS, id: undefined, address: m.peer(id) }));
  await m.wait(stores[0].close());
  await m.wait(stores[1].dispatch("a"));
  await m.until(() => m.running.length === 1);
  const { members } = stores[1].node.status();
  assert.deepEqual(members.map(({ part, tieBreaker }) => tieBreaker ?? part), ["voter", "voter", "voter"]);
});

program("request options may be class instances, and handles may be destructured, spread and extended", async (m) => {
  class Request {
    readonly user = "ada";
    readonly leading = false;
    readonly result = (state: List): number => state.length;

    constructor(readonly idempotencyKey: string, readonly timeoutMs = 5_000) {}
  }
  const store = await m.store(1, idle, {}, 1);
  for (const [i, handle] of [store, (await m.run(1)).store].entries()) {
    const { dispatch, read } = handle;
    const copy: Store = { ...handle };
    const request = Object.freeze(new Request(`key ${i}`));
    assert.deepEqual([await m.wait(dispatch("a", request)), await m.wait(copy.dispatch("a", request))], [i + 1, i + 1]);
    assert.deepEqual([(await m.wait(read(request))).length, copy.node.id, copy.isLeader], [i + 1, 1, true]);
    assert.equal(Object.assign(handle, OWN_FIELDS, { read: () => Promise.resolve(["stub"]) }).job, "invoices");
    assert.deepEqual(await handle.read(), ["stub"]);
  }
  const { close, stopped } = store;
  await m.all([close(), stopped]);
});
