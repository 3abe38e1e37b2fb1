// Turns fengari, a Lua 5.3 implementation in JavaScript, into the deterministic and metered Lua 5.1 that Redis scripts
// need.
//
// We keep fengari's compiler and its handling of errors, metamethods and coroutines. The `patch…` functions replace its
// strings, tables, compiled functions and instruction loop with ours. Its standard library is not used. The names of
// the patched functions are those of Lua's C source.
//
// fengari's modules copy each other's exports as they load, so each one must be patched before the next is loaded.
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { keyError, READONLY, toNumber, toText } from "./arguments.ts";
import { load, OPCODES, type Untyped } from "./fengari_modules.ts";
import { patchInstructions } from "./instruction.ts";
import { meter } from "./meter.ts";
import { patchCompiler } from "./packing.ts";
import { pow } from "./portable_math.ts";
import { LuaString, NIL, NUMBER, readSlot, USERDATA, writeSlot } from "./slot.ts";
import { instructionLoop, modulo, pushFrame } from "./vm.ts";
import { Table, type Value } from "./table.ts";

/** Lua's C API, with conversions between stack slots and values. */
export interface Fengari {
  readonly api: Untyped;
  push(thread: Untyped, value: Value): void;
  /** Removes and returns the top `count` values of the stack. */
  pop(thread: Untyped, count: number): Value[];
}

export interface Hooks {
  /** Called between instructions. It must yield the thread. */
  onPause(thread: Untyped): void;
  /** Receives JavaScript exceptions, which fengari would swallow. */
  onException(error: unknown): void;
}

/** Loads fengari. Call once per process. */
export async function loadFengari({ onPause, onException }: Hooks): Promise<Fengari> {
  const defs = await withoutConfiguration(() => load("defs"));
  defs.constant_types.LUA_TNUMINT = NUMBER;
  Object.assign(await load("luaconf"), {
    LUA_COMPAT_FLOATSTRING: true,
    LUAI_MAXSTACK: 200_000,
    lua_number2str: toText,
  });
  const llimits = await load("llimits");
  llimits.luai_nummod = (_: Untyped, a: number, b: number) => modulo(a, b);
  patchStrings(await load("lstring"));
  patchInstructions(await load("lopcodes"));
  await load("lapi"); // The remaining modules form a cycle that must be entered here.
  const modules = {
    ldebug: await load("ldebug"),
    ldo: await load("ldo"),
    lfunc: await load("lfunc"),
    llex: await load("llex"),
    lobject: await load("lobject"),
    lparser: await load("lparser"),
    lstate: await load("lstate"),
    ltable: await load("ltable"),
    ltm: await load("ltm"),
    lvm: await load("lvm"),
  };
  const { TValue } = modules.lobject;
  const toSlot = (value: Value): Untyped => {
    const slot = new TValue(NIL, null);
    writeSlot(slot, value);
    return slot;
  };
  patchValues(modules);
  patchTables(modules, toSlot);
  patchCompiler(modules, toSlot);
  patchMetamethods(modules);
  modules.lstate.luaE_extendCI = pushFrame;
  modules.lvm.luaV_execute = reportingExceptions(instructionLoop(modules, onPause), onException);
  return {
    api: { ...await load("lua"), ...await load("lauxlib") },
    push: (thread, value) => writeSlot(thread.stack[thread.top++] ??= new TValue(NIL, null), value),
    pop(thread, count) {
      const values = new Array<Value>(count);
      while (count > 0) values[--count] = readSlot(thread.stack[--thread.top]);
      return values;
    },
  };
}

/** Runs the compiler, which calls `Math.pow` directly to fold `^`. */
export function withPortablePow<A>(work: () => A): A {
  const native = Math.pow;
  Math.pow = pow;
  try {
    return work();
  } finally {
    Math.pow = native;
  }
}

/** fengari reads FENGARICONF, which needs a permission and could make replicas differ. */
async function withoutConfiguration<A>(work: () => Promise<A>): Promise<A> {
  const { default: process } = await import("node:process");
  const { env } = process;
  // With `env` as the target, the proxy's invariant checks would still read the variable.
  process.env = new Proxy({}, {
    get: (_, name) => name === "FENGARICONF" ? undefined : Reflect.get(env, name),
    set: (_, name, value) => Reflect.set(env, name, value),
    has: (_, name) => name in env,
    ownKeys: () => Reflect.ownKeys(env),
    deleteProperty: (_, name) => Reflect.deleteProperty(env, name),
    getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(env, name),
  });
  try {
    return await work();
  } finally {
    process.env = env;
  }
}

/** Replaces byte-array strings with metered JavaScript strings. */
function patchStrings(lstring: Untyped): void {
  // Not an arrow function, because fengari calls it with `new`.
  const create = function (_: Untyped, bytes: Uint8Array): LuaString {
    meter.checkLength(bytes.length);
    meter.allocate(bytes.length);
    return new LuaString(asLatin1(bytes));
  };
  const read = ({ text }: LuaString): string => {
    meter.scan(text.length >> 4);
    return text;
  };
  Object.assign(lstring, {
    TString: LuaString,
    luaS_bless: create,
    luaS_new: create,
    luaS_newliteral: (_: Untyped, text: string) => new LuaString(text),
    luaS_eqlngstr: (a: LuaString, b: LuaString) => a.text.length === b.text.length && read(a) === b.text,
    luaS_hashlongstr: read,
    // Only the lexer's keyword table uses this, and `goto` is not a keyword in 5.1.
    luaS_hash: (bytes: Uint8Array) => asLatin1(bytes).replace("goto", ""),
  });
}

/** Makes every number a double, as in 5.1, which has no integers. */
function patchValues({ lobject }: Untyped): void {
  lobject.TValue.prototype.ttisinteger = () => false;
  lobject.luaO_str2num = (bytes: Uint8Array, result: Untyped) => {
    const number = toNumber(asLatin1(bytes));
    if (number === undefined) return 0;
    result.setfltvalue(number);
    return bytes.length + 1;
  };
}

/** Replaces fengari's tables with `Table`, which has the layout and iteration order of 5.1. */
function patchTables({ ldebug, ltable }: Untyped, toSlot: (value: Value) => Untyped): void {
  // The lexer interns strings through this field of fengari's tables. Interning is optional.
  Object.defineProperty(Table.prototype, "strong", { value: new Map() });
  Object.assign(ltable, {
    luaH_new: () => new Table(),
    luaH_get: (_: Untyped, table: Table, key: Untyped) => toSlot(table.get(fromKey(key))),
    luaH_getint: (table: Table, key: number) => toSlot(table.get(key)),
    luaH_getstr: (table: Table, key: LuaString) => toSlot(table.get(key.text)),
    luaH_getn: (table: Table) => table.length,
    luaH_setint(table: Table, key: number, value: Untyped) {
      table.reserve(key);
      table.set(key, readSlot(value));
    },
    luaH_setfrom(thread: Untyped, table: Table, slot: Untyped, value: Untyped) {
      const key = fromKey(slot);
      const error = table.isReadonly ? READONLY : keyError(key);
      if (error !== undefined) ldebug.luaG_runerror(thread, fromLatin1(error));
      table.set(key, readSlot(value));
    },
  });
}

/** The compiler indexes its integer constants as light userdata. */
function fromKey(slot: Untyped): Value {
  return typeof slot.value === "number" && slot.type === USERDATA ? slot.value : readSlot(slot);
}

/** In 5.1, tables ignore `__len`, and a comparison needs the same metamethod on both operands. */
function patchMetamethods({ ltm }: Untyped): void {
  const { fasttm, luaT_callTM, luaT_callorderTM, luaT_gettmbyobj, TMS } = ltm;
  const haveSameMetamethod = (thread: Untyped, a: Untyped, b: Untyped, event: number): boolean =>
    luaT_gettmbyobj(thread, a, event).value === luaT_gettmbyobj(thread, b, event).value;
  ltm.fasttm = (thread: Untyped, table: Table, event: number) =>
    event === TMS.TM_LEN ? null : fasttm(thread, table, event);
  ltm.luaT_callorderTM = (thread: Untyped, a: Untyped, b: Untyped, event: number) =>
    haveSameMetamethod(thread, a, b, event) ? luaT_callorderTM(thread, a, b, event) : null;
  ltm.luaT_callTM = (thread: Untyped, method: Untyped, a: Untyped, b: Untyped, result: Untyped, hasResult: number) =>
    instructionOf(thread)?.opcode === OPCODES.OP_EQ && !haveSameMetamethod(thread, a, b, TMS.TM_EQ)
      ? result.setbvalue(false)
      : luaT_callTM(thread, method, a, b, result, hasResult);
}

function reportingExceptions(execute: (thread: Untyped) => void, onException: Hooks["onException"]): typeof execute {
  return (thread) => {
    try {
      execute(thread);
    } catch (error) {
      if (error !== thread.errorJmp) onException(error); // Lua errors and yields throw `errorJmp`.
      throw error;
    }
  };
}

function instructionOf({ ci }: Untyped): Untyped {
  return ci?.l_code?.[ci.l_savedpc - 1];
}
