// Recognizes damaged messages by their resemblance to the intact lines of the same log.
//
// A reader skips any line that it does not recognize, and a line that was cut early or has a misspelled field looks like
// unrelated output. Skipping it silently would let the checker blame a node for a message that was in fact delivered.
import { FORMATS, type LogFormat } from "../../events/format_traits.ts";
import type { RpcForm } from "../../events/logged_rpc.ts";
import type { LogEvent } from "../../events/log_event.ts";

/** Only the start of a line is compared, which bounds the work for each skipped line. */
const MAX_CHARS = 400;

/** With fewer field names, a match of all but one is chance. */
const MIN_NAMES = 4;

/** What people, grep and log collectors put in place of the lines that they leave out. */
const OMISSION =
  /^--$|^\W{0,9}(?:\.\.\.|…|snip)\W{0,9}$|\b\d+ (?:more )?(?:lines|messages) (?:omitted|truncated|suppressed)|Suppressed \d+ messages/i;

interface Shape {
  /** The line with placeholders for its numbers and message types. */
  readonly text: string;
  /** The text up to the term, which every Raft message has. */
  readonly opening: string;
  /** Empty if other lines share them, as in a library's default logging. */
  readonly names: readonly string[];
  readonly form?: RpcForm;
}

export class LineShapes {
  /** The first line of each kind. */
  readonly #shapes = new Map<string, Shape>();

  learn(line: string, { happened }: LogEvent, format: LogFormat): void {
    if (happened.kind === "rpc") {
      const { form, request, stage } = happened.rpc;
      const key = `${form} ${request?.type} ${stage}`;
      if (!this.#shapes.has(key)) this.#shapes.set(key, { ...shapeOf(line), form });
      return;
    }
    const message = happened.kind === "message" ? happened.message : happened.kind === "sent" ? happened.sent : null;
    const key = happened.kind + (message?.type ?? (happened.kind === "status" ? happened.status.role : ""));
    if (happened.kind === "marker" || this.#shapes.has(key)) return;
    const isMessage = (message !== null || happened.kind === "step") && !FORMATS[format].isDefaultLog;
    this.#shapes.set(key, { ...shapeOf(line), ...!isMessage && { names: [] } });
  }

  /** Whether an RPC of this form could be the remains of one in another form. */
  hasOtherForm(own: RpcForm): boolean {
    return own !== "envelope" && [...this.#shapes.values()].some(({ form }) => form !== undefined && form !== own);
  }

  /** The lines that were read and that `line` may be, or stand for, each with its form if it holds an RPC. */
  resembled(line: string): readonly Pick<Shape, "form">[] {
    if (this.#shapes.size === 0 || line.trim() === "") return [];
    const { names, text } = shapeOf(line);
    const beforeMark = text.replace(/(?<=.)(?:\.\.\.|…|>)$/, "");
    const isOmission = OMISSION.test(text);
    return [...this.#shapes.values()].filter((shape) =>
      shape.text.startsWith(beforeMark) ||
      (shape.names.length > 0 && (isOmission || text.startsWith(shape.opening))) ||
      (shape.names.length >= MIN_NAMES && shape.names.filter((name) => !names.includes(name)).length <= 1)
    );
  }
}

function shapeOf(line: string): Shape {
  const text = line.slice(0, MAX_CHARS).trim().replace(/\b[\da-f]*\d[\da-f]*\b|\d+/g, "0")
    .replace(/\b(?:Msg(?!Type)|App|Req|Ins|State)\w*/g, "M");
  const names = new Set(text.match(/[A-Za-z_-]+(?=\\?["']?[:=])/g));
  return { text, opening: /^.*?term\\?"?[:=]/i.exec(text)?.[0] ?? text, names: [...names] };
}
