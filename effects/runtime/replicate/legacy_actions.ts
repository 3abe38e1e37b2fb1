// The protocol of `replicate` before cluster version 4: the log holds actions, and every replica runs the reducer. A
// store writes it while a member runs raftfold 0.2.0, and replays it from the logs of that release.
import * as E from "fp-ts/lib/Either.js";
import type { Logger } from "../../base/logging/logger.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import { type Outcome, type Request, type RetryContext, StoreError, withRetries } from "./store_request.ts";

/** What the protocol needs from its store. */
export interface LegacyHost {
  readonly machine: StoreMachine;
  readonly logger: Logger;
  readonly retries: RetryContext;
  readonly appVersion: number;
  readonly initialState: unknown;
  /** Whether the program has set `skipEntries`, and so accepts that its reducer rejects logged actions. */
  readonly acceptsRejections: boolean;
  /** The replica's state, in the shape of `appVersion`. */
  state(): unknown;
  /** Whether a member still runs a lower `appVersion`. */
  isAhead(): boolean;
  newToken(): string;
  /** Rejects a request whose deadline has passed. */
  expire(request: Request): void;
}

export class LegacyActions {
  readonly #host: LegacyHost;
  /** The node can apply entries before `attach` is called. */
  readonly #attached: Promise<void>;
  #resolveAttached = (): void => {};
  #node!: StoreNode;
  /** The local outcome of each action in flight; null until it is applied here. */
  readonly #outcomes = new Map<string, Outcome | null>();
  /** The last index of the log at startup. */
  #replayEnd = 0;
  /** Why the reducer rejected an action up to that index, until this has been reported. */
  #replayError: StoreError | null = null;

  constructor(host: LegacyHost) {
    this.#host = host;
    this.#attached = new Promise((resolve) => this.#resolveAttached = resolve);
  }

  attach(node: StoreNode): void {
    this.#node = node;
    this.#replayEnd = node.status().last;
    this.#resolveAttached();
  }

  get isInFlight(): boolean {
    return this.#outcomes.size > 0;
  }

  /** While a member cannot read commits, proposes the actions that its release can handle correctly. */
  send(requests: Iterable<Request>): void {
    const { isAhead, machine, state } = this.#host;
    if (isAhead() || (machine.state !== undefined && state() !== machine.state)) return;
    for (const request of requests) {
      const { isSent, json, key, leading, result } = request;
      const isPlain = key === undefined && result === undefined && leading === undefined;
      if (!isSent && json !== null && isPlain) void this.#send(request, json);
    }
  }

  /** The log does not say whether an action was accepted, so a changed reducer that rejects it may lose data. */
  async applied(id: string, error: StoreError | null): Promise<void> {
    const { acceptsRejections, appVersion, isAhead, machine } = this.#host;
    if (this.#outcomes.has(id)) this.#outcomes.set(id, error ? E.left(error) : E.right(machine.state));
    if (error === null || acceptsRejections) return;
    await this.#attached;
    const { applied, appVersion: stored = 0 } = this.#node.status();
    if (applied < this.#replayEnd) this.#replayError ??= error;
    if (!isAhead()) return;
    machine.distrust ??= `The reducer of appVersion ${appVersion} rejects an action that appVersion ` +
      `${stored} logged with an older release of raftfold (${error.message}). The data is unchanged. Upgrade raftfold ` +
      "with the previous reducer first. If that reducer rejected the action too, pass `skipEntries: []`.";
  }

  /** Call when the replica is up to date. Logs an action that the replay rejected, unless a commit has replaced it. */
  reportReplay(): void {
    const { logger, machine } = this.#host;
    if (this.#replayError && machine.revision === 0 && machine.distrust === null) {
      logger.log("error", REPLAY_WARNING, { error: this.#replayError.message });
    }
    this.#replayError = null;
  }

  async #send(request: Request, json: string): Promise<void> {
    const { expire, initialState, machine, newToken, retries, state } = this.#host;
    const id = newToken();
    const initial = machine.state === undefined ? { initial: initialState } : {};
    const command = { id, action: JSON.parse(json), ...initial };
    const options = { signal: request.signal, timeoutMs: Math.max(1, request.deadline - retries.clock.now()) };
    request.isSent = true;
    this.#outcomes.set(id, null);
    try {
      const reply = await withRetries(
        retries,
        "write",
        options,
        (attempt) => this.#node.propose(command, { ...attempt, idempotencyKey: id }),
      );
      if (reply?.reason === "Replaced") {
        request.isSent = false;
        if (request.deadline <= retries.clock.now()) expire(request);
        return;
      }
      // There is no local outcome if this replica received the action in a snapshot.
      const reported = reply === null ? E.right(state()) : E.left(new StoreError(reply.reason, reply.message));
      request.settle(this.#outcomes.get(id) ?? reported);
    } catch (error) {
      request.settle(E.left(error as StoreError));
    } finally {
      this.#outcomes.delete(id);
    }
  }
}

const REPLAY_WARNING =
  "The reducer rejected an action that an older release of raftfold had logged. That is harmless " +
  "unless the reducer has changed: then the action may have been acknowledged, and is now missing.";
