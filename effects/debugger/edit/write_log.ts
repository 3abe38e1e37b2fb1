// Writes the events of a run as a message log.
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

export interface WrittenLine {
  readonly text: string;
  /** For merged ticks, the first one. */
  readonly event: RunEvent;
  /** The last of them. */
  readonly last: RunEvent;
}

export function* writeLog(events: Iterable<RunEvent>, style: LogStyle): Generator<WrittenLine> {
  if (!style.isByProcess) return yield* linesOf(events, style);
  const byNode = new Map<NodeId, RunEvent[]>();
  for (const event of events) pushTo(byNode, nodeOf(event), event);
  for (const own of byNode.values()) yield* linesOf(own, style);
}

/** Like `recordLog`, writes a state only when the node takes a step in it. */
function* linesOf(events: Iterable<RunEvent>, style: LogStyle): Generator<WrittenLine> {
  const { attachesEmptyRestarts, hasTimes, isByProcess, mergesTicks, startsLate } = style;
  const timeOf = ({ at }: RunEvent): number | null => hasTimes && at !== null ? Math.round(at) : null;
  const states = new Map<NodeId, StateEvent>();
  const ticks = new Map<NodeId, StepEvent[]>();
  const latest = new Map<NodeId, Node>();
  let writer = new LogWriter(style.traits);

  function* flushTicks(node: NodeId): Generator<WrittenLine> {
    const own = ticks.get(node);
    if (own === undefined) return;
    ticks.delete(node);
    const event = own[0];
    const last = own[own.length - 1];
    const message = Object.assign({}, Message.encode(event.message), own.length > 1 && { count: own.length });
    yield { text: JSON.stringify({ node, at: timeOf(last) ?? undefined, message }), event, last };
  }

  for (const event of events) {
    const node = nodeOf(event);
    const isTick = mergesTicks && event.type === "step" && event.message.type === "Tick";
    if (!isTick || !continuesTicks(ticks.get(node) ?? [], event)) yield* flushTicks(node);
    if (event.type === "applied") {
      const { index, text } = event.applied;
      yield { text: `raftfold: applied ${node} ${index} ${text}`, event, last: event };
    } else if (event.type !== "step") {
      states.set(node, states.get(node)?.type === "restart" ? { ...event, type: "restart" } : event);
    } else {
      const state = states.get(node);
      states.delete(node);
      if (isByProcess && state?.type === "restart" && !(attachesEmptyRestarts && isEmpty(state.state))) {
        writer = new LogWriter(style.traits);
      }
      if (state?.isRepeated) {
        for (const other of [...ticks.keys()]) yield* flushTicks(other);
        yield { text: writer.repeat([...latest.set(node, state.state).values()]), event: state, last: state };
      } else if (state !== undefined) {
        for (const text of writer.begin(state.state, timeOf(event), startsLate)) {
          yield { text, event: state, last: state };
        }
      }
      latest.set(node, event.after);
      if (isFromPeer(event.message)) yield* flushTicks(event.message.from);
      if (isTick) entryOf(ticks, node, () => []).push(event);
      else yield { text: writer.message(node, event.message, timeOf(event)), event, last: event };
    }
  }
  for (const node of [...ticks.keys()]) yield* flushTicks(node);
}

/** Whether a tick has the same result with the random number of the ticks before it, and misleads no hint. */
function continuesTicks(ticks: readonly StepEvent[], { before, message, outbox }: StepEvent): boolean {
  const first = ticks.at(0);
  const latest = ticks.at(-1);
  if (first?.message.type !== "Tick" || message.type !== "Tick" || ticks.length === MAX_TICKS) return false;
  if (first.message.random === message.random) return true;
  const hasTimedOut = latest?.outbox.some(({ type }) => type !== "Send");
  const usesRandom = before.role !== "leader" && O.isNone(before.timeout);
  return !hasTimedOut && !usesRandom && outbox.at(0)?.type !== "Refused";
}
