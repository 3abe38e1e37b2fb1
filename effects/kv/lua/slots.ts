// Converts between values and the tagged slots that fengari's stack, constants and upvalues consist of.
import { fromLatin1 } from "../engine/words.ts";
import type { Untyped } from "./fengari_modules.ts";
import { type Reference, Table, type Value } from "./table.ts";

export interface Slot {
  type: number;
  value: Untyped;
}

/** fengari's type tags. */
export const NIL = 0, BOOLEAN = 1, USERDATA = 2, NUMBER = 3, TABLE = 5, LUA_FUNCTION = 6, THREAD = 8, STRING = 20;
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
  return type === NIL ? undefined : type === BOOLEAN ? Boolean(value) : referenceTo(type, value);
}

export function writeSlot(slot: Slot, value: Value): void {
  if (typeof value === "string") {
    slot.type = STRING;
    slot.value = new LuaString(value);
  } else if (typeof value === "object" && !(value instanceof Table)) {
    slot.type = value.type;
    slot.value = value.value;
  } else {
    slot.type = typeof value === "object"
      ? TABLE
      : typeof value === "number"
      ? NUMBER
      : value === undefined
      ? NIL
      : BOOLEAN;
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
