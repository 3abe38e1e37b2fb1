// Reads the trace lines that `docs/guides/tinykv.md` adds to `Step`. Each call prints the state before it together with
// its input, then each message that it sends, and then the state after it.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import type { TracedState, TracedStep } from "../../../checks/mod.ts";
import {
  detached,
  type EventReader,
  isUnreadable,
  type LineOrigin,
  type LogEvent,
  type NodeNames,
  peerMessageOf,
  unreadable,
} from "../../events/log_event.ts";

/** Stands in for node 0 while a line is parsed, because readers refuse a message without both ends. */
const UNNAMED = 999_999;
/** By first letter, because solutions rename the roles. */
const ROLES: Readonly<Record<string, TracedState["role"]>> = { f: "follower", c: "candidate", l: "leader" };
const TRACE = /raft-(before|sent|after) (?:id=(\d{1,6}) )?/;
const STATE =
  /role=(?:State)?([FCL])[\w-]{0,20} term=(\d{1,15}) vote=(\d{1,15})(?: lead=(\d{1,15}))? elapsed=(-?\d{1,15}) commit=(\d{1,20}) last=(\d{1,20}) log=\[([\d/ ]*)\] match=map\[([\d: ]*)\]/iy;
const INPUT = /MsgType:Msg(\w{1,40}) To:\d+ From:(\d+) Term:\d+ LogTerm:\d+ Index:\d+/;

/** A call of `Step` that has not returned yet. */
interface OpenStep {
  readonly line: number;
  /** The state, as printed. */
  readonly before: string;
  /** Null if the step cannot be checked, because its input is of no interest or some of its lines are unreadable. */
  message: TracedStep["message"] | null;
  /** The start of the input, which a nested call repeats. */
  readonly input: string;
  readonly sent: { readonly message: PeerMessage; readonly line: number }[];
  /** The calls of `Step` from within this one. They are part of it, so their lines are skipped. */
  nested: number;
}

/** The parts of a trace line. */
interface TraceLine {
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
}

function parseTraceLine(text: string, origin: LineOrigin): TraceLine | null {
  const match = text.includes("raft-") && !text.includes("=== ") ? TRACE.exec(text) : null;
  if (match === null) return null;
  const kind = match[1] === "before" || match[1] === "sent" ? match[1] : "after";
  const node = Number(match[2] ?? 0);
  const [input = "", type = "", from = "0"] = INPUT.exec(text) ?? [];
  const isOwnInput = /^(?:Hup|Beat|Propose)$/.test(type) || [0, node].includes(Number(from));
  return { text, origin, kind, node, start: match.index + match[0].length, input, isOwnInput };
}

export class TraceReader {
  /** The number of lines that the inner reader counted as messages, although they were sends. */
  sends = 0;
  readonly #reader: EventReader;
  readonly #names: NodeNames;
  readonly #steps = new Map<NodeId, OpenStep>();
  /** The latest state of each node, as printed. */
  readonly #states = new Map<NodeId, string>();

  /** `reader` reads the messages in the lines. */
  constructor(reader: EventReader, names: NodeNames) {
    this.#reader = reader;
    this.#names = names;
  }

  /** Returns null if the line is not a trace line. */
  take(text: string, origin: LineOrigin): readonly LogEvent[] | null {
    const trace = parseTraceLine(text, origin);
    if (trace === null) return null;
    const { input, isOwnInput, kind, node, start } = trace;
    const open = this.#steps.get(node);
    const isDamaged = node === 0 || TRACE.test(text.slice(start)) || INPUT.test(text.slice(0, start));
    if (!isDamaged && open !== undefined) {
      const isNested = kind === "before" ? isOwnInput || input === open.input : open.nested > 0;
      if (isNested) {
        open.nested += { before: 1, sent: 0, after: -1 }[kind];
        return this.#skip(origin);
      }
    }
    // A step that never ends or never began has lost a line. Only the start of an excerpt may lack one.
    const followsLoss = kind === "before" ? open !== undefined : open === undefined && this.#states.has(node);
    if (isDamaged || followsLoss) {
      this.#steps.delete(node);
      return [...this.#skip(origin), unreadable(origin.line)];
    }
    if (kind === "before") return this.#readBefore(trace);
    return kind === "sent" ? this.#readSent(trace, open) : this.#readAfter(trace, open);
  }

  /** Call after an unreadable line, which may have belonged to any step that is in progress. */
  doubtOpenSteps(): void {
    for (const open of this.#steps.values()) open.message = null;
  }

  /** Call when a test begins, because it has new nodes. */
  forgetNodes(): void {
    this.#steps.clear();
    this.#states.clear();
  }

  #readBefore(trace: TraceLine): readonly LogEvent[] {
    const { input, node, origin: { line } } = trace;
    const { printed, rest } = splitState(trace);
    const { events, isLost, message } = this.#readInput(trace, rest);
    if (printed === undefined || isLost) return asUnreadable(events, line);
    const previous = this.#states.get(node);
    const state = this.#remember(node, printed);
    this.#steps.set(node, { before: state, line, message, input, sent: [], nested: 0 });
    const isRebuilt = previous !== undefined && previous !== state && isBehind(stateOf(state), stateOf(previous));
    if (!isRebuilt) return events;
    return [{ node, at: null, line, happened: { kind: "marker", marker: "newCluster" } }, ...events];
  }

  #readSent(trace: TraceLine, open: OpenStep | undefined): readonly LogEvent[] {
    const { node, origin: { line }, start, text } = trace;
    const { events, isLost, message } = this.#readInput(trace, text.slice(start));
    if (message !== null) this.sends++;
    if (message === null || !isFromPeer(message)) return isLost ? [unreadable(line)] : [];
    open?.sent.push({ message, line });
    return [{ node, at: events[0].at, line, happened: { kind: "sent", sent: message } }];
  }

  #readAfter(trace: TraceLine, open: OpenStep | undefined): readonly LogEvent[] {
    const { node, origin } = trace;
    const { line } = origin;
    const { printed, rest } = splitState(trace);
    const events = this.#skip(origin);
    this.#steps.delete(node);
    if (printed === undefined || rest.includes("{")) return asUnreadable(events, line);
    const state = this.#remember(node, printed);
    if (open === undefined || open.message === null) return [];
    const step = new PrintedStep(node, open.message, open, state, line);
    return [{ node, at: null, line, happened: { kind: "step", step } }];
  }

  /** Returns a copy that consecutive steps share. */
  #remember(node: NodeId, printed: string): string {
    const previous = this.#states.get(node);
    const state = printed === previous ? previous : detached(printed);
    this.#states.set(node, state);
    return state;
  }

  /** The inner reader gets every line, if only as a blank one, because that ends a struct of several lines. */
  #skip(origin: LineOrigin): readonly LogEvent[] {
    return this.#reader.take("", origin);
  }

  /** Reads the message in `rest`, the end of a trace line. */
  #readInput(trace: TraceLine, rest: string): TracedInput {
    const { text } = trace;
    const events = this.#readMessage(text.slice(0, text.indexOf("raft-")) + rest, trace);
    const [message = null] = events.flatMap(({ happened }) => happened.kind === "message" ? [happened.message] : []);
    const isLost = rest.trim() === "" || this.#reader.latestLines?.at(-1)?.isUnknown || events.some(isUnreadable);
    return { events, message, isLost };
  }

  /** Tests often leave the sender or receiver at 0. The traced node is one end, and the other gets the name `0`. */
  #readMessage(text: string, { kind, node, origin }: TraceLine): readonly LogEvent[] {
    const own = kind === "sent" ? "From" : "To";
    const other = kind === "sent" ? "To" : "From";
    const events = this.#reader.take(
      text.replace(` ${own}:0 `, ` ${own}:${node} `).replace(` ${other}:0 `, ` ${other}:${UNNAMED} `),
      origin,
    );
    const rename = (id: NodeId): NodeId => id === UNNAMED ? this.#names.idOf("0") : id;
    return events.map((event) => {
      const message = peerMessageOf(event);
      if (message === null || (message.from !== UNNAMED && message.to !== UNNAMED)) return event;
      return {
        ...event,
        happened: { kind: "message", message: { ...message, from: rename(message.from), to: rename(message.to) } },
      };
    });
  }
}

interface TracedInput {
  readonly events: readonly LogEvent[];
  /** Null if it is of no interest, or unreadable. */
  readonly message: TracedStep["message"] | null;
  readonly isLost: boolean;
}

/** The state in a trace line, if it is readable, and the text after it. */
function splitState({ start, text }: TraceLine): { readonly printed: string | undefined; readonly rest: string } {
  STATE.lastIndex = start;
  const printed = STATE.exec(text)?.[0];
  return { printed, rest: text.slice(start + (printed?.length ?? 0)) };
}

function asUnreadable(events: readonly LogEvent[], line: number): readonly LogEvent[] {
  return [...events.filter((event) => !isUnreadable(event)), unreadable(line)];
}

function isBehind(state: TracedState, previous: TracedState): boolean {
  return state.term < previous.term || state.last < previous.last;
}

export function isTraceLine(text: string): boolean {
  return text.includes("raft-") && TRACE.test(text);
}

/** A step that keeps its states as text, which is much smaller, and parses them on each read. */
class PrintedStep implements TracedStep {
  readonly line: number;
  readonly sent: TracedStep["sent"];
  readonly #before: string;
  readonly #after: string;

  constructor(
    readonly node: NodeId,
    readonly message: TracedStep["message"],
    { before, line, sent }: OpenStep,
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
  const [, role, ...fields] = STATE.exec(text) ?? [];
  const [term, vote, lead, elapsed, commit, last] = fields.slice(0, 6).map(Number);
  const pairs = (list: string): readonly (readonly [number, number])[] =>
    [...list.matchAll(/\b(\d{1,15})[/:](\d{1,15})\b/g)].map(([, a, b]) => [Number(a), Number(b)]);
  const entries = pairs(fields[6]).map(([index, term]): EntryId => ({ index, term }));
  return {
    role: ROLES[role.toLowerCase()],
    term,
    vote,
    lead: Number.isNaN(lead) ? null : lead,
    elapsed,
    commit,
    last,
    entries,
    match: new Map(pairs(fields[7])),
  };
}
