// Plays an edited scenario through the reducer. An action that has become impossible is skipped, so the result is a run
// in which every message was sent, and every report of a host was requested, unless the recorded host did otherwise.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Message, Tick } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Reducer } from "../../../recording/mod.ts";
import { ForkedNode, type TakenStep } from "../forked_node.ts";
import { indexAt } from "../relative_index.ts";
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
import { type Envelope, ScenarioNetwork } from "./scenario_network.ts";
import { withAlteration } from "./alter_message.ts";
import { ignoresVoteRequest, ticksUntil } from "./pass_time.ts";

/** An action that has happened. */
export interface PlayedAction {
  /** If a delivery has taken a substitute for its message, its `cause` is the key of the substitute. */
  readonly action: Action;
  /** The steps and states that resulted. They all have the `line` of the action. */
  readonly events: readonly RunEvent[];
  /** The id of the action that sent its message, if any. */
  readonly sender: number | null;
}

export function* playScenario({ actions, starts }: Scenario, reducer: Reducer): Generator<PlayedAction> {
  const player = new ScenarioPlayer({ actions, starts }, reducer);
  for (const action of actions) {
    const played = player.perform(action);
    if (played.events.length > 0) yield played;
  }
}

/** An action id that is lower than every real one. */
const BEFORE_FIRST_ACTION = -1;

type ActionOf<Type extends Action["type"]> = Extract<Action, { readonly type: Type }>;

class ScenarioPlayer {
  readonly #reducer: Reducer;
  readonly #starts: Scenario["starts"];
  readonly #hosts = new Map<NodeId, ForkedNode>();
  readonly #network: ScenarioNetwork;
  /** The entries that leaders have created, by their key in `Outputs`. */
  readonly #entries = new Map<string, EntryId>();
  /** The states of each node that some action rewinds, with the actions that have led to them. */
  readonly #states = new Map<NodeId, { readonly action: number; readonly state: Node }[]>();
  /** The events and the outputs of the current action. */
  #events: RunEvent[] = [];
  #outputs = new Outputs(0);

  constructor({ actions, starts }: Scenario, reducer: Reducer) {
    this.#reducer = reducer;
    this.#starts = starts;
    this.#network = new ScenarioNetwork(actions);
    for (const action of actions) {
      if (action.type === "rewind") this.#states.set(action.node, []);
    }
  }

  /** Performs an action. The result has no events if the action has become impossible. */
  perform(action: Action): PlayedAction {
    const { id, node } = action;
    const skipped = { action, events: [], sender: null };
    const events: RunEvent[] = [];
    this.#events = events;
    this.#outputs = new Outputs(id);
    const host = this.#hosts.get(node) ?? this.#startNode(node);
    if (host === null) return skipped;

    const eventsBefore = events.length;
    let played: PlayedAction = { action, events, sender: null };
    if (action.type === "delivery") {
      const envelope = this.#deliver(host, action);
      if (envelope === null) return skipped;
      const delivered = envelope.key === action.cause ? action : { ...action, cause: envelope.key };
      played = { action: delivered, events, sender: envelope.action };
    } else this.#act(host, action);
    if (events.length === eventsBefore) return skipped;

    // A node joins the run only with its first action that has an effect.
    this.#hosts.set(node, host);
    this.#states.get(node)?.push({ action: id, state: host.node });
    return played;
  }

  #startNode(node: NodeId): ForkedNode | null {
    const start = this.#starts.find(({ state }) => state.id === node);
    if (start === undefined) return null;
    this.#states.get(node)?.push({ action: BEFORE_FIRST_ACTION, state: start.state });
    this.#events.push(start);
    return new ForkedNode(start.state, this.#reducer);
  }

  #act(host: ForkedNode, action: Exclude<Action, Delivery>): void {
    switch (action.type) {
      case "input":
      case "forgery":
        return this.#step(host, action, action.message);
      case "timeout":
        return this.#tickUntil(host, action, action.message, (step) => resultOfTick(step) === action.result);
      case "applied":
        return this.#reportApplied(host, action);
      case "change":
        return this.#applyChange(host, action);
      case "snapshot":
        return this.#reportSnapshot(host, action);
      case "compact":
        return this.#compact(host, action);
      case "state":
        return this.#repeatState(host, action);
      case "rewind":
        return this.#rewind(host, action);
      case "statement":
        return this.#stateCommand(host, action);
    }
  }

  #applyChange(host: ForkedNode, action: ActionOf<"change">): void {
    const change = host.nextChange;
    if (action.isRequested !== (change !== null)) return;
    if (action.message !== null) this.#step(host, action, action.message);
    else if (change !== null) this.#step(host, action, { type: "ApplyConfChange", change });
  }

  /** A compaction that was valid in the recording must stay valid. An invalid one is repeated as it was. */
  #compact(host: ForkedNode, action: ActionOf<"compact">): void {
    const indexes = compactionIndexesOf(host);
    const limit = action.isAllowed ? Math.min(indexes.snapshot, indexes.applied) : Infinity;
    const index = Math.min(indexAt(action.index, indexes), limit);
    if (index > indexes.first || !action.isAllowed) this.#step(host, action, { type: "Compact", index });
  }

  #repeatState(host: ForkedNode, { at, isRepeated, line, origin, state }: ActionOf<"state">): void {
    if (!repeatState(host, state, origin)) return;
    this.#events.push({ type: origin.recovery ? "restart" : "jump", isRepeated, line, at, state: host.node });
  }

  #rewind(host: ForkedNode, { at, line, to }: ActionOf<"rewind">): void {
    const state = this.#states.get(host.id)?.findLast(({ action }) => action <= to)?.state ?? host.node;
    if (state === host.node) return;
    host.jumpTo(state);
    this.#events.push({ type: "jump", line, at, state });
  }

  /** Repeats a `raftfold: applied` line, if the node has applied the entry in this run too. */
  #stateCommand(host: ForkedNode, { at, entry: key, line, text }: ActionOf<"statement">): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || entry.index > host.handed || !host.node.log.matches(entry.index, entry.term)) return;
    this.#events.push({ type: "applied", line, at, applied: { node: host.id, index: entry.index, text } });
  }

  /** Gives `message` to the reducer, and stores the entries and messages that result. */
  #step(host: ForkedNode, { at, id, line }: Action, message: Message): void {
    const { after, before, outbox, sent } = host.step(message);
    const step = { type: "step", line, at, before, message, after, outbox } as const;
    this.#events.push(step);
    for (const entry of newEntriesOf(step)) this.#entries.set(this.#outputs.next("entry"), entry);
    for (const { message, waitsFor } of sent) {
      const key = this.#outputs.next(linkOf(host.id, message));
      this.#network.send({ message, waitsFor, key, from: host.id, action: id });
    }
  }

  /** Ticks until `isDone`. Does nothing if `isDone` would never hold. */
  #tickUntil(host: ForkedNode, action: Action, tick: Tick, isDone: (step: TakenStep) => boolean): void {
    for (const message of ticksUntil(host.node, this.#reducer, tick, isDone)) this.#step(host, action, message);
  }

  /** Delivers the action's message or a substitute, and returns what it has delivered. Null if neither is in flight. */
  #deliver(host: ForkedNode, action: Action & Delivery): Envelope | null {
    const { message: recorded, original } = action;
    const envelope = this.#network.receive(host.id, action);
    if (envelope === null) return null;
    if (envelope.waitsFor !== null && !action.isEarly) this.#hosts.get(envelope.from)?.completeWrite(envelope.waitsFor);

    const message = original === null ? envelope.message : withAlteration(envelope.message, original, recorded);
    if (action.isConsidered && ignoresVoteRequest(host.node, message)) {
      this.#tickUntil(host, action, PATIENT_TICK, ({ after }) => !ignoresVoteRequest(after, message));
    }
    this.#step(host, action, message);
    return envelope;
  }

  #reportApplied(host: ForkedNode, action: ActionOf<"applied">): void {
    const index = indexAt(action.index, indexesOf(host));
    const isCorrectReport = action.index.from === "handed" && action.index.offset <= 0;
    if (isCorrectReport && (index <= host.node.applied || O.isSome(host.node.pendingSnapshot))) return;
    if (!action.skipsChanges) this.#applyChangesUpTo(host, action, index);
    this.#step(host, action, { type: "Applied", index });
  }

  #applyChangesUpTo(host: ForkedNode, action: Action, index: number): void {
    for (let change = host.nextChange; change !== null && host.nextChangeIndex <= index; change = host.nextChange) {
      this.#step(host, action, { type: "ApplyConfChange", change });
    }
  }

  #reportSnapshot(host: ForkedNode, action: Action & SnapshotReport): void {
    const { configuration, index: relative, message, termOffset } = action;
    const { log, pendingSnapshot } = host.node;
    const index = relative === null ? host.restored?.index ?? 0 : indexAt(relative, indexesOf(host));
    if (index === 0 || !log.knows(index) || O.isSome(pendingSnapshot)) return;
    const term = termOffset === null ? host.node.term : Math.max(0, log.termAt(index) + termOffset);
    this.#step(host, action, { ...message, index, term, configuration: configuration ?? host.configurationAt(index) });
  }
}
