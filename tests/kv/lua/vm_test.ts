// The results and costs of Lua's instructions. A log entry that ran into a limit must do so again when it is replayed,
// so the costs below may change only with a new cluster version.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { Replica } from "../engine/replica.ts";

/** Makes every script pause once, within the first call of `slow`. */
const PRELUDE = "local function slow(...) for i = 1, 100 do end return ... end for i = 1, 9900 do end ";
const META = "local mt = {} local m = setmetatable({}, mt) ";

const CASES: readonly (readonly [name: string, script: string, result: unknown, instructions: number])[] = [
  ["arithmetic", "local a = slow(7) return {a + '1', a - 1, a * 2, a % -4, a ^ 2, a / 2, -a, a .. 1.5, #'ab', not a}", [
    8,
    6,
    14,
    -1,
    49,
    3,
    -7,
    "71.5",
    2,
    null,
  ], 10_165],
  ["missing arguments", "slow(1, 2, 3) local function f(a, b, c) return {a, b == nil, c == nil} end return f(4)", [
    4,
    1,
    1,
  ], 10_074],
  [
    "missing results",
    "local function f() end local a = slow(1) a = f() local b, c = slow(2) return {a == nil, b, c == nil}",
    [1, 2, 1],
    10_183,
  ],
  [
    "closures in a loop",
    "local t = {} for i = 1, 2 do local x = slow(i) t[i] = function() x = x + 5 " +
    "return x end end return {t[1](), t[2](), t[1]()}",
    [6, 7, 11],
    10_208,
  ],
  [
    "a closure after an error",
    "local f pcall(function() local x = 1 f = function() return x end " +
    "error(slow()) end) slow(7, 8, 9, 10, 11) return f()",
    1,
    10_262,
  ],
  [
    "tail calls",
    "local function f(n, ...) if n == 0 then return slow(...) end return f(n - 1, n, ...) end return {f(3)}",
    [1, 2, 3],
    10_100,
  ],
  [
    "an iterator",
    "local s = 0 for i in function(_, i) return slow(i < 3 and i + 1 " +
    "or nil) end, nil, 0 do s = s + i end return s",
    6,
    10_384,
  ],
  [
    "a coroutine",
    "local f = coroutine.wrap(function(a) return slow(coroutine.yield(a + 1)) end) return {f(1), f(5, 6)}",
    [2, 5, 6],
    10_185,
  ],
  [
    "long keys",
    "local k, t = ('k'):rep(999), setmetatable({}, {}) t[k] = 1 return {t[k], t[k .. k] == nil}",
    [1, 1],
    10_336,
  ],
  [
    "metamethods",
    META + "for _, k in ipairs{'index', 'mod', 'concat', 'lt', 'call'} do mt['__' .. k] = function() return " +
    "slow(k) end end return {m.x, 1 % m, 'a' .. m .. 'b', m < m, m()}",
    ["index", "mod", "aconcat", 1, "call"],
    10_614,
  ],
  [
    "errors",
    "local t = {} return {select(2, pcall(function() return t.a.b end)), " +
    "select(2, pcall(function() for i = 1, t do end end))}",
    ["user_script:1: attempt to index field 'a' (a nil value)", "user_script:1: 'for' limit must be a number"],
    10_165,
  ],
  [
    "commands",
    "redis.call('set', 'k', ('x'):rep(5000)) redis.call('del', 'h') return " +
    "redis.call('hset', 'h', 1, #redis.call('get', 'k'), 2, 3)",
    2,
    10_170,
  ],
];

describe("the Lua instruction loop", () => {
  for (const [name, script, result, instructions] of CASES) {
    it(`keeps the result and cost of ${name}`, async () => {
      const replica = new Replica();
      const runWith = async (limit: number): Promise<unknown> => {
        await replica.ask("config", "set", "script-max-instructions", limit);
        return await replica.ask("eval", PRELUDE + script, 0);
      };
      assertEquals(await runWith(instructions), result);
      assertStringIncludes(`${await runWith(instructions - 1)}`, "(script-max-instructions)");
    });
  }
});
