// The syntax of the trace lines that `docs/guides/tinykv.md` adds to TinyKV's `Step`, for `trace_reader.ts`:
//
// `raft-before id=NODE STATE MESSAGE`, then `raft-sent id=NODE MESSAGE` for each message, then `raft-after id=NODE
// STATE`.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { TracedState, TracedStep } from "../../../checks/mod.ts";
import type { LineOrigin } from "../../events/log_event.ts";

/** By first letter, because solutions rename the roles. */
const ROLES: Readonly<Record<string, TracedState["role"]>> = { f: "follower", c: "candidate", l: "leader" };
const TRACE = /raft-(before|sent|after) (?:id=(\d{1,6}) )?/;
const STATE =
  /role=(?:State)?([FCL])[\w-]{0,20} term=(\d{1,15}) vote=(\d{1,15})(?: lead=(\d{1,15}))? elapsed=(-?\d{1,15}) commit=(\d{1,20}) last=(\d{1,20}) log=\[([\d/ ]*)\] match=map\[([\d: ]*)\]/iy;
const INPUT = /MsgType:Msg(\w{1,40}) To:\d+ From:(\d+) Term:\d+ LogTerm:\d+ Index:\d+/;

/** The parts of a trace line. */
export interface TraceLine {
  readonly text: string;
  readonly origin: LineOrigin;
  readonly kind: "before" | "sent" | "after";
  /** 0 if the line does not give it. */
  readonly node: NodeId;
  /** The offset after the marker and the id. */
  readonly start: number;
  /** The start of the message that it has, or "". */
  readonly input: string;
  /** Whether that message is local, or from the traced node itself. */
  readonly isOwnInput: boolean;
  /** Whether it lacks its node, or is mixed with another line, as when goroutines print at once. */
  readonly isDamaged: boolean;
}

export function isTraceLine(text: string): boolean {
  return text.includes("raft-") && TRACE.test(text);
}

/** Returns null for any other line, including the title of a test (`=== RUN …`) that has such words. */
export function parseTraceLine(text: string, origin: LineOrigin): TraceLine | null {
  const match = text.includes("raft-") && !text.includes("=== ") ? TRACE.exec(text) : null;
  if (match === null) return null;
  const kind = match[1] === "before" || match[1] === "sent" ? match[1] : "after";
  const node = Number(match[2] ?? 0);
  const start = match.index + match[0].length;
  const [input = "", type = "", from = "0"] = INPUT.exec(text) ?? [];
  const isOwnInput = /^(?:Hup|Beat|Propose)$/.test(type) || [0, node].includes(Number(from));
  const isDamaged = node === 0 || TRACE.test(text.slice(start)) || INPUT.test(text.slice(0, start));
  return { text, origin, kind, node, start, input, isOwnInput, isDamaged };
}

/** The state in a trace line, if it is readable, and the text after it. */
export function splitState(
  { start, text }: TraceLine,
): { readonly printed: string | undefined; readonly rest: string } {
  STATE.lastIndex = start;
  const printed = STATE.exec(text)?.[0];
  return { printed, rest: text.slice(start + (printed?.length ?? 0)) };
}

/** Whether a printed state has a lower term or a shorter log than the previous one. */
export function hasGoneBack(printed: string, previouslyPrinted: string): boolean {
  if (printed === previouslyPrinted) return false;
  const state = stateOf(printed);
  const previous = stateOf(previouslyPrinted);
  return state.term < previous.term || state.last < previous.last;
}

/** A step that keeps its states as text, which is much smaller, and parses them on each read. */
export class PrintedStep implements TracedStep {
  readonly line: number;
  readonly sent: TracedStep["sent"];
  readonly #before: string;
  readonly #after: string;

  constructor(
    readonly node: NodeId,
    readonly message: TracedStep["message"],
    { before, line, sent }: Pick<TracedStep, "line" | "sent"> & { readonly before: string },
    after: string,
    readonly afterLine: number,
  ) {
    this.line = line;
    this.sent = sent.slice(); // without the room that the array has reserved
    this.#before = before;
    this.#after = after;
  }

  get before(): TracedState {
    return stateOf(this.#before);
  }

  get after(): TracedState {
    return stateOf(this.#after);
  }
}

/** `text` must match {@linkcode STATE}. */
function stateOf(text: string): TracedState {
  STATE.lastIndex = 0;
  const [, role, term, vote, lead, elapsed, commit, last, log, match] = STATE.exec(text) ?? [];
  return {
    role: ROLES[role.toLowerCase()],
    term: Number(term),
    vote: Number(vote),
    lead: lead === undefined ? null : Number(lead),
    elapsed: Number(elapsed),
    commit: Number(commit),
    last: Number(last),
    entries: pairsIn(log).map(([index, term]): EntryId => ({ index, term })),
    match: new Map(pairsIn(match)),
  };
}

/** Parses a list of `index/term` or of `node:index`. */
function pairsIn(list: string): readonly (readonly [number, number])[] {
  return [...list.matchAll(/\b(\d{1,15})[/:](\d{1,15})\b/g)].map(([, a, b]) => [Number(a), Number(b)]);
}
