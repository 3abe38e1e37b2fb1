// Converts a store's state to the shape of this release, and reports a release that cannot.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { summarizeError } from "../../base/logging/error_fields.ts";
import { reasonOf } from "../../base/problem.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import { reducerError, RETRY_DELAY_MS, StoreError } from "./store_request.ts";

/** The state keeps changing during a rollout, so it is checked this often, but for at most a hundredth of the time. */
const CHECK_INTERVAL_MS = 1_000;
const MAX_CHECK_SHARE = 0.01;

type Migrate = (state: unknown, from: number) => unknown;

export class Migration {
  readonly #machine: StoreMachine;
  readonly #appVersion: number;
  readonly #migrate: Migrate | undefined;
  /** The last result of `migrate`. */
  #last: { readonly from: unknown; readonly version: number; readonly to: unknown } | undefined;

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
    let result: Either<string, unknown> = E.right(undefined);
    let dueAt = Infinity;
    node.journal.poll(() => {
      const wasReadable = E.isRight(result);
      if (!this.#isPending && wasReadable) return null;
      const beganAt = clock.now();
      if (beganAt >= dueAt || !this.#isPending) {
        result = E.asUnit(this.check());
        dueAt = beganAt + Math.max(CHECK_INTERVAL_MS, (clock.now() - beganAt) / MAX_CHECK_SHARE);
      }
      const isReadable = E.isRight(result);
      // Any caller may poll the alarms, and must not start a transfer in the middle of its own work.
      if (isReadable !== wasReadable) queueMicrotask(() => node.notifyLeadership({ type: "StateChecked", isReadable }));
      if (E.isRight(result)) return null;
      return {
        type: "Alert",
        peer: node.id,
        code: "UnreadableState",
        what: `it cannot read the state: ${result.left}`,
      };
    });
    // `migrate` need not accept the past states that a replica replays. The barrier of `/ready` ends after this one.
    while (this.#isPending && !stopped.aborted) {
      dueAt = Infinity;
      const isCurrent = E.isRight(await node.barrier());
      dueAt = -Infinity;
      if (isCurrent) return;
      await wait(RETRY_DELAY_MS, clock, stopped);
    }
  }

  get #isPending(): boolean {
    return this.#migrate !== undefined && this.#machine.version < this.#appVersion;
  }
}
