// Commits the actions that a process has queued for its store.
//
// The loop runs a batch of actions on the local replica, and proposes their changes as one commit, which is a
// compare-and-swap on the state's revision (`store_machine.ts`). If another commit came first, the loop waits for its
// *turn* (`turns.ts`), and runs the actions again. No caller learns an outcome before the commit, not even a refusal,
// because the replica may have been stale.
//
// The actions of a job's run form commits of their own, which are proposed with that run's signal, `leading`. The node
// aborts the signal as soon as it stops leading, so such a commit is never forwarded to a later leader.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Cancel, type Clock, wait } from "../../base/clock/clock.ts";
import { errorFields } from "../../base/logging/error_fields.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { counterOf } from "../../base/logging/recurring.ts";
import { supports } from "../../runtime/node/state/cluster_versions.ts";
import type { MemberStatus, ProposeError } from "../../runtime/node/contract/raft_node.ts";
import { reasonOf } from "../../base/problem.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import type { LegacyActions } from "./legacy_actions.ts";
import type { Member } from "./member.ts";
import type { MemberOptions } from "./member_options.ts";
import type { Migration } from "./migration.ts";
import type { StoreNode } from "./store_machine.ts";
import type { Part } from "./store_commands.ts";
import { isPermanent, type Request, RETRY_DELAY_MS, type RetryContext } from "./store_request.ts";
import { rolloutTimeout, StoreError } from "./store_error.ts";
import { Turns } from "./turns.ts";
import { bindContext, inCallerContexts } from "../../base/async_context.ts";
import { type ActionQueue, type Obstacle, rejection } from "./action_queue.ts";
import { CommitDraft, type DraftParts } from "./commit_draft.ts";
import { commitTexts } from "./commit_text.ts";

/** A batch ends after this much reducer time. Applying it costs a replica less, so neither misses heartbeats. */
const MAX_BATCH_MS = 20;

/** The bounds of a turn. A writer that falls silent during its turn delays the others by that long. */
export const MIN_TURN_MS = 250;

const MAX_TURN_MS = 10_000;

/** How often a process that waits for its turn checks that the writers ahead are still connected. */
const TURN_POLL_MS = 10;

/** How long `close` waits for the dispatches in flight. */
const MAX_DRAIN_MS = 2_000;

const ROLLOUT_POLL_MS = 20;

const TIMED_OUT: Obstacle = () =>
  new StoreError("Timeout", "The action timed out while it was queued, and had no effect.");

/** Identifies a commit, and the revision that it is based on. */
type CommitHeader = Pick<Part, "writer" | "token" | "base" | "turnMs">;

interface WriteLoopParts extends DraftParts {
  readonly legacy: LegacyActions;
  readonly migration: Migration;
  readonly options: Omit<MemberOptions, "id">;
  readonly retries: RetryContext;
}

export class WriteLoop {
  readonly #parts: WriteLoopParts;
  readonly #queue: ActionQueue;
  readonly #retries: RetryContext;
  readonly #clock: Clock;
  readonly #appVersion: number;
  #node!: StoreNode;
  #member!: Member;
  #logger!: Logger;

  readonly #turns = new Turns();
  /** A commit's token is this random prefix and a counter. */
  readonly #tokenPrefix: string;
  #tokenCount = 0;
  /** The length of the turn that this process asks for. */
  #turnMs = MIN_TURN_MS;
  /** Whether this process has needed a turn right after its own commit, and has not passed since. */
  #isBusyWriter = false;
  /** The term and the time in which a failed attempt was last retried. */
  #lastRetry: { readonly term: number; readonly at: number } | undefined;
  /** The loop, while it runs. */
  #writing: Promise<void> | null = null;
  /** The loop serves all callers, so it takes the async context of none. */
  readonly #startWriting = bindContext(() => this.#writeLoop());
  /** Ends the current `#sleep`. */
  #wake: Cancel = () => {};
  /** Whether this replica has been up to date since the start, and since the last failed proposal. */
  #isSynced = false;
  /** The rejection of the last commit, if a disk was nearly full. It applies to the next batch only. */
  #diskFull: ProposeError | null = null;
  /** The message of the last failure, which is not logged again. */
  #loggedFailure = "";

  constructor(parts: WriteLoopParts) {
    const { appVersion = 0, random = systemRandom } = parts.options;
    this.#parts = parts;
    this.#queue = parts.queue;
    this.#retries = parts.retries;
    this.#clock = parts.retries.clock;
    this.#appVersion = appVersion;
    this.#tokenPrefix = randomName(random, 8);
  }

  /** Call before `start`. */
  attach(node: StoreNode, member: Member, logger: Logger): void {
    this.#node = node;
    this.#member = member;
    this.#logger = logger;
    void this.#suspectFormerLeaders();
  }

  /** Starts the loop, unless it runs. It ends by itself when it has nothing to do. */
  start(): void {
    this.#writing ??= this.#startWriting();
  }

  /** Ends a wait for the turn, or a back-off. */
  wake(): void {
    this.#wake();
  }

  /** Call for each part that the replica applies. */
  partApplied(part: Part, isCommitted: boolean): void {
    this.#turns.observe(part, isCommitted, this.#clock.now());
    this.#wake();
  }

  /** Whether a member still runs a lower `appVersion`. Its reducer could undo what this one writes. */
  isAhead(): boolean {
    if (this.#parts.machine.version >= this.#appVersion) return false;
    const { appVersion = 0, clusterVersion = 0 } = this.#node.status();
    // Until the log has a cluster record, no appVersion is stored.
    return supports(clusterVersion, "record") && appVersion < this.#appVersion;
  }

  /** Whether a commit is due even without an action, to store the initial state or a migration, or to replace legacy actions. */
  needsUpgrade(): boolean {
    const { revision, version } = this.#parts.machine;
    return (revision === 0 || version < this.#appVersion) && !this.isAhead();
  }

  /** A leader is usually replaced because it has died, and a dead machine closes no connection. */
  async #suspectFormerLeaders(): Promise<void> {
    let leader = O.toNullable(this.#node.status().lead);
    for await (const event of this.#node.events()) {
      if (event.type !== "RoleChanged" || O.isNone(event.lead) || event.lead.value === leader) continue;
      if (leader !== null && leader !== this.#node.id) this.#turns.suspect(leader, this.#clock.now());
      leader = event.lead.value;
      this.#wake();
    }
  }

  /** Refuses new dispatches, and gives those in flight a moment to finish. */
  async drain(): Promise<void> {
    this.#queue.isClosing = true;
    if (this.#writing === null || this.#queue.size === 0) return;
    const done = new AbortController();
    void this.#writing.then(() => done.abort());
    await wait(MAX_DRAIN_MS, this.#clock, done.signal);
  }

  /**
   * The write loop. It has one commit in flight, and the next batch accumulates meanwhile. It also runs while the others
   * would wait for this process's turn.
   */
  async #writeLoop(): Promise<void> {
    let owesTurn: boolean;
    do {
      // Lets the callers of the previous batch dispatch again.
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
      try {
        await this.#step();
        owesTurn = this.#turns.has(this.#node.id);
      } catch (error) {
        owesTurn = false; // the next step would fail too
        const failure = error instanceof StoreError ? error : new StoreError("InvalidRequest", reasonOf(error), error);
        for (const request of this.#queue) if (!request.isSent) request.settle(E.left(failure));
        this.#logFailure(failure);
      }
    } while ((this.#queue.size > 0 || owesTurn) && !this.#retries.stopped.aborted);
    this.#writing = null;
    this.#diskFull = null;
  }

  /** A repeated failure is only counted. An untrusted state is reported when the member stops. */
  #logFailure(failure: StoreError): void {
    if (this.#parts.machine.distrust === null) {
      const message = "The store cannot accept actions.";
      if (failure.message === this.#loggedFailure) {
        counterOf(this.#logger)?.count("error", message, errorFields(failure));
      } else this.#logger.log("error", message, errorFields(failure));
    }
    this.#loggedFailure = failure.message;
  }

  /** Commits one batch, or deals with what stands in its way. */
  async #step(): Promise<void> {
    const { machine } = this.#parts;
    if (!this.#isSynced && !await this.#sync()) return;
    if (machine.distrust !== null) {
      this.#member.fail(machine.distrust);
      throw new StoreError("ReducerThrew", machine.distrust);
    }
    if (!machine.isSealed) {
      await this.#askForTurn(); // any part ends the legacy actions
      if (!machine.isSealed) return;
    }
    if (this.#queue.size === 0 && !this.needsUpgrade()) return this.#passTurn();
    if (this.isAhead()) return this.#waitForRollout();
    if (machine.version > this.#appVersion) {
      const versions = `The state has appVersion ${machine.version}, but this process runs ${this.#appVersion}`;
      throw new StoreError("InvalidRequest", `${versions}. Upgrade it.`);
    }
    // Nothing is awaited between the checks above and the header of the batch, which relies on them.
    const delayMs = this.#queue.size === 0 ? 0 : this.#turns.delayMs(this.#node.id, this.#clock.now());
    if (delayMs === 0) return this.#commitBatch();
    if (delayMs !== null) return this.#waitForTurn(delayMs);
    this.#isBusyWriter ||= this.#turns.lastWriter === this.#node.id;
    return this.#askForTurn();
  }

  /** Gives up this process's place when its turn comes. Until then, an action may still arrive and use it. */
  async #passTurn(): Promise<void> {
    const { id } = this.#node;
    if (!this.#turns.has(id)) return;
    const delayMs = this.#turns.delayMs(id, this.#clock.now()) ?? 0;
    if (delayMs > 0) return await this.#waitForTurn(delayMs);
    this.#isBusyWriter = false;
    await this.#askForTurn(); // without an action, that passes
  }

  /** Brings the replica up to date. Returns false if that has failed. */
  async #sync(): Promise<boolean> {
    const result = await this.#node.barrier({ timeoutMs: this.#retries.attemptMs });
    if (E.isLeft(result)) {
      await this.#backOff(result.left.type === "Rejected" ? result.left : rejection("NoLeader"));
      return false;
    }
    this.#queue.obstacle = TIMED_OUT;
    this.#parts.legacy.reportReplay();
    this.#isSynced = true;
    return true;
  }

  /** The node itself waits for a leader, so only quickly repeated failures within one term need a pause. */
  async #backOff(error: ProposeError): Promise<void> {
    this.#isSynced = false;
    if (error.type === "Rejected") this.#queue.obstacle = error;
    const { term } = this.#node.status();
    const isRepeated = term === this.#lastRetry?.term && this.#clock.now() - this.#lastRetry.at < RETRY_DELAY_MS;
    if (isRepeated) await this.#sleep(RETRY_DELAY_MS);
    this.#lastRetry = { term, at: this.#clock.now() };
  }

  #waitForRollout(): Promise<void> {
    const { state, version } = this.#parts.machine;
    const isBehind = ({ appVersion = 0, tieBreaker }: MemberStatus): boolean =>
      !tieBreaker && appVersion < this.#appVersion;
    const ids = this.#node.status().members.filter(isBehind).map(({ id }) => id).join(", ");
    // If no member is behind, only a `migrate` that throws can hold the rollout up. The actions then fail with its error.
    if (ids === "" && state !== undefined) this.#parts.migration.convert(state, version);
    const remedy = ids === "" ? "" : ` Upgrade or remove these nodes: ${ids}.`;
    this.#queue.obstacle = () =>
      rolloutTimeout(`The action must wait until all processes run appVersion ${this.#appVersion}.${remedy}`);
    return wait(ROLLOUT_POLL_MS, this.#clock, this.#retries.stopped);
  }

  async #waitForTurn(delayMs: number): Promise<void> {
    const isWoken = await this.#sleep(Math.min(delayMs, TURN_POLL_MS));
    if (!isWoken) this.#turns.checkConnections(this.#node.status().members, this.#clock.now());
  }

  /** Resolves with true as soon as a part is applied, the leader changes or the node stops, and otherwise with false. */
  #sleep(ms: number): Promise<boolean> {
    if (this.#retries.stopped.aborted) return Promise.resolve(true);
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ms, () => resolve(false));
      this.#wake = () => {
        cancel();
        resolve(true);
      };
    });
  }

  /** Proposes a part without content, which takes or gives up a place in the queue of turns. */
  async #askForTurn(): Promise<void> {
    const part = { ...this.#newHeader(), index: 0, count: 0, text: "" };
    const result = await this.#node.propose(part, { timeoutMs: this.#retries.attemptMs });
    if (E.isLeft(result)) await this.#backOff(result.left);
  }

  #newHeader(): CommitHeader {
    this.#tokenCount++;
    const token = this.#tokenPrefix + this.#tokenCount.toString(36);
    // Without an action this process needs no turn, because any other commit does its work too.
    const turnMs = this.#queue.size === 0 ? 0 : this.#turnMs;
    return { writer: this.#node.id, token, base: this.#parts.machine.revision, turnMs };
  }

  /** Runs the oldest actions on the replica's state, and commits their changes. */
  #commitBatch(): Promise<void> {
    const began = this.#clock.now();
    const header = this.#newHeader();
    const draft = new CommitDraft(this.#parts, this.#node, this.#diskFull);
    this.#diskFull = null;
    const { leading, queued } = this.#queue.nextBatch();
    // Returns whether the batch may continue.
    const run = (request: Request): boolean => {
      if (!this.#queue.has(request)) return true; // it has just been aborted
      if (draft.hasKeyOf(request)) return false; // the next batch finds the key stored
      draft.run(request);
      return !draft.isFull && this.#clock.now() - began < MAX_BATCH_MS;
    };
    // If another commit is applied before the actions run, the header's base keeps this one from applying.
    return inCallerContexts(queued, run, () => this.#commit(draft, header, began, leading));
  }

  async #commit(draft: CommitDraft, header: CommitHeader, began: number, leading?: AbortSignal): Promise<void> {
    const { machine, options } = this.#parts;
    if (draft.outcomes.size === 0 && !this.needsUpgrade()) return;

    const texts = commitTexts(draft, machine, this.#node, options);
    machine.expected = {
      token: header.token,
      from: draft.from,
      states: draft.states,
      addsData: () => draft.addsData(),
    };
    const again = this.#isBusyWriter && header.turnMs > 0 && !this.#queue.isClosing;
    const { noOps } = draft;
    const parts = texts.map((text, index) => ({ ...header, again, noOps, index, count: texts.length, text }));
    await this.#send(parts, [...draft.outcomes.keys()], leading);
    machine.expected = null;

    const tookMs = this.#clock.now() - began;
    const isCommitted = machine.tokens.get(header.writer) === header.token;
    // A slow writer asks for longer turns, or it would never finish one. An election is no reason for that.
    if (this.#isSynced) this.#turnMs = Math.min(MAX_TURN_MS, Math.max(MIN_TURN_MS, Math.ceil(2 * tookMs)));
    if (isCommitted) this.#queue.obstacle = TIMED_OUT;
    for (const [request, outcome] of draft.outcomes) {
      if (isCommitted) request.settle(outcome);
      else if (!request.isSent && request.deadline <= this.#clock.now()) this.#queue.giveUp(request);
    }
  }

  /** Proposes a commit until its outcome is known, or none of the `waiting` requests is left. */
  async #send(parts: readonly Part[], waiting: readonly Request[], leading?: AbortSignal): Promise<void> {
    const { machine } = this.#parts;
    const [{ base, token, writer }] = parts;
    let mayBeApplied = false;
    let next = 0;
    markSent(waiting, true);
    while (machine.revision === base) {
      const result = await this.#node.propose(parts[next], { signal: leading, timeoutMs: this.#attemptMs(waiting) });
      if (E.isRight(result)) {
        next = (next + 1) % parts.length;
        continue;
      }

      // Only the last part applies the commit.
      const error = result.left;
      mayBeApplied ||= error.type !== "Rejected" && next === parts.length - 1;
      if (!mayBeApplied) this.#onNotApplied(waiting, error);
      if (isPermanent(error)) waiting.forEach((request) => this.#queue.giveUp(request, error));
      await this.#backOff(error);
      if (!mayBeApplied || this.#retries.stopped.aborted) return;
      if (machine.revision !== base) break;
      waiting = this.#withoutExpired(waiting, error);
      if (waiting.length === 0) return;
    }
    // Another commit came first, so this one never applies.
    if (machine.tokens.get(writer) !== token) markSent(waiting, false);
  }

  /** An attempt ends by the earliest deadline of its requests. */
  #attemptMs(requests: readonly Request[]): number {
    const now = this.#clock.now();
    return Math.max(1, requests.reduce((ms, { deadline }) => Math.min(ms, deadline - now), this.#retries.attemptMs));
  }

  /** The commit has certainly failed, so its requests stay queued for the next batch. */
  #onNotApplied(requests: readonly Request[], error: ProposeError): void {
    markSent(requests, false);
    if (error.type === "Rejected" && error.reason === "DiskFull") this.#diskFull = error;
  }

  /** Rejects the requests whose deadline has passed with `error`, and returns those that are still pending. */
  #withoutExpired(requests: readonly Request[], error: ProposeError): readonly Request[] {
    for (const request of requests) if (request.deadline <= this.#clock.now()) this.#queue.giveUp(request, error);
    return requests.filter((request) => this.#queue.has(request));
  }
}

function markSent(requests: readonly Request[], isSent: boolean): void {
  for (const request of requests) request.isSent = isSent;
}
