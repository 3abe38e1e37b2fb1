/**
 * Adapts fengari's compiler and virtual machine (Lua 5.3) to deterministic, metered Lua 5.1. Its modules copy each
 * other's exports as they load, so they are loaded and patched one at a time. Its standard library is not used.
 *
 * @module
 */
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { keyError, READONLY, toNumber, toText } from "./arguments.ts";
import { load, OPCODES, type Untyped } from "./fengari_modules.ts";
import { meter } from "./meter.ts";
import { pow } from "./portable_math.ts";
import { type Reference, Table, type Value } from "./table.ts";

/** Lua's C API, with conversions between stack slots and values. */
export interface Fengari {
  readonly api: Untyped;
  push(thread: Untyped, value: Value): void;
  /** Removes and returns the top `count` values of the stack. */
  pop(thread: Untyped, count: number): Value[];
}

/** fengari's type tags. */
const [NIL, BOOLEAN, USERDATA, NUMBER, TABLE, THREAD, STRING] = [0, 1, 2, 3, 5, 8, 20];
const { OP_CLOSURE, OP_CONCAT, OP_EQ, OP_NEWTABLE, OP_VARARG } = OPCODES;
const OBJECT_BYTES = 64;

/** Where an interpreter object caches its `Reference`, which must be unique to serve as a table key. */
const REFERENCE = Symbol("reference");

export const JSON_NULL: Reference = referenceTo(USERDATA, {});

/** Replaces fengari's byte strings. The VM needs bytes only to concatenate. */
class LuaString {
  constructor(readonly text: string) {}

  getstr(): Uint8Array {
    return fromLatin1(this.text);
  }

  tsslen(): number {
    return this.text.length;
  }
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
  llimits.luai_nummod = (_: Untyped, a: number, b: number) => a - Math.floor(a / b) * b;
  patchStrings(await load("lstring"));
  await load("lapi"); // The remaining modules form a cycle that must be entered here.
  const modules = {
    ldebug: await load("ldebug"),
    lfunc: await load("lfunc"),
    lobject: await load("lobject"),
    ltable: await load("ltable"),
    ltm: await load("ltm"),
  };
  patchValues(modules);
  patchTables(modules);
  patchMetamethods(modules);
  meterInstructions(modules, onPause);
  reportExceptions(await load("lvm"), onException);
  const { TValue } = modules.lobject;
  return {
    api: { ...await load("lua"), ...await load("lauxlib") },
    push: (thread, value) => void (thread.stack[thread.top++] = toSlot(TValue, value)),
    pop(thread, count) {
      const values = new Array<Value>(count);
      while (count > 0) values[--count] = fromSlot(thread.stack[--thread.top]);
      return values;
    },
  };
}

/** Runs the compiler or the VM, both of which call `Math.pow` directly for `^`. */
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

function referenceTo(type: number, value: Untyped): Reference {
  return value[REFERENCE] ??= {
    kind: type === USERDATA ? "userdata" : type === THREAD ? "thread" : "function",
    type,
    value,
  };
}

function fromSlot({ type, value }: Untyped): Value {
  if (type === STRING) return value.text;
  if (type === NUMBER || type === TABLE) return value;
  return type === NIL ? undefined : type === BOOLEAN ? Boolean(value) : referenceTo(type, value);
}

function toSlot(TValue: Untyped, value: Value): Untyped {
  if (typeof value === "string") return new TValue(STRING, new LuaString(value));
  if (typeof value === "number") return new TValue(NUMBER, value);
  if (value === undefined) return new TValue(NIL, null);
  if (typeof value === "boolean") return new TValue(BOOLEAN, value);
  return value instanceof Table ? new TValue(TABLE, value) : new TValue(value.type, value.value);
}

function patchStrings(lstring: Untyped): void {
  // Not an arrow function, because fengari calls it with `new`.
  const create = function (_: Untyped, bytes: Uint8Array): LuaString {
    meter.checkLength(bytes.length);
    meter.allocate(bytes.length);
    return new LuaString(asLatin1(bytes));
  };
  const read = ({ text }: LuaString): string => (meter.scan(text.length >> 4), text);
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

function patchValues({ lfunc, lobject }: Untyped): void {
  lobject.TValue.prototype.ttisinteger = () => false;
  lobject.luaO_str2num = (bytes: Uint8Array, result: Untyped) => {
    const number = toNumber(asLatin1(bytes));
    if (number === undefined) return 0;
    result.setfltvalue(number);
    return bytes.length + 1;
  };
  // 5.3 reuses closures, which would make their identity depend on earlier scripts.
  Object.defineProperty(lfunc.Proto.prototype, "cache", { get: () => null, set() {} });
}

function patchTables({ ldebug, lobject: { TValue }, ltable }: Untyped): void {
  // The lexer interns strings through this field of fengari's tables. Interning is optional.
  Object.defineProperty(Table.prototype, "strong", { value: new Map() });
  const decodeSize = (byte: number): number => byte < 8 ? byte : (byte & 7) + 8 << (byte >> 3) - 1;
  Object.assign(ltable, {
    luaH_new(thread: Untyped) {
      const at = instructionOf(thread);
      return at?.opcode === OP_NEWTABLE ? new Table(decodeSize(at.B), decodeSize(at.C)) : new Table();
    },
    luaH_get: (_: Untyped, table: Table, key: Untyped) => toSlot(TValue, table.get(fromKey(key))),
    luaH_getint: (table: Table, key: number) => toSlot(TValue, table.get(key)),
    luaH_getstr: (table: Table, key: LuaString) => toSlot(TValue, table.get(key.text)),
    luaH_getn: (table: Table) => table.length,
    luaH_setint(table: Table, key: number, value: Untyped) {
      table.reserve(key);
      table.set(key, fromSlot(value));
    },
    luaH_setfrom(thread: Untyped, table: Table, slot: Untyped, value: Untyped) {
      const key = fromKey(slot);
      const error = table.isReadonly ? READONLY : keyError(key);
      if (error !== undefined) ldebug.luaG_runerror(thread, fromLatin1(error));
      table.set(key, fromSlot(value));
    },
  });
}

/** The compiler indexes its integer constants as light userdata. */
function fromKey(slot: Untyped): Value {
  return typeof slot.value === "number" && slot.type === USERDATA ? slot.value : fromSlot(slot);
}

/** In 5.1, tables ignore `__len`, and a comparison needs the same metamethod on both operands. */
function patchMetamethods({ ltm }: Untyped): void {
  const { fasttm, luaT_callTM, luaT_callorderTM, luaT_gettmbyobj, TMS } = ltm;
  const share = (thread: Untyped, a: Untyped, b: Untyped, event: number): boolean =>
    luaT_gettmbyobj(thread, a, event).value === luaT_gettmbyobj(thread, b, event).value;
  ltm.fasttm = (thread: Untyped, table: Table, event: number) =>
    event === TMS.TM_LEN ? null : fasttm(thread, table, event);
  ltm.luaT_callorderTM = (thread: Untyped, a: Untyped, b: Untyped, event: number) =>
    share(thread, a, b, event) ? luaT_callorderTM(thread, a, b, event) : null;
  ltm.luaT_callTM = (thread: Untyped, method: Untyped, a: Untyped, b: Untyped, result: Untyped, hasResult: number) =>
    instructionOf(thread)?.opcode === OP_EQ && !share(thread, a, b, TMS.TM_EQ)
      ? result.setbvalue(false)
      : luaT_callTM(thread, method, a, b, result, hasResult);
}

function meterInstructions({ ldebug }: Untyped, onPause: (thread: Untyped) => void): void {
  const callHook = ldebug.luaG_traceexec;
  ldebug.luaG_traceexec = (thread: Untyped) => {
    const { ci, stack } = thread;
    // The hook fires twice per pause: once to yield, and once after resuming to clear the VM's mark.
    if (thread.hookcount === 1 || meter.shouldPause()) {
      thread.hook = onPause;
      thread.hookcount = 1;
      callHook(thread);
    }
    meter.execute(1);
    if (stack.length > thread.chargedSlots) {
      allocateObjects(stack.length - thread.chargedSlots);
      thread.chargedSlots = stack.length;
    }
    const { opcode, B, C, Bx } = ci.l_code[ci.l_savedpc - 1];
    if (opcode === OP_CLOSURE) allocateObjects(1 + ci.func.value.p.p[Bx].upvalues.length);
    else if (opcode === OP_VARARG) meter.execute(ci.l_base - ci.funcOff);
    else if (opcode === OP_CONCAT) concatenate(stack, ci.l_base + B, ci.l_base + C);
  };
}

/** Charges for stack slots with their call frames, or for a closure and its upvalues. */
function allocateObjects(count: number): void {
  meter.allocate(OBJECT_BYTES * count, 3 * OBJECT_BYTES * count);
}

function reportExceptions(lvm: Untyped, onException: Hooks["onException"]): void {
  const { luaV_execute } = lvm;
  lvm.luaV_execute = (thread: Untyped) => {
    try {
      luaV_execute(thread);
    } catch (error) {
      if (error !== thread.errorJmp) onException(error); // Lua errors and yields throw `errorJmp`.
      throw error;
    }
  };
}

const EMPTY = new LuaString("");

/** Joins adjacent string operands in place before the VM does, which saves converting them to bytes and back. */
function concatenate(stack: Untyped, first: number, last: number): void {
  let length = 0;
  let isPlain = true;
  for (let at = first; at <= last; at++) {
    if (stack[at].type === STRING) length += stack[at].value.text.length;
    else if (stack[at].type !== NUMBER) isPlain = false;
  }
  meter.checkLength(length);
  if (!isPlain) return;
  meter.allocate(length + OBJECT_BYTES);
  let text = "";
  for (let at = first; at <= last; at++) {
    text += toText(fromSlot(stack[at]));
    stack[at].setsvalue(EMPTY);
  }
  stack[first].setsvalue(new LuaString(text));
}

function instructionOf({ ci }: Untyped): Untyped {
  return ci?.l_code?.[ci.l_savedpc - 1];
}
