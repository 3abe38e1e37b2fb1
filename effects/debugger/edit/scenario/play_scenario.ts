// Plays an edited scenario through the reducer. An action that has become impossible is skipped, so the result is a run
// in which every message was sent, and every report of a host was requested, unless the recorded host did otherwise.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { isPromised } from "../../../../core/lease.ts";
import type { Message, PeerMessage, Persisted, Tick } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { whyNoVote } from "../../../../core/vote.ts";
import { isObject } from "../../../json/struct.ts";
import { isInstance } from "../../../base/realm.ts";
import { differencesOf } from "../../../describe/difference.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import type { Reducer } from "../../../recording/mod.ts";
import { ForkedNode, type SentMessage, type TakenStep } from "../forked_node.ts";
import { indexAt } from "../mark.ts";
import { repeatState } from "../recorded_hosts.ts";
import { PATIENT_TICK } from "../../../logs/mod.ts";
import type { RunEvent } from "../run_events.ts";
import {
  type Action,
  compactionIndexesOf,
  type Delivery,
  indexesOf,
  linkOf,
  newEntriesOf,
  Outputs,
  resultOfTick,
  type Scenario,
  type SnapshotReport,
} from "./scenario.ts";

/** An action that has happened. */
export interface PlayedAction {
  /** A delivery names the message that it has really delivered. */
  readonly action: Action;
  /** Each has the line of the action. */
  readonly events: readonly RunEvent[];
  /** The id of the action that sent its message, if any. */
  readonly sender: number | null;
}

/** A stalled node waits longest before it campaigns. */
const MAX_TIMEOUTS = 7;

export function* playScenario({ actions, starts }: Scenario, reducer: Reducer): Generator<PlayedAction> {
  const player = new ScenarioPlayer({ actions, starts }, reducer);
  for (const action of actions) {
    const played = player.perform(action);
    if (played.events.length > 0) yield played;
  }
}

interface Envelope extends SentMessage {
  readonly key: string;
  readonly from: NodeId;
  readonly action: number;
}

class ScenarioPlayer {
  readonly #reducer: Reducer;
  readonly #starts: Scenario["starts"];
  readonly #hosts = new Map<NodeId, ForkedNode>();
  /** The messages that some delivery names. Null until they are sent. */
  readonly #claimed = new Map<string, Envelope | null>();
  /** By link, the latest message that no delivery names. It stands in for one that is no longer sent. */
  readonly #spare = new Map<string, Envelope>();
  /** By link, the latest action whose message to its own node has arrived. */
  readonly #reported = new Map<string, number>();
  readonly #entries = new Map<string, EntryId>();
  /** The states of each node that some action rewinds, with the actions that have led to them. */
  readonly #states = new Map<NodeId, { readonly action: number; readonly state: Node }[]>();
  #events: RunEvent[] = [];
  #outputs = new Outputs(0);

  constructor({ actions, starts }: Scenario, reducer: Reducer) {
    this.#reducer = reducer;
    this.#starts = starts;
    for (const action of actions) {
      if (action.type === "delivery") this.#claimed.set(action.cause, null);
      if (action.type === "rewind") this.#states.set(action.node, []);
    }
  }

  perform(action: Action): PlayedAction {
    const { id, node } = action;
    const start = this.#hosts.has(node) ? undefined : this.#starts.find(({ state }) => state.id === node);
    if (start !== undefined) this.#states.get(node)?.push({ action: -1, state: start.state });
    const host = start === undefined ? this.#hosts.get(node) : new ForkedNode(start.state, this.#reducer);
    const events = start === undefined ? [] : [start];
    this.#events = events;
    this.#outputs = new Outputs(id);
    const before = events.length;
    const envelope = host !== undefined && action.type === "delivery" ? this.#deliver(host, action) : null;
    if (host !== undefined && action.type !== "delivery") this.#act(host, action);
    if (host === undefined || events.length === before) return { action, events: [], sender: null };
    this.#hosts.set(node, host);
    this.#states.get(node)?.push({ action: id, state: host.node });
    if (envelope === null || action.type !== "delivery") return { action, events, sender: null };
    const bound = envelope.key === action.cause ? action : { ...action, cause: envelope.key };
    return { action: bound, events, sender: envelope.action };
  }

  #act(host: ForkedNode, action: Exclude<Action, Delivery>): void {
    const { at, line } = action;
    switch (action.type) {
      case "input":
      case "forgery":
        return this.#give(host, action, action.message);
      case "timeout":
        return this.#tickUntil(host, action, action.message, (step) => resultOfTick(step) === action.result);
      case "applied":
        return this.#reportApplied(host, action);
      case "change": {
        const change = host.nextChange;
        if (action.isRequested !== (change !== null)) return;
        const message = action.message ?? (change && { type: "ApplyConfChange", change } as const);
        return message === null ? undefined : this.#give(host, action, message);
      }
      case "snapshot":
        return this.#reportSnapshot(host, action);
      case "compact": {
        const indexes = compactionIndexesOf(host);
        const limit = action.isAllowed ? Math.min(indexes.snapshot, indexes.applied) : Infinity;
        const index = Math.min(indexAt(action.index, indexes), limit);
        return index > indexes.first || !action.isAllowed
          ? this.#give(host, action, { type: "Compact", index })
          : undefined;
      }
      case "state":
        if (!repeatState(host, action.state, action.origin)) return;
        this.#events.push({
          type: action.origin.recovery ? "restart" : "jump",
          isRepeated: action.isRepeated,
          line,
          at,
          state: host.node,
        });
        return;
      case "rewind": {
        const state = this.#states.get(host.id)?.findLast((one) => one.action <= action.to)?.state ?? host.node;
        if (state === host.node) return;
        host.node = state;
        this.#events.push({ type: "jump", line, at, state });
        return;
      }
      case "statement": {
        const entry = this.#entries.get(action.entry);
        if (entry === undefined || entry.index > host.handed || !host.node.log.matches(entry.index, entry.term)) return;
        const applied = { node: host.id, index: entry.index, text: action.text };
        this.#events.push({ type: "applied", line, at, applied });
        return;
      }
    }
  }

  #give(host: ForkedNode, { at, id, line }: Action, message: Message): void {
    const { after, before, outbox, sent } = host.take(message);
    const step = { type: "step", line, at, before, message, after, outbox } as const;
    this.#events.push(step);
    for (const entry of newEntriesOf(step)) this.#entries.set(this.#outputs.next("entry"), entry);
    for (const { message, waitsFor } of sent) {
      const link = linkOf(host.id, message);
      const envelope = { message, waitsFor, key: this.#outputs.next(link), from: host.id, action: id };
      if (this.#claimed.has(envelope.key)) this.#claimed.set(envelope.key, envelope);
      else this.#spare.set(link, envelope);
    }
  }

  /** Does nothing if no number of ticks would do. */
  #tickUntil(host: ForkedNode, action: Action, tick: Tick, isDone: (step: TakenStep) => boolean): void {
    const { electionTick, promiseMs = 0 } = host.node.options;
    const messages: Message[] = [];
    for (let before = host.node; messages.length <= MAX_TIMEOUTS * electionTick;) {
      // A promise ends only in real time.
      const isBound = isPromised(before) && before.role !== "leader" && messages.length > 0;
      const message: Message = isBound ? { type: "TimeElapsed", ms: promiseMs, suspendedMs: 0 } : tick;
      const [after, outbox] = this.#reducer(before, message);
      messages.push(message);
      if (isDone({ before, message, after, outbox })) return messages.forEach((one) => this.#give(host, action, one));
      before = after;
    }
  }

  #deliver(host: ForkedNode, action: Action & Delivery): Envelope | null {
    const { cause, isOvertaken, message: recorded, original } = action;
    const link = linkOf("from" in recorded ? recorded.from : host.id, recorded);
    const isInFlight = (one: Envelope | null | undefined): one is Envelope =>
      one !== null && one !== undefined && !one.waitsFor?.isLost && (!isSelfAddressed(recorded) ||
        (!one.waitsFor?.process.hasCrashed && (isOvertaken || one.action >= (this.#reported.get(link) ?? 0))));
    const claimed = this.#claimed.get(cause);
    const spare = this.#spare.get(link);
    const envelope = isInFlight(claimed) ? claimed : isInFlight(spare) ? spare : null;
    if (envelope === null) return null;
    if (spare !== undefined && spare.action <= envelope.action) this.#spare.delete(link);
    if (isSelfAddressed(recorded) && !isOvertaken) this.#reported.set(link, envelope.action);
    if (envelope.waitsFor !== null && !action.isEarly) this.#hosts.get(envelope.from)?.durable(envelope.waitsFor);
    const message = original === null ? envelope.message : withAlteration(envelope.message, original, recorded);
    if (action.isConsidered && isLoyal(host.node, message)) {
      this.#tickUntil(host, action, PATIENT_TICK, ({ after }) => !isLoyal(after, message));
    }
    this.#give(host, action, message);
    return envelope;
  }

  #reportApplied(host: ForkedNode, action: Extract<Action, { type: "applied" }>): void {
    const index = indexAt(action.index, indexesOf(host));
    const isRoutine = action.index.from === "handed" && action.index.offset <= 0;
    if (isRoutine && (index <= host.node.applied || O.isSome(host.node.pendingSnapshot))) return;
    for (let change = host.nextChange; !action.skipsChanges && change !== null; change = host.nextChange) {
      if (host.nextChangeIndex > index) break;
      this.#give(host, action, { type: "ApplyConfChange", change });
    }
    this.#give(host, action, { type: "Applied", index });
  }

  #reportSnapshot(host: ForkedNode, action: Action & SnapshotReport): void {
    const { configuration, index: mark, message, termOffset } = action;
    const { log, pendingSnapshot } = host.node;
    const index = mark === null ? host.restored?.index ?? 0 : indexAt(mark, indexesOf(host));
    if (index === 0 || !log.knows(index) || O.isSome(pendingSnapshot)) return;
    const term = termOffset === null ? host.node.term : Math.max(0, log.termAt(index) + termOffset);
    this.#give(host, action, { ...message, index, term, configuration: configuration ?? host.configurationAt(index) });
  }
}

/** Whether the node would ignore a vote request, because it has heard from a leader too recently. */
function isLoyal(node: Node, message: Message): boolean {
  if (message.type !== "RequestVote" && message.type !== "RequestPreVote") return false;
  const why = O.toUndefined(whyNoVote(node, message))?.type;
  return why === "LeaderActive" || why === "Promised";
}

/** Alters `message` as the host has altered `original`: a number by the same amount, and anything else to the same value. */
function withAlteration(
  message: PeerMessage | Persisted,
  original: PeerMessage | Persisted,
  altered: PeerMessage | Persisted,
): PeerMessage | Persisted {
  return Object.assign({}, message, alter(message, original, altered));
}

function alter(value: unknown, original: unknown, altered: unknown): unknown {
  if (differencesOf(original, altered).length === 0) return value;
  if (typeof value === "number" && typeof original === "number" && typeof altered === "number") {
    return Math.max(0, value + altered - original);
  }
  if (Array.isArray(value) && Array.isArray(original) && Array.isArray(altered)) {
    return original.length === altered.length ? value.map((one, i) => alter(one, original[i], altered[i])) : altered;
  }
  if (!isObject(value) || !isObject(original) || !isObject(altered) || isInstance(altered, Uint8Array)) return altered;
  if (value._tag !== altered._tag || original._tag !== altered._tag) return altered;
  return Object.fromEntries(
    Object.keys(altered).map((name) => [name, alter(value[name], original[name], altered[name])]),
  );
}
