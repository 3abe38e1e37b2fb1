// Converts between our Lua values and fengari's slots, which are pairs of a type tag and a value.
import { fromLatin1 } from "../engine/words.ts";
import type { Untyped } from "./fengari_modules.ts";
import { type Reference, Table, type Value } from "./table.ts";

/** The tagged slot that fengari's stack, constants and upvalues consist of. */
export interface Slot {
  type: number;
  value: Untyped;
}

// fengari's type tags.
export const NIL = 0;
export const BOOLEAN = 1;
export const USERDATA = 2;
export const NUMBER = 3;
export const TABLE = 5;
export const LUA_FUNCTION = 6;
export const THREAD = 8;
export const STRING = 20;
export const NATIVE_FUNCTION = 22;

/** Where an interpreter object caches its `Reference`, which must be unique to serve as a table key. */
const REFERENCE = Symbol("reference");

export const JSON_NULL: Reference = referenceTo(USERDATA, {});

/** Replaces fengari's byte strings. It needs bytes only for error messages and metamethods. */
export class LuaString {
  constructor(readonly text: string) {}

  getstr(): Uint8Array {
    return fromLatin1(this.text);
  }

  tsslen(): number {
    return this.text.length;
  }
}

export function readSlot({ type, value }: Slot): Value {
  if (type === STRING) return value.text;
  if (type === NUMBER || type === TABLE) return value;
  if (type === NIL) return undefined;
  return type === BOOLEAN ? Boolean(value) : referenceTo(type, value);
}

export function writeSlot(slot: Slot, value: Value): void {
  if (typeof value === "string") {
    slot.type = STRING;
    slot.value = new LuaString(value);
  } else if (typeof value === "object" && !(value instanceof Table)) {
    slot.type = value.type;
    slot.value = value.value;
  } else {
    if (typeof value === "object") slot.type = TABLE;
    else if (typeof value === "number") slot.type = NUMBER;
    else slot.type = value === undefined ? NIL : BOOLEAN;
    slot.value = value ?? null;
  }
}

function referenceTo(type: number, value: Untyped): Reference {
  return value[REFERENCE] ??= {
    kind: type === USERDATA ? "userdata" : type === THREAD ? "thread" : "function",
    type,
    value,
  };
}
