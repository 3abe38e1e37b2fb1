// Assembles the trace lines that `docs/guides/tinykv.md` adds to TinyKV's `Step` into one event for each call, which
// the checks then compare with the reducer's step. `test_reader.ts` offers every line to this reader first.
//
// Each call prints the state before it together with its input, then each message that it sends, and then the state
// after it. `trace_line.ts` has the syntax of those lines.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import type { TracedStep } from "../../../checks/mod.ts";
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
import { hasGoneBack, parseTraceLine, PrintedStep, splitState, type TraceLine } from "./trace_line.ts";

/** Stands in for node 0 while a line is parsed, because readers refuse a message without both ends. */
const UNNAMED = 999_999;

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

/** How each kind of line changes the depth of nested calls. */
const NESTING = { before: 1, sent: 0, after: -1 };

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
    const { input, isDamaged, isOwnInput, kind, node } = trace;
    const open = this.#steps.get(node);
    if (!isDamaged && open !== undefined) {
      const isNested = kind === "before" ? isOwnInput || input === open.input : open.nested > 0;
      if (isNested) {
        open.nested += NESTING[kind];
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
    // A node does not go back between two steps, so the test has created it again.
    if (previous === undefined || !hasGoneBack(state, previous)) return events;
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

/** Makes the events of a line end with exactly one mark that it is unreadable. */
function asUnreadable(events: readonly LogEvent[], line: number): readonly LogEvent[] {
  return [...events.filter((event) => !isUnreadable(event)), unreadable(line)];
}
