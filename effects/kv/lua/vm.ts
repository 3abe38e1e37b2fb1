// The Lua virtual machine's instruction loop, a port of `lvm.c` that replaces fengari's. It is one long `switch` for
// speed. A slot is a tagged value on the stack, `base` is a function's first register, and A, B and C are the operands.
//
// The loop meters every instruction, and has fast paths for numbers, strings, tables and function calls. Metamethods,
// errors and coroutines are left to fengari, whose stack and call frames it shares.
//
// fengari allocates a stack slot whenever the top rises and deletes it when the top falls. This loop leaves the slots
// in place, which is safe because a closure's variables are detached from the stack when their scope ends.
import { fromLatin1 } from "../engine/words.ts";
import { toText } from "./arguments.ts";
import type { Untyped } from "./fengari_modules.ts";
import { fieldA, fieldAx, fieldB, fieldBx, fieldC, fieldSignedBx, opcodeOf } from "./instruction.ts";
import { meter } from "./meter.ts";
import { pow } from "./portable_math.ts";
import { Header, type Prototype, UPVALUE_IS_LOCAL, UPVALUE_POSITION } from "./prototype.ts";
import {
  BOOLEAN,
  LUA_FUNCTION,
  LuaString,
  NATIVE_FUNCTION,
  NIL,
  NUMBER,
  readSlot,
  type Slot,
  STRING,
  TABLE,
  writeSlot,
} from "./slot.ts";
import { MAX_FREE_KEY_LENGTH, Table } from "./table.ts";

/** The opcodes of Lua 5.3. The bitwise ones and `//` are missing, because they are syntax errors in 5.1. */
const enum Op {
  Move = 0,
  LoadConstant = 1,
  LoadFarConstant = 2,
  LoadBoolean = 3,
  LoadNil = 4,
  GetUpvalue = 5,
  GetGlobal = 6,
  GetField = 7,
  SetGlobal = 8,
  SetUpvalue = 9,
  SetField = 10,
  NewTable = 11,
  Self = 12,
  Add = 13,
  Subtract = 14,
  Multiply = 15,
  Modulo = 16,
  Power = 17,
  Divide = 18,
  Negate = 25,
  Not = 27,
  Length = 28,
  Concatenate = 29,
  Jump = 30,
  Equal = 31,
  Less = 32,
  LessOrEqual = 33,
  Test = 34,
  TestSet = 35,
  Call = 36,
  TailCall = 37,
  Return = 38,
  ForLoop = 39,
  ForPrepare = 40,
  IteratorCall = 41,
  IteratorLoop = 42,
  SetList = 43,
  Closure = 44,
  Vararg = 45,
}

/** Operands from this number on refer to constants. */
const FIRST_CONSTANT = 256;
const ALL_RESULTS = -1;
const ITEMS_PER_SET_LIST = 50;
/** The free stack slots that a library function can rely on. */
const NATIVE_SLOTS = 20;
const OBJECT_BYTES = 64;

/** Replaces fengari's `CallInfo`, whose numbers start as NaN, which makes V8 box them. */
class Frame {
  func: Slot | null = null;
  funcOff = 0;
  top = 0;
  next: Frame | null = null;
  l_base = 0;
  l_savedpc = 0;
  nresults = 0;
  callstatus = 0;
  extra = 0;
  c_k: unknown = null;
  c_ctx: unknown = null;
  c_old_errfunc: unknown = null;

  constructor(readonly previous: Frame) {}

  /** Not stored, because frames would keep the decoded instructions of every active function. */
  get l_code(): unknown {
    return this.func?.value.p?.code;
  }
  set l_code(_: unknown) {}
}

export function pushFrame(thread: Untyped): Frame {
  thread.ci.next = new Frame(thread.ci);
  thread.ci = thread.ci.next;
  return thread.ci;
}

function openFrame(thread: Untyped, at: number, results: number, top: number): Frame {
  const frame = pushFrame(thread);
  frame.func = thread.stack[at];
  frame.funcOff = at;
  frame.nresults = results;
  frame.top = top;
  return frame;
}

/** Returns the function that runs a thread until its current Lua function returns. */
export function instructionLoop(modules: Untyped, onPause: (thread: Untyped) => void): (thread: Untyped) => void {
  const { luaG_runerror, luaG_traceexec } = modules.ldebug;
  const { luaD_call, luaD_checkstack, luaD_poscall, luaD_precall } = modules.ldo;
  const { luaF_close } = modules.lfunc;
  const { LClosure, TValue } = modules.lobject;
  const { CIST_FRESH, CIST_LUA, CIST_TAIL } = modules.lstate;
  const { luaT_trybinTM, TMS } = modules.ltm;
  const { luaV_concat, luaV_equalobj, luaV_gettable, luaV_lessequal, luaV_lessthan, luaV_objlen, settable, tonumber } =
    modules.lvm;

  function execute(thread: Untyped): void {
    const stack: Slot[] = thread.stack;
    thread.ci.callstatus |= CIST_FRESH;
    frames: for (;;) {
      const frame = thread.ci;
      const base = frame.l_base;
      const { p: prototype, upvals: upvalues }: { p: Prototype; upvals: Slot[] } = frame.func.value;
      const { words } = prototype;
      const start = prototype.at + Header.Size;
      const constants = prototype.header(Header.Constants) - FIRST_CONSTANT;
      for (;;) {
        const instruction = words[start + frame.l_savedpc++];
        // The hook fires twice per pause: once to yield, and once after resuming to clear fengari's mark.
        if (thread.hookcount === 1 || meter.shouldPause()) pause(thread);
        meter.execute(1);
        if (stack.length > thread.chargedSlots) {
          allocateObjects(stack.length - thread.chargedSlots);
          thread.chargedSlots = stack.length;
        }
        const A = fieldA(instruction);
        const B = fieldB(instruction);
        const C = fieldC(instruction);
        const opcode: Op = opcodeOf(instruction);
        const at = base + A;
        switch (opcode) {
          case Op.Move:
            copy(stack[base + B], stack[at]);
            break;
          case Op.LoadConstant:
            copy(prototype.constant(fieldBx(instruction)), stack[at]);
            break;
          case Op.LoadFarConstant:
            copy(prototype.constant(fieldAx(words[start + frame.l_savedpc++])), stack[at]);
            break;
          case Op.LoadBoolean:
            set(stack[at], BOOLEAN, B !== 0);
            if (C !== 0) frame.l_savedpc++;
            break;
          case Op.LoadNil:
            for (let i = 0; i <= B; i++) set(stack[at + i], NIL, null);
            break;
          case Op.GetUpvalue:
            copy(upvalues[B], stack[at]);
            break;
          case Op.SetUpvalue:
            copy(stack[at], upvalues[B]);
            break;
          case Op.Self:
          case Op.GetGlobal:
          case Op.GetField: {
            const object = opcode === Op.GetGlobal ? upvalues[B] : stack[base + B];
            if (opcode === Op.Self) copy(object, stack[at + 1]);
            getField(thread, object, operand(stack, base, prototype, constants, C), at);
            break;
          }
          case Op.SetGlobal:
          case Op.SetField: {
            const object = opcode === Op.SetGlobal ? upvalues[A] : stack[at];
            setField(
              thread,
              object,
              operand(stack, base, prototype, constants, B),
              operand(stack, base, prototype, constants, C),
            );
            break;
          }
          case Op.NewTable:
            set(stack[at], TABLE, new Table(decodeSize(B), decodeSize(C)));
            break;
          case Op.Add:
          case Op.Subtract:
          case Op.Multiply:
          case Op.Modulo:
          case Op.Power:
          case Op.Divide:
            calculate(
              thread,
              opcode,
              operand(stack, base, prototype, constants, B),
              operand(stack, base, prototype, constants, C),
              at,
            );
            break;
          case Op.Negate: {
            const number = tonumber(stack[base + B]);
            if (number !== false) set(stack[at], NUMBER, -number);
            else luaT_trybinTM(thread, stack[base + B], stack[base + B], stack[at], TMS.TM_UNM);
            break;
          }
          case Op.Not:
            set(stack[at], BOOLEAN, !isTrue(stack[base + B]));
            break;
          case Op.Length:
            luaV_objlen(thread, stack[at], stack[base + B]);
            break;
          case Op.Concatenate:
            concatenate(thread, base + B, base + C, at);
            break;
          case Op.Jump:
            jump(thread, instruction);
            break;
          case Op.Equal:
          case Op.Less:
          case Op.LessOrEqual: {
            const compare = opcode === Op.Equal ? luaV_equalobj : opcode === Op.Less ? luaV_lessthan : luaV_lessequal;
            const result = compare(
              thread,
              operand(stack, base, prototype, constants, B),
              operand(stack, base, prototype, constants, C),
            );
            const next = words[start + frame.l_savedpc++];
            if (result === A) jump(thread, next);
            break;
          }
          case Op.Test:
          case Op.TestSet: {
            const tested = stack[opcode === Op.Test ? at : base + B];
            const next = words[start + frame.l_savedpc++];
            if (isTrue(tested) !== (C !== 0)) break;
            if (opcode === Op.TestSet) copy(tested, stack[at]);
            jump(thread, next);
            break;
          }
          case Op.Call:
            if (B !== 0) thread.top = at + B;
            if (enter(thread, at, C - 1)) continue frames;
            if (C !== 0) setTop(thread, frame.top);
            break;
          case Op.TailCall:
            if (B !== 0) thread.top = at + B;
            if (!enter(thread, at, ALL_RESULTS)) break;
            if (prototype.hasInner) luaF_close(thread, base);
            replaceCaller(thread);
            continue frames;
          case Op.Return:
            if (prototype.hasInner) luaF_close(thread, base);
            leave(thread, at, B === 0 ? thread.top - at : B - 1);
            if (frame.callstatus & CIST_FRESH) return;
            if (frame.nresults !== ALL_RESULTS) setTop(thread, thread.ci.top);
            continue frames;
          case Op.ForPrepare: {
            toLoopNumber(thread, stack[at + 1], "limit");
            const step = toLoopNumber(thread, stack[at + 2], "step");
            set(stack[at], NUMBER, toLoopNumber(thread, stack[at], "initial value") - step);
            frame.l_savedpc += fieldSignedBx(instruction);
            break;
          }
          case Op.ForLoop: {
            const step = stack[at + 2].value;
            const index = stack[at].value + step;
            if (!(step > 0 ? index <= stack[at + 1].value : index >= stack[at + 1].value)) break;
            stack[at].value = index;
            set(stack[at + 3], NUMBER, index);
            frame.l_savedpc += fieldSignedBx(instruction);
            break;
          }
          case Op.IteratorCall:
            for (let i = 0; i < 3; i++) copy(stack[at + i], stack[at + 3 + i]);
            thread.top = at + 6;
            luaD_call(thread, at + 3, C);
            setTop(thread, frame.top);
            // The next instruction is part of this one, and is metered only if the iterator paused.
            repeatUnlessNil(thread, words[start + frame.l_savedpc++]);
            break;
          case Op.IteratorLoop:
            repeatUnlessNil(thread, instruction);
            break;
          case Op.SetList: {
            const table: Table = stack[at].value;
            const offset = ((C || fieldAx(words[start + frame.l_savedpc++])) - 1) * ITEMS_PER_SET_LIST;
            const count = B || thread.top - at - 1;
            if (count > 0) table.reserve(offset + count);
            for (let i = count; i > 0; i--) table.set(offset + i, readSlot(stack[at + i]));
            setTop(thread, frame.top);
            break;
          }
          case Op.Closure:
            set(stack[at], LUA_FUNCTION, closureOf(thread, prototype.inner(fieldBx(instruction)), upvalues));
            break;
          case Op.Vararg:
            copyVarargs(thread, at, B - 1);
            break;
          default:
            throw new Error(`unexpected opcode ${opcode}`);
        }
      }
    }
  }

  function pause(thread: Untyped): void {
    thread.hook = onPause;
    thread.hookcount = 1;
    luaG_traceexec(thread);
  }

  /** Moves the top of the stack. The slots that it uncovers have arbitrary values. */
  function setTop(thread: Untyped, top: number): void {
    const { stack } = thread;
    for (let at = thread.top; at < top; at++) stack[at] ??= new TValue(NIL, null);
    thread.top = top;
  }

  function getField(thread: Untyped, object: Slot, key: Slot, to: number): void {
    if (object.type === TABLE && isFreeKey(key)) {
      const value = object.value.get(readSlot(key));
      if (value !== undefined || object.value.metatable === null) return writeSlot(thread.stack[to], value);
    }
    luaV_gettable(thread, object, key, to);
  }

  function setField(thread: Untyped, object: Slot, key: Slot, value: Slot): void {
    if (object.type === TABLE && isFreeKey(key) && object.value.metatable === null && !object.value.isReadonly) {
      object.value.set(readSlot(key), readSlot(value));
    } else settable(thread, object, key, value);
  }

  function calculate(thread: Untyped, opcode: Op, left: Slot, right: Slot, to: number): void {
    const a = tonumber(left);
    const b = a === false ? false : tonumber(right);
    if (b !== false) set(thread.stack[to], NUMBER, arithmetic(opcode, a, b));
    else luaT_trybinTM(thread, left, right, thread.stack[to], TMS.TM_ADD + opcode - Op.Add);
  }

  function concatenate(thread: Untyped, first: number, last: number, to: number): void {
    const { ci: frame, stack } = thread;
    let length = 0;
    let isPlain = true;
    for (let at = first; at <= last; at++) {
      if (stack[at].type === STRING) length += stack[at].value.text.length;
      else if (stack[at].type !== NUMBER) isPlain = false;
    }
    meter.checkLength(length);
    if (isPlain) {
      meter.allocate(length + OBJECT_BYTES);
      let text = "";
      for (let at = first; at <= last; at++) text += toText(readSlot(stack[at]));
      return set(stack[to], STRING, new LuaString(text));
    }
    thread.top = last + 1;
    luaV_concat(thread, last - first + 1);
    copy(stack[first], stack[to]);
    setTop(thread, frame.top);
  }

  function jump(thread: Untyped, instruction: number): void {
    const A = fieldA(instruction);
    if (A !== 0) luaF_close(thread, thread.ci.l_base + A - 1);
    thread.ci.l_savedpc += fieldSignedBx(instruction);
  }

  /** Calls the value at `at`. Returns true if it is a Lua function, which has yet to run, and false if it has run. */
  function enter(thread: Untyped, at: number, results: number): boolean {
    const callee: Slot = thread.stack[at];
    if (callee.type === NATIVE_FUNCTION) {
      luaD_checkstack(thread, NATIVE_SLOTS);
      openFrame(thread, at, results, thread.top + NATIVE_SLOTS);
      const count = callee.value(thread);
      leave(thread, thread.top - count, count);
      return false;
    }
    if (callee.type !== LUA_FUNCTION || callee.value.p.is_vararg) return !luaD_precall(thread, at, results);
    const { maxstacksize, numparams } = callee.value.p;
    luaD_checkstack(thread, maxstacksize);
    const firstMissing = thread.top;
    setTop(thread, at + 1 + maxstacksize);
    for (let i = firstMissing; i <= at + numparams; i++) set(thread.stack[i], NIL, null);
    const frame = openFrame(thread, at, results, thread.top);
    frame.l_base = at + 1;
    frame.callstatus = CIST_LUA;
    return true;
  }

  /** Returns `count` values from `at` on to the caller. */
  function leave(thread: Untyped, at: number, count: number): void {
    const { ci: frame, stack } = thread;
    if (frame.nresults !== 0 && (frame.nresults !== 1 || count === 0)) return luaD_poscall(thread, frame, at, count);
    if (frame.nresults === 1) copy(stack[at], stack[frame.funcOff]);
    thread.top = frame.funcOff + frame.nresults;
    thread.ci = frame.previous;
    thread.ci.next = null;
  }

  /** Completes a tail call by moving the newest frame onto the one before it. */
  function replaceCaller(thread: Untyped): void {
    const { ci: callee, stack } = thread;
    const frame = callee.previous;
    thread.ci = frame;
    const distance = callee.funcOff - frame.funcOff;
    const end = callee.l_base + callee.func.value.p.numparams;
    for (let at = callee.funcOff; at < end; at++) copy(stack[at], stack[at - distance]);
    thread.top -= distance;
    frame.top = thread.top;
    frame.l_base = callee.l_base - distance;
    frame.l_savedpc = 0;
    frame.callstatus |= CIST_TAIL;
    frame.next = null;
  }

  function toLoopNumber(thread: Untyped, slot: Slot, role: string): number {
    const number = tonumber(slot);
    if (number === false) luaG_runerror(thread, fromLatin1(`'for' ${role} must be a number`));
    set(slot, NUMBER, number);
    return number;
  }

  function closureOf(thread: Untyped, prototype: Prototype, enclosing: readonly Slot[]): unknown {
    const first = prototype.header(Header.Upvalues);
    const count = prototype.header(Header.Variables) - first;
    allocateObjects(1 + count);
    const closure = new LClosure(thread, count);
    closure.p = prototype;
    for (let i = 0; i < count; i++) {
      const upvalue = prototype.words[first + i];
      const position = upvalue & UPVALUE_POSITION;
      closure.upvals[i] = upvalue & UPVALUE_IS_LOCAL ? thread.stack[thread.ci.l_base + position] : enclosing[position];
    }
    return closure;
  }

  function copyVarargs(thread: Untyped, to: number, wanted: number): void {
    const { ci: { func, funcOff, l_base: base }, stack } = thread;
    meter.execute(base - funcOff);
    const count = Math.max(0, base - funcOff - func.value.p.numparams - 1);
    if (wanted === ALL_RESULTS) {
      wanted = count;
      luaD_checkstack(thread, wanted);
      setTop(thread, to + count);
    }
    for (let i = 0; i < wanted; i++) {
      if (i < count) copy(stack[base - count + i], stack[to + i]);
      else set(stack[to + i], NIL, null);
    }
  }

  return execute;
}

/** Reads the usual constants without a call, because V8 inlines too little into a function as long as `execute`. */
function operand(stack: readonly Slot[], base: number, prototype: Prototype, constants: number, index: number): Slot {
  if (index < FIRST_CONSTANT) return stack[base + index];
  return prototype.chunk.slots[prototype.words[constants + index]] ?? prototype.constant(index - FIRST_CONSTANT);
}

function set(slot: Slot, type: number, value: unknown): void {
  slot.type = type;
  slot.value = value;
}

function copy(from: Slot, to: Slot): void {
  set(to, from.type, from.value);
}

function isTrue({ type, value }: Slot): boolean {
  return type !== NIL && (type !== BOOLEAN || value !== false);
}

/** Whether a key is valid and its lookup is not metered, so that fengari can repeat the lookup. */
function isFreeKey({ type, value }: Slot): boolean {
  return type === STRING ? value.text.length <= MAX_FREE_KEY_LENGTH : type === NUMBER && !Number.isNaN(value);
}

function arithmetic(opcode: Op, a: number, b: number): number {
  if (opcode === Op.Add) return a + b;
  if (opcode === Op.Subtract) return a - b;
  if (opcode === Op.Multiply) return a * b;
  if (opcode === Op.Divide) return a / b;
  return opcode === Op.Modulo ? modulo(a, b) : pow(a, b);
}

/** The `%` of Lua 5.1. */
export function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

function repeatUnlessNil({ ci: frame, stack }: Untyped, instruction: number): void {
  const at = frame.l_base + fieldA(instruction);
  if (stack[at + 1].type === NIL) return;
  copy(stack[at + 1], stack[at]);
  frame.l_savedpc += fieldSignedBx(instruction);
}

/** A table constructor's sizes are one-byte floats. */
function decodeSize(byte: number): number {
  return byte < 8 ? byte : ((byte & 7) + 8) << ((byte >> 3) - 1);
}

/** Charges for stack slots with their call frames, or for a closure and its upvalues. */
function allocateObjects(count: number): void {
  meter.allocate(OBJECT_BYTES * count, 3 * OBJECT_BYTES * count);
}
