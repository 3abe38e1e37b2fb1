// Finds what is wrong with a value that an untyped caller gives to `step`. Such a value has no line of its own form,
// because the codecs cannot encode it. The log describes it instead, so that `replay` can name the field.
import { formatValue } from "../../core/arguments/format_value.ts";
import { isLog } from "../../core/arguments/start_check.ts";
import { isWhole } from "../../core/entry.ts";
import type { MessageType } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { isInstance } from "../base/realm.ts";
import { isObject } from "../json/struct.ts";
import {
  type Extra,
  extraOf,
  fieldsOf,
  flagsOf,
  HEADER_FIELDS,
  isPeerType,
  type Kind,
  TYPE_NAMES,
} from "../wire/message_table.ts";

/** What a field must hold. The keys are part of the log format. */
export const EXPECTATIONS = {
  array: "an array",
  boolean: "true or false",
  bytes: "a Uint8Array",
  integer: "a non-negative integer",
  log: "a Log",
  messageType: "the type of a message",
  name: "one of the names that its type lists",
  number: "a number",
  object: "an object",
  option: "an Option",
  receiver: "the id of the node that gets it",
  state: "a state that bootstrap, start or step has returned",
  string: "a string",
} as const;

/** The first wrong field of a value. */
export interface Flaw {
  /** Its path, such as `entries.0.data`. Empty if the whole value is wrong. */
  readonly field: string;
  readonly expected: keyof typeof EXPECTATIONS;
  /** What the field holds, in words. */
  readonly got: string;
}

/** A call of `step` with an invalid argument. */
export interface Malformed extends Flaw {
  readonly argument: "message" | "state";
  /** The `type` of the message, or an empty string. */
  readonly type: string;
  /** Whether the call has had an effect. A replay cannot repeat it, so the later states are then unknown. */
  readonly hasEffect: boolean;
}

type Check = (value: unknown) => Flaw | null;

function leaf(expected: Flaw["expected"], is: (value: unknown) => boolean): Check {
  return (value) => is(value) ? null : flaw(expected, value);
}

function flaw(expected: Flaw["expected"], value: unknown): Flaw {
  return { field: "", expected, got: isInstance(value, Uint8Array) ? EXPECTATIONS.bytes : formatValue(value) };
}

function within(key: string | number, inner: Flaw | null): Flaw | null {
  return inner && { ...inner, field: inner.field === "" ? `${key}` : `${key}.${inner.field}` };
}

function object(fields: Readonly<Record<string, Check>>): Check {
  const checks = Object.entries(fields);
  return (value) => {
    if (!isObject(value) || isInstance(value, Uint8Array)) return flaw("object", value);
    for (const [key, check] of checks) {
      const found = check(value[key]);
      if (found !== null) return within(key, found);
    }
    return null;
  };
}

function array(item: Check): Check {
  return (value) => {
    if (!Array.isArray(value)) return flaw("array", value);
    for (let i = 0; i < value.length; i++) {
      const found = item(value[i]);
      if (found !== null) return within(i, found);
    }
    return null;
  };
}

function option(some: Check): Check {
  return (value) => {
    if (!isObject(value) || (value._tag !== "None" && value._tag !== "Some")) return flaw("option", value);
    return value._tag === "None" ? null : within("value", some(value.value));
  };
}

function omissible(check: Check): Check {
  return (value) => value === undefined ? null : check(value);
}

function oneOf(...names: readonly unknown[]): Check {
  return leaf("name", (value) => names.includes(value));
}

const integer = leaf("integer", (value) => typeof value === "number" && isWhole(value));
const boolean = leaf("boolean", (value) => typeof value === "boolean");
const bytes = leaf("bytes", (value) => isInstance(value, Uint8Array));
const ids = array(integer);
const POSITION = { index: integer, term: integer };
const PROPOSAL = { data: bytes, type: oneOf("normal", "confChange", "confChangeV2", "empty"), size: integer };
const configuration = object({
  voters: ids,
  votersOutgoing: ids,
  learners: ids,
  learnersNext: ids,
  autoLeave: boolean,
});

const KINDS: Readonly<Record<Kind, Check>> = {
  whole: integer,
  real: leaf("number", (value) => typeof value === "number"),
  node: integer,
  boolean,
  bytes,
  position: object(POSITION),
  entries: array(object({ ...PROPOSAL, ...POSITION })),
  proposals: array(object(PROPOSAL)),
  snapshot: object({ ...POSITION, configuration, data: bytes }),
  configuration,
  confChange: object({
    transition: oneOf("auto", "jointImplicit", "jointExplicit"),
    changes: array(object({ type: oneOf("addNode", "removeNode", "updateNode", "addLearnerNode"), id: integer })),
    context: bytes,
  }),
  peerMessage: (value) => flawOfMessage(value, isPeerType),
  whyIgnored: oneOf("PeerRefused", "PeerUnconfirmed", "Backlog", "DiskFull", "Unexpected"),
  "whole?": option(integer),
  "position?": option(object(POSITION)),
};

const EXTRAS: Readonly<Record<Extra, Check>> = {
  among: ids,
  moveReason: leaf("string", (value) => typeof value === "string"),
};

function checkFor(type: MessageType): Check {
  const kinds: Readonly<Record<string, Kind>> = { ...isPeerType(type) && HEADER_FIELDS, ...fieldsOf(type) };
  const extra = extraOf(type);
  return object({
    ...Object.fromEntries(Object.entries(kinds).map(([name, kind]) => [name, KINDS[kind]])),
    ...Object.fromEntries(flagsOf(type).flat().map((name) => [name, omissible(boolean)])),
    ...extra && { [extra]: omissible(EXTRAS[extra]) },
  });
}

const MESSAGES: ReadonlyMap<unknown, { readonly type: MessageType; readonly check: Check }> = new Map(
  TYPE_NAMES.map((type) => [type, { type, check: checkFor(type) }]),
);

/** Null if `value` is a message whose line can be read again. */
export function flawOfMessage(value: unknown, allows: (type: MessageType) => boolean = () => true): Flaw | null {
  if (!isObject(value)) return flaw("object", value);
  const known = MESSAGES.get(value.type);
  return known !== undefined && allows(known.type)
    ? known.check(value)
    : within("type", flaw("messageType", value.type));
}

const storedParts = object({ term: integer, vote: KINDS["whole?"], snapshot: option(KINDS.snapshot) });

/** Checks the parts of a state that a shell reads from its disk, or may have copied. */
export function flawOfState(node: Node): Flaw | null {
  const { log } = node;
  if (!isLog(log)) return within("log", flaw("log", log));
  return storedParts(node) ?? within("log", KINDS.entries(log.slice(log.first, log.lastIndex)));
}
