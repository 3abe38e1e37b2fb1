// Guards against data loss when a store replays a log that raftfold 0.2.0 has written. Such a log holds actions instead
// of patches, so the replay runs the current reducer. If that reducer has changed and now rejects a logged action, an
// acknowledged write may be missing from the state.
import type { Logger } from "../../base/logging/logger.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import type { StoreError } from "./store_error.ts";

/** What the check needs from its store. */
export interface LegacyHost {
  readonly machine: StoreMachine;
  readonly logger: Logger;
  readonly appVersion: number;
  /** Whether the program has set `skipEntries`, and so accepts that its reducer rejects logged actions. */
  readonly acceptsRejections: boolean;
  /** Whether a member still runs a lower `appVersion`. */
  isAhead(): boolean;
}

export class LegacyActions {
  readonly #host: LegacyHost;
  /** Resolves when `attach` is called. The node can apply entries before that. */
  readonly #attached: Promise<void>;
  #resolveAttached = (): void => {};
  #node!: StoreNode;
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

  /**
   * Call after each legacy action, with the reducer's error or null. If this process runs a newer `appVersion` than the
   * log, an error marks the state as untrusted. Otherwise it is only remembered for `reportReplay`.
   */
  async applied(error: StoreError | null): Promise<void> {
    const { acceptsRejections, appVersion, isAhead, machine } = this.#host;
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
}

const REPLAY_WARNING =
  "The reducer rejected an action that an older release of raftfold had logged. That is harmless " +
  "unless the reducer has changed: then the action may have been acknowledged, and is now missing.";
