// Lua's global functions, such as `pairs`, `tostring` and `setmetatable`, with the results and error messages of Lua
// 5.1. `pcall` and `xpcall` are in `../interpreter.ts`.
import {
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

export function baseLibrary<State extends BaseState>(lua: Interpreter<State>): Library<State> {
  const next = lua.native((args) => {
    const entry = args.table(1).next(args.optional(2));
    if (entry === null) throw new LuaError("invalid key to 'next'", 0);
    return entry;
  });
  const nextIndex = lua.native((args) => {
    const index = args.int(2) + 1;
    const value = args.table(1).get(index);
    return value === undefined ? [] : [index, value];
  });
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
    select(args) {
      if (toText(args.optional(1))?.[0] === "#") return args.count - 1;
      const from = args.int(1) < 0 ? args.count + args.int(1) : args.int(1);
      if (from < 1) throw new BadArgument(1, "index out of range");
      return args.values.slice(from);
    },
    unpack(args) {
      const table = args.table(1);
      const first = args.int(2, 1);
      const length = args.int(3, table.length) - first + 1;
      if (length + args.count > MAX_RESULTS) throw new LuaError("too many results to unpack");
      const values: Value[] = [];
      for (let i = 0; i < length; i++) values.push(table.get(first + i));
      return values;
    },
    tonumber: (args) => args.int(2, 10) === 10 ? toNumber(args.any(1)) : parseUnsigned(args.scanned(1), args.int(2)),
    *tostring(args, state): Task {
      const value = args.any(1);
      if (typeof value !== "object") return toText(value) ?? `${value ?? "nil"}`;
      if (value === JSON_NULL) return "userdata: (nil)";
      const method = value instanceof Table ? value.metatable?.get("__tostring") : undefined;
      if (method !== undefined) return yield [method, value];
      const addresses = state.addresses ??= new Map();
      meter.hold(128);
      if (!addresses.has(value)) addresses.set(value, FIRST_ADDRESS + 16 * addresses.size);
      return `${typeOf(value)}: 0x${addresses.get(value).toString(16)}`;
    },
    rawequal(args) {
      meter.scan(toText(args.any(1))?.length ?? 0);
      return args.any(1) === args.any(2);
    },
    rawget: (args) => args.table(1).get(args.any(2)),
    rawset(args) {
      const table = args.writableTable(1);
      const key = args.any(2);
      const value = args.any(3);
      if (keyError(key) !== undefined) throw new LuaError(keyError(key), 0);
      table.set(key, value);
      return table;
    },
    getmetatable(args) {
      const value = args.any(1);
      if (typeof value === "string") return lua.stringMetatable;
      if (!(value instanceof Table) || value.metatable === null) return undefined;
      return value.metatable.get("__metatable") ?? value.metatable;
    },
    setmetatable(args) {
      const table = args.writableTable(1);
      const metatable = args.optional(2);
      if (args.count < 2 || !(metatable === undefined || metatable instanceof Table)) {
        throw new BadArgument(2, "nil or table expected");
      }
      if (table.metatable?.get("__metatable") !== undefined) throw new LuaError("cannot change a protected metatable");
      table.metatable = metatable ?? null;
      return table;
    },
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

/** C's `strtoul`. */
function parseUnsigned(text: string, base: number): number | undefined {
  if (base < 2 || base > 36) throw new BadArgument(2, "base out of range");
  const [, sign, digits] = /^[\t-\r ]*([+-]?)([\da-z]+)[\t-\r ]*$/i.exec(text) ?? [];
  if (digits === undefined) return undefined;
  meter.execute(digits.length);
  let value = 0n;
  for (const character of base === 16 ? digits.replace(/^0x(?=.)/i, "") : digits) {
    const digit = parseInt(character, base);
    if (Number.isNaN(digit)) return undefined;
    if (value >> 64n === 0n) value = value * BigInt(base) + BigInt(digit);
  }
  // Like C's `strtoul`, this saturates at an overflow, and wraps a negative number around.
  const signed = value >> 64n > 0n ? -1n : sign === "-" ? -value : value;
  return Number(BigInt.asUintN(64, signed));
}
