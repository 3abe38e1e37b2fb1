// Writes the events of a run as a message log in the format of `recordLog`, for `shrink`, `fork` and `export`.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { isEmpty, MAX_TICKS } from "../../logs/mod.ts";
import { type LogTraits, LogWriter, Message } from "../../recorder/mod.ts";
import { nodeOf, type RunEvent, type StateEvent, type StepEvent } from "./run_events.ts";

export interface LogStyle {
  /** Whether to keep the times of the events. */
  readonly hasTimes: boolean;
  readonly traits?: LogTraits;
  /** Whether each node starts just before its first step, instead of at the header. */
  readonly startsLate?: boolean;
  /** Whether consecutive ticks of a node share a line. */
  readonly mergesTicks?: boolean;
  /**
   * Whether to write the log of each process in one piece, as in a concatenation of their files. Only that form shows
   * where a process has lost its last lines.
   */
  readonly isByProcess?: boolean;
  /**
   * Whether a restart without data continues the piece of the previous process. A reader may otherwise take it for the
   * node's first process, because files can be concatenated in any order.
   */
  readonly attachesEmptyRestarts?: boolean;
}

/** A line of the log, with the events that it stands for. They are the same unless the line merges several ticks. */
export interface WrittenLine {
  readonly text: string;
  /** The first event. */
  readonly event: RunEvent;
  /** The last event. */
  readonly last: RunEvent;
}

export function* writeLog(events: Iterable<RunEvent>, style: LogStyle): Generator<WrittenLine> {
  if (!style.isByProcess) return yield* new LineWriter(style).write(events);
  const byNode = new Map<NodeId, RunEvent[]>();
  for (const event of events) pushTo(byNode, nodeOf(event), event);
  for (const ofNode of byNode.values()) yield* new LineWriter(style).write(ofNode);
}

/** Converts events to lines. It holds back states and ticks until it knows how to write them. */
class LineWriter {
  readonly #style: LogStyle;
  /** Like `recordLog`, the writer emits a state only when the node takes a step in it. */
  readonly #pendingStates = new Map<NodeId, StateEvent>();
  /** The consecutive ticks of each node that will share a line. */
  readonly #pendingTicks = new Map<NodeId, StepEvent[]>();
  readonly #latestStates = new Map<NodeId, Node>();
  #writer: LogWriter;

  constructor(style: LogStyle) {
    this.#style = style;
    this.#writer = new LogWriter(style.traits);
  }

  *write(events: Iterable<RunEvent>): Generator<WrittenLine> {
    for (const event of events) {
      const node = nodeOf(event);
      if (event.type === "step") {
        yield* this.#writeStep(node, event);
        continue;
      }
      yield* this.#flushTicks(node);
      if (event.type === "applied") {
        yield lineFor(event, `raftfold: applied ${node} ${event.applied.index} ${event.applied.text}`);
      } else {
        // A state that replaces an unwritten restart still follows that restart.
        const followsRestart = this.#pendingStates.get(node)?.type === "restart";
        this.#pendingStates.set(node, followsRestart ? { ...event, type: "restart" } : event);
      }
    }
    yield* this.#flushAllTicks();
  }

  *#writeStep(node: NodeId, step: StepEvent): Generator<WrittenLine> {
    const isMerged = this.#style.mergesTicks && step.message.type === "Tick";
    if (!isMerged || !continuesTicks(this.#pendingTicks.get(node) ?? [], step)) yield* this.#flushTicks(node);

    const state = this.#pendingStates.get(node);
    this.#pendingStates.delete(node);
    if (state !== undefined) yield* this.#writeState(node, state, this.#timeOf(step));
    this.#latestStates.set(node, step.after);

    // One of the sender's ticks may have sent this message, so they must come first.
    if (isFromPeer(step.message)) yield* this.#flushTicks(step.message.from);
    if (isMerged) entryOf(this.#pendingTicks, node, () => []).push(step);
    else yield lineFor(step, this.#writer.message(node, step.message, this.#timeOf(step)));
  }

  *#writeState(node: NodeId, event: StateEvent, time: number | null): Generator<WrittenLine> {
    const { attachesEmptyRestarts, isByProcess, startsLate, traits } = this.#style;
    const beginsProcess = event.type === "restart" && !(attachesEmptyRestarts && isEmpty(event.state));
    if (isByProcess && beginsProcess) this.#writer = new LogWriter(traits);

    if (event.isRepeated) {
      yield* this.#flushAllTicks();
      this.#latestStates.set(node, event.state);
      yield lineFor(event, this.#writer.repeat([...this.#latestStates.values()]));
    } else {
      for (const text of this.#writer.begin(event.state, time, startsLate)) yield lineFor(event, text);
    }
  }

  *#flushAllTicks(): Generator<WrittenLine> {
    for (const node of [...this.#pendingTicks.keys()]) yield* this.#flushTicks(node);
  }

  *#flushTicks(node: NodeId): Generator<WrittenLine> {
    const ticks = this.#pendingTicks.get(node);
    if (ticks === undefined) return;
    this.#pendingTicks.delete(node);
    const first = ticks[0];
    const last = ticks[ticks.length - 1];
    const count = ticks.length > 1 ? ticks.length : undefined;
    const message = Object.assign({}, Message.encode(first.message), { count });
    yield { text: JSON.stringify({ node, at: this.#timeOf(last) ?? undefined, message }), event: first, last };
  }

  #timeOf({ at }: RunEvent): number | null {
    return this.#style.hasTimes && at !== null ? Math.round(at) : null;
  }
}

function lineFor(event: RunEvent, text: string): WrittenLine {
  return { text, event, last: event };
}

/**
 * Whether a tick can share the line of `ticks`. A merged line has one random number, so the tick must either have that
 * number or not depend on its own.
 */
function continuesTicks(ticks: readonly StepEvent[], { before, message, outbox }: StepEvent): boolean {
  const first = ticks.at(0);
  const latest = ticks.at(-1);
  if (first?.message.type !== "Tick" || message.type !== "Tick" || ticks.length === MAX_TICKS) return false;
  if (first.message.random === message.random) return true;
  const hasTimedOut = latest?.outbox.some(({ type }) => type !== "Send");
  const usesRandom = before.role !== "leader" && O.isNone(before.timeout);
  return !hasTimedOut && !usesRandom && outbox.at(0)?.type !== "Refused";
}
