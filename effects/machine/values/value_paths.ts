// Words the place of a member within a value, as in `state.jobs[2]`, without showing data that may be secret.
import { formatValue } from "../../../core/arguments/format_value.ts";
import { isIndex, type Members } from "./members.ts";

const MAX_SHOWN_STEPS = 20;

const IDENTIFIER = /^[A-Za-z_$][\w$]{0,39}$/;

/** What a value is for. */
export interface Subject {
  /** Stands for the value in its paths. */
  readonly name: "state" | "command" | "reply" | "query" | "answer" | "value";
  /** The only keys that a path may show, if it goes to a log. Any other may be a user's data. Default: all keys. */
  readonly publicKeys?: ReadonlySet<string>;
}

/** Describes a value without quoting the user's data. */
export function describeKind(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}

/** How a program reaches a property, such as `.name` or `[3]`. */
export function stepToKey({ publicKeys }: Subject, object: object, key: string | symbol): string {
  if (typeof key === "symbol") return publicKeys === undefined ? `[${String(key)}]` : "[a symbol]";
  if (publicKeys?.has(key) === false) return "[…]";
  if (Array.isArray(object) && isIndex(key)) return `[${key}]`;
  return IDENTIFIER.test(key) ? `.${key}` : `[${formatValue(key)}]`;
}

export function pathOf(subject: Subject, stack: readonly Members[]): string {
  const steps = (part: readonly Members[]): string => part.map((members) => stepToLast(subject, members)).join("");
  if (stack.length <= MAX_SHOWN_STEPS) return `${subject.name}${steps(stack)}`;
  return `${subject.name}${steps(stack.slice(0, MAX_SHOWN_STEPS / 2))}…${steps(stack.slice(-MAX_SHOWN_STEPS / 2))}`;
}

/** How a program reaches the member that was read last. */
function stepToLast(subject: Subject, { count, items, kind, lastKey, object }: Members): string {
  if (lastKey !== null) return stepToKey(subject, object, lastKey);
  const position = count - 1;
  if (kind === "Array") return `[${position}]`;
  if (kind === "Set") return `[member ${position}]`;
  if (position % 2 === 0) return `[key ${position / 2}]`;
  const key = items[position - 1];
  const isPublic = subject.publicKeys === undefined || (typeof key === "string" && subject.publicKeys.has(key));
  return `.get(${isPublic ? formatValue(key) : "…"})`;
}
