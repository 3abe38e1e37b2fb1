// Deterministic machines whose replicas differ inside. Marks must not stop them, and simulations must pass them.
import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import v8 from "node:v8";
import * as Immutable from "immutable";
import { type HostMachine, memoryHostStorage, startHost } from "../../../effects/host/mod.ts";
import { ReplyHasher, SCHEME } from "../../../effects/machine/marks/reply_hash.ts";
import { hashValue } from "../../../effects/machine/marks/state_hash.ts";
import { assertExplored, explore } from "../../../effects/testing/explore/mod.ts";
import { simulate } from "../../../effects/testing/sim/simulate.ts";
import { SimulatedClock, stateMachineOf } from "../../../mod.ts";
import { right } from "../../support/either.ts";
import { captureWarnings } from "../../host/sole_host.ts";
import { jsonOf } from "../check/machines.ts";
import { IDS, inShell, SHELLS } from "./shells.ts";

type Flags = Immutable.Map<string, boolean>;

/** A map that has once had nine keys iterates in the order of their hashes. A restored small one appends each new key. */
const flags: HostMachine<Flags, string, number> = {
  initial: Immutable.Map(),
  apply: (state, key) => [state.has(key) ? state.delete(key) : state.set(key, true), state.size],
  stateCodec: jsonOf((state: Flags) => [...state], (entries: [string, boolean][]) => Immutable.Map(entries)),
};

for (const shell of SHELLS) {
  Deno.test(`${shell} restarts although a library's map has another order after a restore`, async () => {
    await inShell(shell, flags, async ({ members, start }) => {
      for (const key of "abcdefghijabcdefg") await members[1].propose(key);
      await members[1].snapshot();
      for (const key of "cba") await members[1].propose(key);
      await start(1, flags);
      assertEquals([...(await members[1].read()).keys()].sort().join(""), "abchij");
    });
  });
}

for (const shell of SHELLS) {
  Deno.test(`${shell} refuses to found a cluster whose initial state has a getter, instead of stopping later`, async () => {
    const initial = {
      cart: {
        get total() {
          return 0;
        },
      },
    };
    const machine: HostMachine<object, string, null> = { initial, apply: (state) => [state, null] };
    await assertRejects(() => inShell(shell, machine, () => Promise.resolve()), Error, "total");
  });

  Deno.test(`${shell} replies with the very constant that apply has returned`, async () => {
    const ok = Object.freeze(
      new (class Status {
        readonly name = "ok";
      })(),
    );
    const machine: HostMachine<null, string, object> = { initial: null, apply: () => [null, ok] };
    using _ = captureWarnings();
    await inShell(shell, machine, async ({ members }) => {
      const replies = await Promise.allSettled(IDS.map((id) => members[id].propose("")));
      assert(replies.some((reply) => reply.status === "fulfilled" && reply.value === ok), JSON.stringify(replies));
    });
  });
}

interface Lots {
  lots: object[];
}

class Assigned implements Lots {
  declare lots: object[];
  constructor({ lots }: Lots) {
    Object.assign(this, { lots });
  }
}

class Hidden implements Lots {
  readonly #lots: object[];
  constructor({ lots }: Lots) {
    this.#lots = lots;
  }
  get lots() {
    return this.#lots;
  }
}

const CURRENCY = { name: "EUR" };

/** After a restore, JSON has dropped `bidder`, so that it returns as the last key, and V8 no longer shares the currency. */
function auction(create: (data: Lots) => Lots, format: "JSON" | "V8"): HostMachine<Lots, string, null> {
  const plain = (state: Lots): Lots => ({ ...state, lots: state.lots });
  return {
    initial: create({ lots: [] }),
    apply(state, bidder) {
      Object.assign(state.lots.at(-1) ?? {}, { bidder });
      state.lots.push({ bidder: undefined, currency: CURRENCY });
      return [state, null];
    },
    stateCodec: format === "JSON" ? jsonOf(plain, create) : {
      encode: (state) => new Uint8Array(v8.serialize(plain(state))),
      decode: (bytes) => E.right(create(v8.deserialize(bytes))),
    },
  };
}

for (
  const [name, machine] of Object.entries({
    "private fields in JSON": auction((data) => new Hidden(data), "JSON"),
    "a class that calls Object.assign, in V8's format": auction((data) => new Assigned(data), "V8"),
    "an error, in V8's format": auction((data) => ({ error: new Error("closed"), ...data }), "V8"),
  })
) {
  Deno.test(`a node restarts although an equal state has other bytes: ${name}`, async () => {
    await inShell(SHELLS[0], machine, async ({ members, start }) => {
      await members[1].propose("ann");
      await members[1].snapshot();
      await members[1].propose("bob");
      await start(1, machine);
      assertEquals((await members[1].read()).lots.length, 2);
    });
  });
}

Deno.test("the hash of a reply ignores the layout of an instance", () => {
  const hasher = new ReplyHasher(SCHEME.instances);
  assertEquals(
    hasher.hash({ queue: Immutable.List([0, 1, 2]).shift() }),
    hasher.hash({ queue: Immutable.List([1, 2]) }),
  );
});

Deno.test("a library's collection is hashed by its entries, of which a list's include the indexes", () => {
  const hashOf = (value: unknown) => hashValue({ value });
  const rows = (): object[] => Array.from({ length: 20 }, (_, n) => ({ n }));
  assertEquals(hashOf(Immutable.Set(rows())), hashOf(Immutable.Set(rows().reverse())));
  const different = [
    Immutable.List([1, 2]),
    Immutable.List([2, 1]),
    Immutable.Set([1, 2]),
    Immutable.Set([1, 3]),
    Immutable.Map({ a: Immutable.Map({ b: 1 }) }),
    Immutable.Map({ a: Immutable.Map({ b: 2 }) }),
    Immutable.Record({ a: 0 })({ a: 1 }),
    Immutable.Record({ a: 0 })({ a: 2 }),
  ];
  assertEquals(new Set([null, ...different.map(hashOf)]).size, different.length + 1);
});

Deno.test("marks undo no command if decode loads a snapshot into the running database", async () => {
  const database = { count: 0 };
  const machine: HostMachine<typeof database, null, number> = {
    initial: database,
    apply: (state) => [state, ++state.count],
    stateCodec: jsonOf(({ count }) => count, (count) => Object.assign(database, { count })),
  };
  const clock = new SimulatedClock();
  const host = await startHost({ id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine, clock });
  await clock.waitFor(host.waitForLeader());
  for (let count = 1; count <= 300; count++) {
    assertEquals(right(await clock.waitFor(host.propose(null))), count);
    await clock.advance(50);
  }
  await clock.waitFor(host.close());
});

const NO_TAGS: readonly string[] = [];

/** A restored list of tags is no longer the constant, so replicas differ in what their replies share. */
const tagging: HostMachine<readonly string[], null, unknown> = {
  initial: [],
  apply: (last) => [NO_TAGS, [last, NO_TAGS]],
};
const taggingApp = { machine: () => stateMachineOf(tagging), command: () => null };

Deno.test("simulate passes a machine whose replies share a constant", async () => {
  assertGreater((await simulate(taggingApp, { seeds: 1, seconds: 5, shrinkRuns: 0 })).requests.answered, 0);
});

Deno.test("explore passes a machine whose replies share a constant", async () => {
  assertExplored(await explore({ nodes: 1, terms: 2, proposals: 2, crashes: 1, snapshots: 1 }, { app: taggingApp }));
});
