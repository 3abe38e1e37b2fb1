// What every component of a node may use: the reducer, behind {@linkcode Engine}, and the services of the
// {@linkcode NodeContext}.
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import type { EntryId, NodeId, Proposal } from "../../../../core/entry.ts";
import type { Message, PeerMessage, Ticket } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import {
  type MachineAbilities,
  machineAbilities,
  type StateAbilities,
  stateAbilities,
} from "../../../machine/abilities.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { type StorageAbilities, storageAbilities } from "../../storage/abilities.ts";
import type { Identity, OpenStorage } from "../../storage/storage.ts";
import type { Events } from "./events.ts";
import type { RequestOptions, StopReason, WhyRejected } from "../contract/raft_node.ts";
import type { CompleteSettings } from "../contract/settings.ts";
import type { SystemState } from "./system_state.ts";

/** What the node's parts have declared at its start (`base/abilities.ts`). */
export interface Abilities {
  readonly machine: MachineAbilities;
  readonly state: StateAbilities;
  readonly storage: StorageAbilities;
}

export function abilitiesOf(machine: { readonly durability?: object }, storage: OpenStorage): Abilities {
  return {
    machine: machineAbilities(machine),
    state: stateAbilities(machine.durability),
    storage: storageAbilities(storage),
  };
}

/** The services that all components share. Each component extends this with the earlier components that it uses. */
export interface NodeContext {
  readonly engine: Engine;
  readonly settings: Omit<CompleteSettings<never, never, never, never>, "stateMachine">;
  readonly identity: Identity;
  readonly storage: OpenStorage;
  readonly abilities: Abilities;
  /** The runtime's own replicated state. */
  readonly system: SystemState;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Collects observations for `doctor` and `status`. */
  readonly journal: Journal;
  readonly events: Events;
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
}

/** Feeds messages to the reducer. `RunningNode` in `node.ts` is the only implementation. */
export interface Engine {
  /** The state after the last message. */
  readonly node: Node;
  /** Steps a peer's messages synchronously, except those that the inbound gate ignores. */
  receive(messages: readonly PeerMessage[], closeConnection: CloseConnection): void;
  /** Queues a message for the next turn of the event loop. */
  deliver(message: Message): void;
  /** Asks the reducer to append entries to this leader's log. `report` receives their position or the rejection. */
  append(entries: readonly Proposal[], report?: (result: AppendResult) => void): void;
  /** Returns a fresh ticket, which matches a request to the reducer's answer. */
  ticket(): Ticket;
  /** Steps a message at once, ahead of the inbox, and returns the effects that it ran. Must not be called from an effect. */
  step(message: Message): Outbox;
  /** Schedules a turn without a message, so that queued client requests are submitted. */
  wake(): void;
  /** Runs a turn synchronously. `begin` is called first and may deliver messages. */
  runNow(begin?: () => void): void;
  /** Sends a message that the reducer has produced. */
  send(message: PeerMessage): void;
  stop(reason: StopReason): void;
}

/** Closes the connection on which a protocol violation arrived. */
export type CloseConnection = (reason: string) => void;

/** The position of a batch's first entry, or why the batch was not appended. */
export type AppendResult = Either<WhyRejected, EntryId>;

/**
 * The leader that `node` follows. A removed node has none: it remembers its last leader, but would never learn a
 * request's outcome.
 */
export function leaderOf({ configuration, id, lead, role }: Node): Option<NodeId> {
  return role === "leader" || positionOf(configuration, id) >= 0 ? lead : O.none;
}

/**
 * The deadline of a request that starts now. An invalid `timeoutMs` selects the default, so that every request ends.
 */
export function deadlineOf(clock: Pick<Clock, "now">, { timeoutMs }: RequestOptions, defaultMs: number): number {
  return clock.now() + (timeoutMs ?? defaultMs);
}

/** Adds `ms` to a timeout that has not passed yet. */
export function extendTimeout<Options extends { readonly timeoutMs?: number }>(
  options: Options,
  defaultMs: number,
  ms: number,
): Options {
  const { timeoutMs = defaultMs } = options;
  return timeoutMs > 0 ? { ...options, timeoutMs: timeoutMs + ms } : options;
}

export function hasAppliedEarlierTerms({ applied, log, term }: Node): boolean {
  return log.knows(applied) && log.termAt(applied) === term;
}
