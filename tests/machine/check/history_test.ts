// `checkMachine` with the options `history`, `withTime` and `previous`.
import { assertEquals, assertLess, assertMatch, assertThrows } from "@std/assert";
import { checkMachine } from "../../../effects/logs/public.ts";
import { type NodeHistory, stateMachineOf } from "../../../mod.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { captureWarnings } from "../../host/sole_host.ts";
import { type Command, commandsOf, inPlace, jsonOf, type Machine, storing } from "./machines.ts";
// The compiler checks that file together with this one.
import type {} from "./signatures.ts";

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const withTime = (command: Command, time: number) => ({ ...command, time });
const timeOf = (command: Command): number => Object(command).time;

/** Puts the numbers from 0, at the entries 100, 102 and so on, and one second apart. */
function historyOf(count: number, state: unknown = { old: -1 }, keyOf = (n: number) => `k${n}`): NodeHistory {
  const commands = Array.from({ length: count }, (_, n) => ({
    index: 100 + 2 * n,
    time: 5_000 + 1_000 * n,
    data: encode({ op: "put", key: keyOf(n), n }),
  }));
  return { snapshot: { index: 98, time: 4_000, data: encode(state) }, commands };
}

const history = historyOf(9);
const numbers = storing(({ n }) => n);
const faultyAt = (at: number, fault: () => unknown): Machine => storing(({ n }) => n === at ? fault() : n);
const crash = () => JSON.parse("");

/** "passes", or "warns: " or "fails: " and the text, in one line. */
function verdictOf(machine: Machine, options: object): string {
  using warnings = captureWarnings();
  try {
    checkMachine(machine, options as { history: NodeHistory });
    return warnings.length === 0 ? "passes" : `warns: ${warnings.join(" ")}`;
  } catch (error) {
    return `fails: ${String(error).replaceAll("\n", " ")}`;
  }
}

Deno.test("a history gives apply its state, indexes and times, and the test's commands follow it", () => {
  const machine = inPlace<unknown[]>([], (list, command, index) => list.push([index, timeOf(command)]));
  const commands: Command[] = [{ op: "get", key: "", n: 0 }];
  const stateAfter = (history: NodeHistory) => checkMachine(machine, { history, withTime, commands }).state;
  assertEquals(stateAfter(historyOf(2, ["old"])), ["old", [100, 5_000], [102, 6_000], [103, 6_000]]);
  assertEquals(stateAfter(historyOf(0, ["old"])), ["old", [99, 4_000]]);
  assertEquals(stateAfter({ ...historyOf(1), snapshot: null }), [[100, 5_000], [101, 5_000]]);
  assertEquals(checkMachine(machine, { commands, withTime }).state, [[1, 0]]);
});

const refusing = (at: number) => jsonOf<Command>(undefined, (command) => command.n === at ? crash() : command);
const withDefault = (valueOf: () => unknown) => jsonOf<Command>(undefined, (one) => ({ tag: valueOf(), ...one }));
const tags = storing((command) => Object(command).tag ?? null);
const replying = (replyTo: (command: Command) => unknown): Machine =>
  inPlace({ count: 0 }, (state, command) => (state.count = command.n, replyTo(command)));
const inMap = (valueOf: (command: Command) => number): Machine =>
  inPlace(
    new Map<string, number>(),
    (map, command) => void map.set(command.key, valueOf(command)),
    jsonOf((map) => Object.fromEntries([...map].reverse()), (json) => new Map(Object.entries(json))),
  );

const VERDICTS: Readonly<Record<string, readonly [Machine, options: object, verdict: RegExp]>> = {
  "a random number": [faultyAt(3, () => Math.random()), {}, /^fails.*entry 106, .*state\.k3 .*apply uses Math\.random/],
  "a clock": [faultyAt(3, () => Date.now()), { withTime }, /^fails.*entry 106, .*time: 8000\}.*state\.k3 .*Date\.now/],
  "a throw": [faultyAt(3, crash), { withTime }, /^fails.*entry 106, .*SyntaxError.*If that release has applied it/],
  "a forgotten withTime": [
    storing((one) => timeOf(one).toFixed()),
    {},
    /^fails.*entry 100.*TypeError.*pass the same function.*Likely cause/,
  ],
  "a clock in withTime": [
    storing(timeOf),
    { withTime: (command: Command) => withTime(command, Date.now()) },
    /^fails.*cause: withTime reads the clock/,
  ],
  "a random default of the commandCodec": [
    { ...tags, commandCodec: withDefault(() => crypto.randomUUID()) },
    {},
    /^fails.*cause: commandCodec\.decode uses crypto\.randomUUID/,
  ],
  "a stricter commandCodec": [{ ...numbers, commandCodec: refusing(3) }, {}, /^fails(?!.*Reject).*Keep decoding it/],
  "an unreadable snapshot": [
    storing(() => 1, jsonOf(undefined, (json) => json.old ? crash() : json)),
    {},
    /^fails.*cannot restore the snapshot that the node had at entry 98/,
  ],
  "an unchanged release": [storing(({ n }) => n), { previous: numbers }, /^passes$/],
  "a changed state": [
    faultyAt(3, () => 0),
    { previous: numbers },
    /^fails.*entry 106, .*state\.k3 is 3 with the previous machine, and 0 with this one.*apply has changed/,
  ],
  "a changed state that a later command overwrites": [
    faultyAt(3, () => 0),
    { previous: numbers, history: historyOf(9, {}, () => "same") },
    /^fails.*entry 106, .*state\.same is 3/,
  ],
  "a changed reply": [
    replying(({ n }) => ({ isFree: n < 4 })),
    { previous: replying(({ n }) => ({ isFree: n <= 4 })) },
    /^fails.*entry 108, .*reply\.isFree is true with the previous machine/,
  ],
  "a change that view hides, but that would stop a node": [
    faultyAt(3, () => 0),
    { previous: numbers, view: (state: object) => Object.keys(state) },
    /^fails.*entry 106, .*state\.k3 is 3 with the previous machine/,
  ],
  "a changed initial": [
    { ...numbers, initial: { limit: 1 } },
    { previous: numbers, history: { ...history, snapshot: null } },
    /^fails.*in its initial state.*state\.limit is missing.*cause: initial has changed/,
  ],
  "a new default of the commandCodec": [
    { ...tags, commandCodec: withDefault(() => "new") },
    { previous: tags },
    /^fails.*cause: the commandCodec has changed: command\.tag was missing, and is now "new"/,
  ],
  "the same state in another collection": [inMap(({ n }) => n), { previous: plainOf() }, /^passes$/],
  "another state in another collection": [
    inMap(({ n }) => n % 5),
    { previous: plainOf() },
    /^fails.*entry 110, .*state\.get\("k5"\) is 5 with the previous machine/,
  ],
  "a new throw after a changed rule and a random number": [
    storing(({ n }) => n === 3 ? crash() : n === 2 ? Math.random() : 0),
    { previous: numbers },
    /^fails(?!.*Reject).*entry 106, .*Unlike the previous machine, it throws.*same result as before/,
  ],
  "a random number after a changed rule": [
    storing(({ n }) => n === 5 ? Math.random() : 0),
    { previous: numbers },
    /^fails.*entry 110, .*Math\.random/,
  ],
  "a commandCodec that is stricter than the previous one": [
    { ...numbers, commandCodec: refusing(3) },
    { previous: numbers },
    /^fails(?!.*Reject).*entry 106.*refuses a command that the previous machine applies/,
  ],
  "a repaired crash": [numbers, { previous: faultyAt(3, crash) }, /^warns.*ends before entry 106.*Unexpected end/],
  "a crash that is not repaired": [
    faultyAt(3, crash),
    { previous: faultyAt(3, crash) },
    /^fails.*entry 106.*It throws/,
  ],
  "a switch that the previous codec refuses": [
    storing(({ n }) => n < 3 ? n : 0),
    { previous: { ...numbers, commandCodec: refusing(3) } },
    /^warns.*ends before entry 106/,
  ],
  "a changed rule before a repaired crash": [
    faultyAt(2, () => 0),
    { previous: faultyAt(3, crash) },
    /^fails.*entry 104, .*apply has changed/,
  ],
  "a repaired random number": [
    numbers,
    { previous: faultyAt(3, () => Math.random()) },
    /^warns.*the previous one is not deterministic at entry 106/,
  ],
  "a changed rule before a repaired clock": [
    faultyAt(2, () => 0),
    { previous: faultyAt(3, () => +new Date()) },
    /^fails.*entry 104, .*apply has changed/,
  ],
  "a changed rule in the test's own commands": [
    storing(({ n }) => Math.min(n, 50)),
    { previous: numbers, history: undefined, commands: [1, 60].map((n) => ({ op: "put", key: "a", n })) },
    /^fails.*commands\[1\], .*state\.a is 60/,
  ],
};

/** Holds in an object what `inMap` holds in a `Map`. */
function plainOf(): Machine {
  return inPlace<Record<string, number>>({}, (state, { key, n }) => void (state[key] = n));
}

for (const [name, [machine, options, verdict]] of Object.entries(VERDICTS)) {
  Deno.test(`checkMachine gives the right verdict on a history with ${name}`, () => {
    assertMatch(verdictOf(machine, { history, ...options }), verdict);
  });
}

Deno.test("checkMachine refuses a history that it cannot use", () => {
  const refusals: readonly (readonly [object, string])[] = [
    [{ history: historyOf(0) }, "The history has no command"],
    [{ history: Promise.resolve(history) }, "Await it first"],
    [{ history: "data/1" }, "`history` must be the result of readHistory"],
    [{ history: JSON.parse(JSON.stringify(history)) }, "`history` must be the result of readHistory"],
    [{ log: history }, "as the option history"],
    [{ history, log: "" }, "either the option commands or log"],
    [{ log: "", withTime }, "has no log time"],
    [{ history, withTime: 5 }, "`withTime` must be a function"],
    [{ history, previous: { apply: numbers.apply } }, "`previous` must be an object with initial"],
  ];
  for (const [options, message] of refusals) {
    assertThrows(() => checkMachine(numbers, options as { history: NodeHistory }), TypeError, message);
  }
  const adapted: unknown = stateMachineOf(numbers);
  assertThrows(() => checkMachine(adapted as Machine, { history }), TypeError, "not the result of stateMachineOf");
});

/** Too large to compare after every command. */
const padded = (bytes: number) => ({ padding: "x".repeat(bytes) });

landingTest("previous finds the first changed state between checkpoints, also before a crash or a reply", () => {
  const large = historyOf(400, padded(500_000));
  const withReply = (machine: Machine): Machine => ({
    ...machine,
    apply: (state, command, index) => [machine.apply(state, command, index)[0], command.n === 390 ? state.k333 : null],
  });
  for (
    const [next, previous] of [
      [faultyAt(333, () => 0), faultyAt(380, crash)],
      [faultyAt(333, () => 0), numbers].map(withReply),
    ]
  ) {
    assertMatch(verdictOf(next, { history: large, previous }), /^fails.*at entry 766, .*state\.k333 is 333/);
  }
});

releaseTest("checkMachine names the entry in a state that is too large to search", () => {
  const huge = historyOf(2_000, padded(40_000_000));
  assertMatch(verdictOf(faultyAt(1_234, () => Math.random()), { history: huge }), /^fails.*at entry 2568, /);
  assertMatch(verdictOf(faultyAt(1_234, () => 0), { history: huge, previous: numbers }), /^fails.*at entry 2568, /);
  const logging = storing(({ n }) => (Date.now(), n === 1_234 ? Date.now() : n));
  assertMatch(
    verdictOf(logging, { history: huge }),
    /^fails.*at a command from entry 102 to entry 4098:.*state\.k1234/,
  );
});

releaseTest("the work of checking a history against previous grows linearly", () => {
  const [small, large] = [2_000, 20_000].map((count) => {
    let work = 0;
    const counting = (): Machine => {
      const codec = jsonOf<object>((state) => (work += Object.keys(state).length, state));
      return storing(({ n }) => (work++, n), codec);
    };
    const commands = commandsOf(count, count).map((one, i) => ({ index: i + 1, time: 0, data: encode(one) }));
    checkMachine(counting(), { history: { snapshot: null, commands }, previous: counting() });
    return work;
  });
  assertLess(large, 10 * small);
});
