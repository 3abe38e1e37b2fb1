// `checkMachine` with given commands.
import { assertEquals, assertLess, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { segmentOf } from "../../../effects/machine/check/segments.ts";
import { checkMachine } from "../../../effects/logs/public.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { captureWarnings } from "../../host/sole_host.ts";
import {
  type Command,
  commandsOf,
  CORRECT,
  FAULTY,
  inPlace,
  jsonOf,
  linkedList,
  type Machine,
  storing,
} from "./machines.ts";

const commands = commandsOf(40);

function errorOf(...args: Parameters<typeof checkMachine<unknown, Command, unknown>>): string {
  return assertThrows(() => checkMachine(...args), Error).message;
}

for (const [name, [create, ...patterns]] of Object.entries(FAULTY)) {
  Deno.test(`checkMachine fails a machine that ${name}`, () => {
    const message = errorOf(create(), { commands });
    for (const pattern of patterns) assertMatch(message, pattern);
  });
}

for (const [name, create] of Object.entries(CORRECT)) {
  Deno.test(`checkMachine passes a machine that ${name}`, () => {
    using warnings = captureWarnings();
    assertEquals(checkMachine(create(), { commands }).commands, commands.length);
    const hasUncomparedData = /private fields, and a codec that (counts|writes the time|reverses)|replies with errors/
      .test(name);
    assertEquals(warnings.length > 0, hasUncomparedData, warnings.join());
  });
}

for (
  const [kind, collect, path] of [
    ["Map", (keys: string[]) => new Map(keys.map((key) => [key, 1])), "state.items[key at position 0]"],
    ["Set", (keys: string[]) => new Set(keys), "state.items[key at position 0]"],
    ["Set of objects", (keys: string[]) => new Set(keys.map((key) => ({ key }))), "state.items[member 0].key"],
  ] as const
) {
  Deno.test(`checkMachine fails a machine that fills a ${kind} in a random order, which marks would stop`, () => {
    const machine: Machine = {
      initial: { items: null },
      apply: () => [{ items: collect(Math.random() < 0.5 ? ["a", "b"] : ["b", "a"]) }, null],
    };
    const message = errorOf(machine, { commands });
    assertStringIncludes(message, path);
    assertStringIncludes(message, "Math.random");
  });
}

Deno.test("checkMachine returns the final state, and how much it has checked", () => {
  const machine: HostMachine<number[], number, null> = {
    initial: [0],
    apply: (list, n, index) => [[...list, n * index], null],
  };
  assertEquals(checkMachine(machine, { commands: new Set([5, 7]) }), {
    state: [0, 5, 14],
    commands: 2,
    restores: 3,
    snapshots: 0,
  });
});

Deno.test("the machine determines the type of the commands that checkMachine takes", () => {
  const machine: HostMachine<{ sum: number }, { op: "add" | "get" }, null> = {
    initial: { sum: 0 },
    apply: ({ sum }, { op }) => [{ sum: op === "add" ? sum + 1 : sum }, null],
  };
  assertEquals(
    checkMachine(machine, { commands: [{ op: "add" }, { op: "get" }], view: ({ sum }) => sum }).state.sum,
    1,
  );
  // @ts-expect-error: the machine has no such command
  checkMachine(machine, { commands: [{ op: "add" }, { op: "drop" }] });
});

Deno.test("checkMachine names the first faulty command, whichever fault comes first", () => {
  const numbered = Array.from({ length: 9 }, (_, n): Command => ({ op: "put", key: "a", n }));
  for (const [clockAt, lossAt, throwAt] of [[2, 4, 6], [4, 2, 6], [6, 4, 2]]) {
    const valueOf = ({ n }: Command) =>
      n === clockAt ? Date.now() : n === lossAt ? new Date(0) : n === throwAt ? JSON.parse("") : n;
    assertStringIncludes(
      errorOf(storing(valueOf, jsonOf()), { commands: numbered }),
      'at commands[2], {op: "put", key: "a", n: 2}:',
    );
  }
});

Deno.test("view selects what checkMachine compares, but does not hide replies", () => {
  const cached = (reply: (state: { sum: number; last?: number }) => unknown): Machine =>
    inPlace<{ sum: number; last?: number }>({ sum: 0 }, (state, { n }) => {
      const result = reply(state);
      Object.assign(state, { sum: state.sum + n, last: n });
      return result;
    }, jsonOf(({ sum }) => ({ sum })));
  const view = (state: unknown): number => Object(state).sum;
  assertMatch(errorOf(cached(() => null), { commands }), /state\.last .*option view/s);
  checkMachine(cached(() => null), { commands, view });
  assertMatch(
    errorOf(cached(({ last }) => last), { commands, view }),
    /reply is \d+ without a snapshot, and undefined/,
  );
  assertMatch(
    errorOf(cached(() => null), { commands, view: () => JSON.parse("") }),
    /^checkMachine cannot read view\(state\)/,
  );
});

Deno.test("checkMachine restores the globals, and a function that the machine has kept gives real values", () => {
  const owners = [globalThis, Date, Date.prototype, Math, performance, crypto, Temporal.Now];
  const names = ["Date", "now", "constructor", "random", "randomUUID", "getRandomValues", "instant"];
  const globals = () => owners.flatMap((owner) => names.map((name) => Object.getOwnPropertyDescriptor(owner, name)));
  const [before, startedAt] = [globals(), Date.now()];
  let kept = (): number => 0;
  checkMachine(storing(() => (kept = Date.now, 1)), { commands });
  errorOf(storing(() => JSON.parse("")), { commands });
  errorOf(storing(() => 1), { commands, view: () => JSON.parse("") });
  assertEquals(globals().filter((descriptor, i) => descriptor?.value !== before[i]?.value), []);
  assertEquals(globals(), before);
  assertLess(Math.abs(kept() - startedAt), 3_600_000);
});

Deno.test("checkMachine refuses a call that would check nothing", () => {
  const machine = storing(() => 1);
  const refusals: readonly (readonly [unknown, unknown, string])[] = [
    [machine, { commands: [] }, "at least one command"],
    [machine, {}, "either the option commands or log"],
    [machine, { commands, log: "" }, "either the option commands or log"],
    [machine, { command: commands }, "Unknown option `command`"],
    [machine, undefined, "The options must be an object"],
    [machine, { commands: "put" }, "`commands` must be an array"],
    [machine, { log: Promise.resolve("") }, "Await it first"],
    [machine, { commands, view: "sum" }, "`view` must be a function"],
    [machine, { commands: [1, /a/] }, "A node would refuse commands[1]: command is an instance of RegExp"],
    [undefined, { commands }, "`machine` must be an object"],
  ];
  for (const [given, options, message] of refusals) {
    assertThrows(() => checkMachine(given as Machine, options as { commands: [] }), Error, message);
  }
});

releaseTest("checkMachine finds the first faulty command between the checkpoints of a large state", () => {
  const many = Array.from({ length: 700 }, (_, n): Command => ({ op: "put", key: `k${n}`, n }));
  assertLess(checkMachine(storing(({ n }) => [n]), { commands: many }).restores, many.length / 2);
  for (const fault of [() => Date.now(), () => new Date(0), () => ({ toJSON: () => JSON.parse("") })]) {
    const machine = storing(({ n }) => n === 634 ? fault() : [n], jsonOf());
    assertStringIncludes(errorOf(machine, { commands: many }), "at commands[634], ");
  }
});

const BRIEF_VALUES: Readonly<Record<string, readonly [usual: unknown, brief: unknown]>> = {
  "row of an object": [{}, { volume: 1 }],
  "entry of a Map": [new Map(), new Map([["volume", 1]])],
  "element of an array": [[], [1]],
  "nested flag": [{ lock: { isHeld: false } }, { lock: { isHeld: true } }],
  "optional field": [undefined, "owner"],
};

for (const [name, [usual, brief]] of Object.entries(BRIEF_VALUES)) {
  landingTest(`checkMachine finds that a snapshot omits a short-lived ${name} beside a large table`, () => {
    const machine = inPlace<{ jobs: Record<string, number>; session: object; omitted: unknown }>(
      { jobs: {}, session: {}, omitted: usual },
      (state, { key, n }) => {
        state.jobs[key] = n;
        state.session = { [key]: n }; // keys that keep changing must not use up the budget
        state.omitted = n === 700 ? brief : usual;
      },
      jsonOf(({ jobs, session }) => ({ jobs, session }), (stored) => ({ ...stored, omitted: usual })),
    );
    const many = Array.from({ length: 800 }, (_, n): Command => ({ op: "put", key: `k${n}`, n }));
    assertMatch(errorOf(machine, { commands: many }), /at commands\[700\], .*state\.omitted.*a snapshot loses/s);
  });
}

landingTest("the work of checkMachine grows linearly, also if each reply is the whole state", () => {
  const [small, large] = [1_000, 4_000].map((count) => {
    let work = 0;
    const counted = (n: number) => ({
      get n() {
        work++;
        return n;
      },
    });
    const codec = jsonOf<{ n: number }[]>(undefined, (list) => list.map(({ n }: { n: number }) => counted(n)));
    checkMachine(inPlace<{ n: number }[]>([], (list, { n }) => (list.push(counted(n)), list), codec), {
      commands: commandsOf(count),
    });
    return work;
  });
  assertLess(large, 4 * small);
});

landingTest("checkMachine keeps the replies of only one part of a long history, and still names a late fault", () => {
  const many = Array.from({ length: 45_000 }, (_, n): Command => ({ op: "put", key: "k", n }));
  const counter = (faultAt: number): Machine => ({
    initial: 0,
    apply: (count, { n }, index) => [count + 1, n === faultAt ? Math.random() : index - n],
  });
  assertEquals(checkMachine(counter(-1), { commands: many }).state, many.length);
  assertMatch(errorOf(counter(20_000), { commands: many }), /at commands\[20000\], .*n: 20000.*Math\.random/s);
  const history = { start: null, commands: many.map((_, index) => ({ index, data: new Uint8Array() })) };
  const given = { history: { ...history, recorded: 0, snapshots: new Map(), nameOf: String } };
  assertLess(segmentOf(Object(given), 0, null).history.commands.length, many.length / 2);
});

landingTest("checkMachine compares a chain that is deeper than the stack", () => {
  const machine = linkedList(({ n }) => n);
  const initial = commandsOf(20_000).reduce((list, command) => machine.apply(list, command, 0)[0], {});
  assertEquals(checkMachine({ ...machine, initial }, { commands: commands.slice(0, 1) }).restores, 2);
});
