// Applies the `migrate` option of `replicate`. During a rollout, the stored state still has the shape of the previous
// `appVersion`, so a process of the new release converts it for its own reads. If the conversion fails, an alarm stops
// the rollout before any data has changed.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { summarizeError } from "../../base/logging/error_fields.ts";
import { reasonOf } from "../../base/problem.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import { RETRY_DELAY_MS } from "./store_request.ts";
import { reducerError, StoreError } from "./store_error.ts";

/** The state keeps changing during a rollout, so its conversion is checked this often. */
const CHECK_INTERVAL_MS = 1_000;
/** The maximum share of the time that those checks may take. */
const MAX_CHECK_SHARE = 0.01;

type Migrate = (state: unknown, from: number) => unknown;

export class Migration {
  readonly #machine: StoreMachine;
  readonly #appVersion: number;
  readonly #migrate: Migrate | undefined;
  /** The last result of `migrate`. */
  #last: { readonly from: unknown; readonly version: number; readonly to: unknown } | undefined;
  /** Why the last check has failed, or null. */
  #failure: string | null = null;
  #nextCheckAt = Infinity;

  constructor(machine: StoreMachine, appVersion: number, migrate: Migrate | undefined) {
    this.#machine = machine;
    this.#appVersion = appVersion;
    this.#migrate = migrate;
  }

  /** Applies `migrate` to a state of an older shape, or throws a `StoreError`. Only a commit stores the result. */
  convert(state: unknown, version: number): unknown {
    const migrate = this.#migrate;
    if (version >= this.#appVersion || migrate === undefined) return state;
    if (this.#last?.version === version && this.#last.from === state) return this.#last.to;
    try {
      const to = this.#machine.json.freeze(migrate(state, version), "state", state);
      this.#last = { from: state, version, to };
      return to;
    } catch (thrown) {
      const message = `migrate failed on the state of appVersion ${version}, which is unchanged: ${reasonOf(thrown)}`;
      throw new StoreError(reducerError(thrown).reason, message, thrown);
    }
  }

  /** Call once the result is stored, to free the old state. */
  finish(): void {
    this.#last = undefined;
  }

  /** Tries to convert the replica's current state. */
  check(): Either<string, unknown> {
    if (!this.#isPending || this.#machine.state === undefined) return E.right(undefined);
    return E.tryCatch(() => this.convert(this.#machine.state, this.#machine.version), summarizeError);
  }

  /** Raises an alarm while the state cannot be converted. A leader then resigns, and `/ready` stops the rollout. */
  async watch(node: StoreNode, clock: Clock, stopped: AbortSignal): Promise<void> {
    if (!this.#isPending) return;
    node.journal.poll(() => {
      const failure = this.#pollFailure(node, clock);
      if (failure === null) return null;
      return { type: "Alert", peer: node.id, code: "UnreadableState", what: `it cannot read the state: ${failure}` };
    });
    // `migrate` need not accept the past states that a replica replays, so the checks wait until it has caught up.
    while (this.#isPending && !stopped.aborted) {
      this.#nextCheckAt = Infinity;
      const isCurrent = E.isRight(await node.barrier());
      this.#nextCheckAt = -Infinity;
      if (isCurrent) return;
      await wait(RETRY_DELAY_MS, clock, stopped);
    }
  }

  /** Repeats the check if it is due, and returns why the state cannot be converted, or null. */
  #pollFailure(node: StoreNode, clock: Clock): string | null {
    const wasReadable = this.#failure === null;
    if (!this.#isPending && wasReadable) return null;
    const beganAt = clock.now();
    if (beganAt >= this.#nextCheckAt || !this.#isPending) {
      const result = this.check();
      this.#failure = E.isLeft(result) ? result.left : null;
      this.#nextCheckAt = beganAt + Math.max(CHECK_INTERVAL_MS, (clock.now() - beganAt) / MAX_CHECK_SHARE);
    }
    const isReadable = this.#failure === null;
    // Any caller may poll the alarms, and must not start a transfer in the middle of its own work.
    if (isReadable !== wasReadable) queueMicrotask(() => node.notifyLeadership({ type: "StateChecked", isReadable }));
    return this.#failure;
  }

  get #isPending(): boolean {
    return this.#migrate !== undefined && this.#machine.version < this.#appVersion;
  }
}
