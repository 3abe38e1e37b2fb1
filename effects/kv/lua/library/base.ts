// Lua's global functions, such as `pairs`, `tostring` and `setmetatable`, with the results and error messages of Lua
// 5.1. `pcall` and `xpcall` are in `../interpreter.ts`.
//
// `meter` charges the script for instructions and memory. The amounts decide when a script is stopped, so they must be
// the same in every release. A `Task` calls a Lua function by yielding `[function, ...arguments]`. A `LuaError` with
// level 0 has no position in its message.
import {
  type Arguments,
  BadArgument,
  isTruthy,
  keyError,
  type Library,
  LuaError,
  MAX_RESULTS,
  type Native,
  type Results,
  type Task,
  TextBuilder,
  toNumber,
  toText,
  typeOf,
} from "../arguments.ts";
import type { Interpreter } from "../interpreter.ts";
import { COMPILED_BYTES, meter } from "../meter.ts";
import { JSON_NULL } from "../slot.ts";
import { Table, type Value } from "../table.ts";

export interface BaseState {
  /** Stand-ins for the addresses that `tostring` prints. */
  addresses?: Map<Value, number>;
}

/** A function of Redis that cannot run deterministically or has no meaning here. */
export function unsupported(name: string): Native {
  return () => {
    throw new LuaError(`${name} is not supported by RaftKV`);
  };
}

/** Real addresses would differ between replicas, so `tostring` numbers objects from here on. */
const FIRST_ADDRESS = 0x5500_0000_0000;
const MAX_UNSIGNED = 2n ** 64n - 1n;

export function baseLibrary<State extends BaseState>(lua: Interpreter<State>): Library<State> {
  const next = lua.native((args) => {
    const entry = args.table(1).next(args.optional(2));
    if (entry === null) throw new LuaError("invalid key to 'next'", 0);
    return entry;
  });
  // The iterator that `ipairs` returns.
  const nextIndex = lua.native((args) => {
    const index = args.int(2) + 1;
    const value = args.table(1).get(index);
    return value === undefined ? [] : [index, value];
  });
  // Returns the compiled function, or nil and the compiler's message.
  const compile = (source: string, name: string): Results => {
    meter.execute(100 + 10 * source.length);
    meter.hold(2_048 + COMPILED_BYTES * source.length);
    const compiled = lua.compile(source, name);
    return typeof compiled === "string" ? [undefined, compiled] : compiled;
  };
  return {
    _G: lua.globals,
    _VERSION: "Lua 5.1",
    next,
    pairs: (args) => [next, args.table(1), undefined],
    ipairs: (args) => [nextIndex, args.table(1), 0],
    type: (args) => typeOf(args.any(1)),
    assert(args) {
      if (isTruthy(args.any(1))) return args.values;
      throw new LuaError(args.string(2, "assertion failed!"));
    },
    error(args) {
      throw new LuaError(args.optional(1), args.int(2, 1));
    },
    select,
    unpack,
    tonumber,
    tostring,
    rawequal(args) {
      meter.scan(toText(args.any(1))?.length ?? 0);
      return args.any(1) === args.any(2);
    },
    rawget: (args) => args.table(1).get(args.any(2)),
    rawset,
    getmetatable: (args) => getmetatable(args, lua.stringMetatable),
    setmetatable,
    loadstring: (args) => compile(args.string(1), args.string(2, args.string(1))),
    *load(args): Task {
      const source = new TextBuilder();
      for (;;) {
        const part = toText(yield [args.function(1)]);
        if (!part) break;
        source.add(part);
      }
      return compile(source.text, args.string(2, "=(load)"));
    },
    collectgarbage: () => 0,
    gcinfo: () => 0,
  };
}

/**
 * `select('#', ...)` counts the values, and `select(n, ...)` returns them from the nth on, counted from the end if n <
 * 0.
 */
function select(args: Arguments): Results {
  if (toText(args.optional(1))?.[0] === "#") return args.count - 1;
  const from = args.int(1) < 0 ? args.count + args.int(1) : args.int(1);
  if (from < 1) throw new BadArgument(1, "index out of range");
  return args.values.slice(from);
}

function unpack(args: Arguments): Results {
  const table = args.table(1);
  const first = args.int(2, 1);
  const length = args.int(3, table.length) - first + 1;
  if (length + args.count > MAX_RESULTS) throw new LuaError("too many results to unpack");
  const values: Value[] = [];
  for (let i = 0; i < length; i++) values.push(table.get(first + i));
  return values;
}

function* tostring(args: Arguments, state: BaseState): Task {
  const value = args.any(1);
  if (typeof value !== "object") return toText(value) ?? `${value ?? "nil"}`;
  if (value === JSON_NULL) return "userdata: (nil)";
  const method = value instanceof Table ? value.metatable?.get("__tostring") : undefined;
  if (method !== undefined) return yield [method, value];
  const addresses = state.addresses ??= new Map();
  meter.hold(128);
  if (!addresses.has(value)) addresses.set(value, FIRST_ADDRESS + 16 * addresses.size);
  return `${typeOf(value)}: 0x${addresses.get(value).toString(16)}`;
}

function rawset(args: Arguments): Results {
  const table = args.writableTable(1);
  const key = args.any(2);
  const value = args.any(3);
  if (keyError(key) !== undefined) throw new LuaError(keyError(key), 0);
  table.set(key, value);
  return table;
}

/** A `__metatable` field hides the metatable, and protects it from `setmetatable`. */
function getmetatable(args: Arguments, stringMetatable: Value): Results {
  const value = args.any(1);
  if (typeof value === "string") return stringMetatable;
  if (!(value instanceof Table) || value.metatable === null) return undefined;
  return value.metatable.get("__metatable") ?? value.metatable;
}

function setmetatable(args: Arguments): Results {
  const table = args.writableTable(1);
  const metatable = args.optional(2);
  if (args.count < 2 || !(metatable === undefined || metatable instanceof Table)) {
    throw new BadArgument(2, "nil or table expected");
  }
  if (table.metatable?.get("__metatable") !== undefined) throw new LuaError("cannot change a protected metatable");
  table.metatable = metatable ?? null;
  return table;
}

function tonumber(args: Arguments): Results {
  const base = args.int(2, 10);
  return base === 10 ? toNumber(args.any(1)) : parseUnsigned(args.scanned(1), base);
}

/** C's `strtoul`, which saturates at an overflow, and wraps a negative number around. */
function parseUnsigned(text: string, base: number): number | undefined {
  if (base < 2 || base > 36) throw new BadArgument(2, "base out of range");
  const [, sign, digits] = /^[\t-\r ]*([+-]?)([\da-z]+)[\t-\r ]*$/i.exec(text) ?? [];
  if (digits === undefined) return undefined;
  meter.execute(digits.length);
  let value = 0n;
  for (const character of base === 16 ? digits.replace(/^0x(?=.)/i, "") : digits) {
    const digit = parseInt(character, base);
    if (Number.isNaN(digit)) return undefined;
    if (value <= MAX_UNSIGNED) value = value * BigInt(base) + BigInt(digit);
  }
  if (value > MAX_UNSIGNED) return Number(MAX_UNSIGNED);
  return Number(BigInt.asUintN(64, sign === "-" ? -value : value));
}
