// Proposes the leader's configuration changes one at a time, as Raft requires (thesis §4.1), and waits until each has taken
// effect. `membership.ts` decides which entries a membership change needs.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Change, changeConfiguration, type ConfChange } from "../../../../core/conf_change.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, isJoint, sameIds } from "../../../../core/configuration.ts";
import { mayChangeVoters } from "../../../../core/confirm/confirmer.ts";
import type { Node } from "../../../../core/node.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { RecordUpdate } from "../state/cluster_record.ts";
import { memberChange } from "../state/record_codec.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { ResultCheck } from "../replica/result_check.ts";
import type { Requests } from "../requests/requests.ts";
import type { WriteQueue } from "../requests/write_queue.ts";

export interface ChangeProposerParts<Reply> extends NodeContext {
  readonly queue: Pick<WriteQueue<never, Reply>, "add">;
  readonly requests: Requests;
  readonly results: Pick<ResultCheck, "confirmer"> | null;
}

/** Returns the caller's options, with the rest of the timeout that all steps of a change share. */
export type RemainingOptions = () => RequestOptions;

/** The functions are called on every tick while the change waits for its turn. */
interface Conditions {
  /** Whether the change may be proposed now. If that is not so within an election timeout, it is rejected. Default: always. */
  readonly isSafe?: () => boolean;
  /** Whether an overlapping attempt has already made the change. Default: never. */
  readonly isDone?: () => boolean;
  /** Whether the operator accepts new voters that lack the confirmed results. Default: false. */
  readonly isForced?: boolean;
}

/** What a change does next. It is `Busy` while another change is being proposed, or while the new voters lack a result. */
type Turn = "Propose" | "Done" | "Busy" | "Unsafe" | "SteppedDown" | "InvalidChange";

export class ChangeProposer<Reply> {
  readonly #parts: ChangeProposerParts<Reply>;
  /** Whether a change is queued or in the log. The reducer does not know of queued ones. */
  #isProposing = false;

  constructor(parts: ChangeProposerParts<Reply>) {
    this.#parts = parts;
  }

  /** Starts the timeout of a change. */
  startTimeout(options: RequestOptions = {}): RemainingOptions {
    const { clock, settings } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
  }

  /** Whether the change has timed out or been aborted. */
  isOver({ timeoutMs = 0, signal }: RequestOptions): boolean {
    return timeoutMs <= 0 || signal?.aborted === true || this.#parts.signal.aborted;
  }

  /** Proposes one entry, and waits until it is applied and any joint configuration has been left. */
  async replicate(
    changes: readonly Change[],
    update: RecordUpdate,
    remaining: RemainingOptions,
    conditions: Conditions = {},
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, engine, requests: { rejected }, settings: { tickMs }, signal } = this.#parts;
    if (changes.length === 0) return E.right(engine.node.configuration);
    const change = memberChange(changes, update);
    const lastResult = this.#parts.results?.confirmer.vote.index ?? 0;
    let unsafeTicks = 0;
    while (await this.#untilSettled(remaining)) {
      const turn = this.#turnOf(change, conditions, lastResult);
      if (turn === "Done") return E.right(engine.node.configuration);
      if (turn === "SteppedDown" || turn === "InvalidChange") return E.left(rejected(turn));
      if (turn === "Propose") {
        // Nothing may be awaited between `#turnOf` and this call, or two changes could get their turn together.
        const outcome = await this.#propose(change, remaining);
        if (outcome !== null) return outcome;
        continue;
      }

      if (turn === "Unsafe") unsafeTicks++;
      if (unsafeTicks > engine.node.options.electionTick) return E.left(rejected("InvalidChange"));
      if (this.isOver(remaining())) break;
      await wait(tickMs, clock, signal);
    }
    return E.left({ type: "Timeout" });
  }

  /** `isSafe` is checked after the other changes, so that it accounts for concurrent changes. */
  #turnOf(change: ConfChange, { isDone, isForced, isSafe }: Conditions, lastResult: number): Turn {
    const { node } = this.#parts.engine;
    if (isDone?.()) return "Done";
    if (node.role !== "leader") return "SteppedDown";
    const changed = changeConfiguration(node.configuration, change);
    if (E.isLeft(changed)) return "InvalidChange";
    if (this.#isProposing) return "Busy";
    if (isSafe?.() === false) return "Unsafe";
    return isForced || this.#shareResults(changed.right.configuration, lastResult) ? "Propose" : "Busy";
  }

  /** A joint configuration is left without another check, so its new voters also need the results up to `lastResult`. */
  #shareResults(next: ConfigurationIds, lastResult: number): boolean {
    const { engine: { node }, results } = this.#parts;
    if (results === null || sameIds(node.configuration.voters, next.voters)) return true;
    return mayChangeVoters(results.confirmer, next.voters, isJoint(next) ? lastResult : 0);
  }

  /** Resolves with null if another change was pending, so that the reducer has replaced this one with an empty entry. */
  async #propose(
    change: ConfChange,
    remaining: RemainingOptions,
  ): Promise<Either<ProposeError, ConfigurationIds> | null> {
    const { engine, queue, requests: { rejected } } = this.#parts;
    this.#isProposing = true;
    const outcome = await queue.add(proposeConfChange(change), remaining(), E.right).finally(() => {
      this.#isProposing = false;
    });
    if (E.isLeft(outcome)) return outcome;
    if (outcome.right.type !== "Reconfigured") return null;
    if (!outcome.right.changed) return E.left(rejected("InvalidChange"));
    return await this.#untilSettled(remaining) ? E.right(engine.node.configuration) : E.left({ type: "Timeout" });
  }

  /** Waits until no configuration change is pending. Returns false at the deadline. */
  async #untilSettled(remaining: RemainingOptions): Promise<boolean> {
    const { clock, engine, settings: { tickMs }, signal } = this.#parts;
    while (hasPendingChange(engine.node)) {
      if (this.isOver(remaining())) return false;
      await wait(tickMs, clock, signal);
    }
    return true;
  }
}

function hasPendingChange(node: Node): boolean {
  return isJoint(node.configuration) || (node.role === "leader" && node.own.pendingConfIndex > node.applied);
}
