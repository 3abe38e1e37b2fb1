// Recognizes damaged messages by their resemblance to the intact lines of the same log.
//
// A reader skips any line that it does not recognize, and a line that was truncated or has a misspelled field looks
// like unrelated output. Skipping it silently would let the checker blame a node for a message that was in fact
// delivered. So the first line of each kind is remembered as a "shape", and every skipped line is compared with those
// shapes.
import { FORMATS, type LogFormat } from "../../events/format_traits.ts";
import type { RpcForm } from "../../events/logged_rpc.ts";
import type { LogEvent } from "../../events/log_event.ts";

/** Only the start of a line is compared, which bounds the work for each skipped line. */
const MAX_CHARS = 400;

/** With fewer field names, a match of all but one could be a coincidence. */
const MIN_NAMES = 4;

/** What people, grep and log collectors put in place of the lines that they leave out. */
const OMISSION =
  /^--$|^\W{0,9}(?:\.\.\.|…|snip)\W{0,9}$|\b\d+ (?:more )?(?:lines|messages) (?:omitted|truncated|suppressed)|Suppressed \d+ messages/i;

interface Shape {
  /** The line with placeholders for its numbers and message types. */
  readonly text: string;
  /** The text up to the term, which every Raft message has. */
  readonly opening: string;
  /** The names of its fields. Empty if unrelated lines have the same ones, as in a library's default logging. */
  readonly names: readonly string[];
  readonly form?: RpcForm;
}

export class LineShapes {
  /** The first line of each kind. */
  readonly #shapes = new Map<string, Shape>();

  /** Remembers a line that was read as this event, if it is the first of its kind. */
  learn(line: string, { happened }: LogEvent, format: LogFormat): void {
    if (happened.kind === "marker") return;
    const key = kindOf(happened);
    if (this.#shapes.has(key)) return;

    const shape = shapeOf(line);
    const isMessage = ["message", "sent", "step"].includes(happened.kind) && !FORMATS[format].isDefaultLog;
    if (happened.kind === "rpc") this.#shapes.set(key, { ...shape, form: happened.rpc.form });
    else this.#shapes.set(key, isMessage ? shape : { ...shape, names: [] });
  }

  /** Whether an RPC of this form could be the remains of one in another form. */
  hasOtherForm(own: RpcForm): boolean {
    return own !== "envelope" && [...this.#shapes.values()].some(({ form }) => form !== undefined && form !== own);
  }

  /** The shapes of which `line` may be a damaged or omitted instance, each with its form if it holds an RPC. */
  resembled(line: string): readonly Pick<Shape, "form">[] {
    if (this.#shapes.size === 0 || line.trim() === "") return [];
    const { names, text } = shapeOf(line);
    const withoutEllipsis = text.replace(/(?<=.)(?:\.\.\.|…|>)$/, "");
    const isOmission = OMISSION.test(text);
    return [...this.#shapes.values()].filter((shape) => {
      const isTruncation = shape.text.startsWith(withoutEllipsis);
      if (isTruncation) return true;
      if (shape.names.length === 0) return false;
      return isOmission || text.startsWith(shape.opening) || hasNearlyAllNames(names, shape);
    });
  }
}

function kindOf(happened: LogEvent["happened"]): string {
  switch (happened.kind) {
    case "rpc":
      return `rpc ${happened.rpc.form} ${happened.rpc.request?.type} ${happened.rpc.stage}`;
    case "message":
      return `message ${happened.message.type}`;
    case "sent":
      return `sent ${happened.sent.type}`;
    case "status":
      return `status ${happened.status.role}`;
    default:
      return happened.kind;
  }
}

function hasNearlyAllNames(names: readonly string[], shape: Shape): boolean {
  return shape.names.length >= MIN_NAMES && shape.names.filter((name) => !names.includes(name)).length <= 1;
}

const NUMBER = /\b[\da-f]*\d[\da-f]*\b|\d+/g;
const TYPE_NAME = /\b(?:Msg(?!Type)|App|Req|Ins|State)\w*/g;
const FIELD_NAME = /[A-Za-z_-]+(?=\\?["']?[:=])/g;
const UP_TO_TERM = /^.*?term\\?"?[:=]/i;

function shapeOf(line: string): Shape {
  const text = line.slice(0, MAX_CHARS).trim().replace(NUMBER, "0").replace(TYPE_NAME, "M");
  return { text, opening: UP_TO_TERM.exec(text)?.[0] ?? text, names: [...new Set(text.match(FIELD_NAME))] };
}
