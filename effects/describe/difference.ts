// Field-by-field comparison of states and outboxes.
//
// Values are normalized for reading first: options are unwrapped, bytes become base64, log entries are keyed by index,
// and a leader's progress is keyed by node id.
import { listInflights } from "../../core/inflights.ts";
import { Log } from "../../core/log.ts";
import type { Node } from "../../core/node.ts";
import type { Step } from "../../core/step.ts";
import { toBase64 } from "../base/bytes.ts";
import { isInstance } from "../base/realm.ts";

/** Marks a field that exists on only one side. */
export const MISSING: unique symbol = Symbol("missing");

/** One field that differs. */
export interface Difference {
  /** The field's path: `own.progress.2.match`, `outbox[0].message.term`. */
  readonly path: string;
  /** The expected value, normalized by {@linkcode plain}. */
  readonly expected: unknown;
  /** The actual value, normalized by {@linkcode plain}. */
  readonly actual: unknown;
}

/** A field that differs between two outcomes of a step. */
export interface StepDifference extends Difference {
  /** The value before the step; {@linkcode MISSING} for outbox fields. */
  readonly before: unknown;
}

/** Lists the fields in which `actual` differs from `expected`. `path` prefixes their paths. */
export function differencesOf(expected: unknown, actual: unknown, path = ""): readonly Difference[] {
  const list: Difference[] = [];
  compare(path, expected, actual, list);
  return list;
}

/** Whether two values are equal in every field. */
export function isEqual(a: unknown, b: unknown): boolean {
  return a === b || differencesOf(a, b).length === 0;
}

/** Lists the fields in which two outcomes of a step from state `before` differ. */
export function stepDifferences(before: Node, expected: Step, actual: Step): readonly StepDifference[] {
  const states = differencesOf(expected[0], actual[0], "node");
  const outboxes = differencesOf(expected[1], actual[1], "outbox");
  return [
    ...states.map((difference) => ({ before: valueAtPath(before, difference.path), ...difference })),
    ...outboxes.map((difference) => ({ before: MISSING, ...difference })),
  ];
}

/** Lists the state fields that a step changed. */
export function changesOf(before: Node, after: Node): readonly Difference[] {
  return before === after ? [] : differencesOf(before, after);
}

/** Formats a difference: `node.vote: expected none, but it is 2 (before: none)`. */
export function describeDifference(difference: Difference | StepDifference): string {
  const { path, expected, actual } = difference;
  const before = "before" in difference && difference.before !== MISSING ? ` (before: ${show(difference.before)})` : "";
  return `${path}: expected ${show(expected)}, but it is ${show(actual)}${before}`;
}

/** Formats a change: `term: 1 → 2`. */
export function describeChanged({ path, expected, actual }: Difference): string {
  return `${path}: ${show(expected)} → ${show(actual)}`;
}

/** Converts a difference to JSON, omitting missing values. */
export function differenceToJson(difference: Difference | StepDifference): unknown {
  const { path, expected, actual } = difference;
  const json: Record<string, unknown> = { path };
  if ("before" in difference && difference.before !== MISSING) json.before = difference.before;
  if (expected !== MISSING) json.expected = expected;
  if (actual !== MISSING) json.actual = actual;
  return json;
}

/** Converts a value to plain JSON data, unwrapping options and expanding logs. */
export function plain(value: unknown): unknown {
  const unwrapped = unwrapOuter(value);
  if (typeof unwrapped !== "object" || unwrapped === null) {
    return typeof unwrapped === "number" && !Number.isFinite(unwrapped) ? String(unwrapped) : unwrapped;
  }
  if (Array.isArray(unwrapped)) return unwrapped.map(plain);
  return Object.fromEntries(Object.entries(unwrapped).map(([name, field]) => [name, plain(field)]));
}

/** Appends the differences between `a` and `b` to `list`. */
function compare(path: string, a: unknown, b: unknown, list: Difference[]): void {
  if (a === b || Object.is(a, b)) return;
  if (a instanceof Log && b instanceof Log) return compareLogs(path, a, b, list);
  const left = unwrapOuter(a);
  const right = unwrapOuter(b);
  if (Object.is(left, right)) return;
  if (Array.isArray(left) && Array.isArray(right)) return compareArrays(path, left, right, list);
  // Two variants of a union, such as two kinds of message, are one difference and not one per field.
  if (isRecord(left) && isRecord(right) && left.type === right.type) return compareRecords(path, left, right, list);
  list.push({ path, expected: plainOrMissing(a), actual: plainOrMissing(b) });
}

function compareArrays(path: string, a: readonly unknown[], b: readonly unknown[], list: Difference[]): void {
  const length = Math.max(a.length, b.length);
  for (let i = 0; i < length; i++) compare(`${path}[${i}]`, elementAt(a, i), elementAt(b, i), list);
}

function compareRecords(
  path: string,
  a: Record<string, unknown>,
  b: Record<string, unknown>,
  list: Difference[],
): void {
  const prefix = path === "" ? "" : `${path}.`;
  for (const name of Object.keys(a)) {
    const other = name in b ? b[name] : MISSING;
    if (a[name] !== other) compare(prefix + name, a[name], other, list);
  }
  for (const name of Object.keys(b)) {
    if (!(name in a)) compare(prefix + name, MISSING, b[name], list);
  }
}

function elementAt(array: readonly unknown[], i: number): unknown {
  return i < array.length ? array[i] : MISSING;
}

/** Skips the entries that both logs share by reference, which keeps long logs cheap to compare. */
function compareLogs(path: string, a: Log, b: Log, list: Difference[]): void {
  compare(`${path}.snapshot`, a.snapshot, b.snapshot, list);
  const last = Math.max(a.last.index, b.last.index);
  for (let index = Math.min(a.first, b.first); index <= last; index++) {
    const left = entryAtIndex(a, index);
    const right = entryAtIndex(b, index);
    if (left !== right) compare(`${path}.${index}`, left, right, list);
  }
}

function entryAtIndex(log: Log, index: number): unknown {
  return index >= log.first && index <= log.last.index ? log.at(index) : MISSING;
}

/** Applies {@linkcode plain} to the outermost layer only. */
function unwrapOuter(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (isInstance(value, Uint8Array)) return toBase64(value);
  if (value instanceof Log) {
    const entries = value.slice(value.first, value.last.index);
    return { snapshot: value.snapshot, ...Object.fromEntries(entries.map((entry) => [entry.index, entry])) };
  }
  if (!isRecord(value)) return value;
  const isOption = "_tag" in value;
  if (isOption) return "value" in value ? unwrapOuter(value.value) : null;
  if (isInflights(value)) return { count: value.count, bytes: value.bytes, messages: listInflights(value) };
  return withProgressById(value);
}

/** A leader's progress is an array in the order of its members. This keys it by node id. Other values stay as they are. */
function withProgressById(value: Record<string, unknown>): unknown {
  const { configuration, own } = value;
  if (!isRecord(own) || !Array.isArray(own.progress)) return value;
  if (!isRecord(configuration) || !Array.isArray(configuration.members)) return value;
  const { members } = configuration;
  const progress = Object.fromEntries(own.progress.map((peer, i) => [String(members[i] ?? `#${i}`), peer]));
  return { ...value, own: { ...own, progress } };
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isInflights(value: object): value is Parameters<typeof listInflights>[0] {
  return "front" in value && "back" in value && "count" in value && "bytes" in value;
}

/** Follows a path of a `Difference`, whose first part names `node` itself. */
function valueAtPath(node: Node, path: string): unknown {
  const names = path.split(/[.[\]]+/).slice(1).filter((name) => name !== "");
  return plainOrMissing(names.reduce<unknown>(childOf, node));
}

function childOf(parent: unknown, name: string): unknown {
  if (parent instanceof Log && name !== "snapshot") return entryAtIndex(parent, Number(name));
  const unwrapped = unwrapOuter(parent);
  if (Array.isArray(unwrapped)) return elementAt(unwrapped, Number(name));
  return isRecord(unwrapped) && name in unwrapped ? unwrapped[name] : MISSING;
}

function plainOrMissing(value: unknown): unknown {
  return value === MISSING ? MISSING : plain(value);
}

/** Formats a value on one line, truncated to 160 characters. */
export function show(value: unknown): string {
  if (value === MISSING) return "nothing";
  if (value === null) return "none";
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length <= MAX_CHARS ? text : `${text.slice(0, MAX_CHARS - 1)}…`;
}

const MAX_CHARS = 160;
