// Runs the reducer of `replicate` and commits its results.
//
// An action is handled by the process that dispatched it, so never by another release of the program. That process runs
// its queued actions on its replica, and proposes the changes as one commit (`store_machine.ts`). If another commit came
// first, it waits for its turn (`turns.ts`) and runs them again. No caller learns an outcome before the commit, not even
// a refusal, because the replica may have been stale.
//
// The actions of a job's run form commits of their own, which are proposed with the signal of that run. The node aborts
// the signal in the turn in which it stops leading, so such a commit is never forwarded to a later leader.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { createHash } from "node:crypto";
import { parseJson } from "../../base/parse_json.ts";
import { type Cancel, type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { errorFields } from "../../base/logging/error_fields.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { counterOf } from "../../base/logging/recurring.ts";
import { NODE_DEFAULTS } from "../../runtime/node/contract/option_table.ts";
import { supports } from "../../runtime/node/state/cluster_versions.ts";
import type {
  MemberStatus,
  ProposalRejected,
  ProposeError,
  WhyRejected,
} from "../../runtime/node/contract/raft_node.ts";
import { reasonOf } from "../../base/problem.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import { isInstance } from "../../base/realm.ts";
import { retentionOf, SESSION_LIMITS } from "../../runtime/session/limits.ts";
import { copyOf, NotJson, sizeOf } from "./frozen_json.ts";
import type { Patch } from "./json_patch.ts";
import { toJson } from "./json_diff.ts";
import { Deadlines } from "../../runtime/http/deadlines.ts";
import { LegacyActions } from "./legacy_actions.ts";
import type { Member } from "./member.ts";
import type { DiscoveringMemberOptions, MemberOptions } from "./member_options.ts";
import { Migration } from "./migration.ts";
import { FENCE_WRITER, type KeyRecord, type Part, StoreMachine, type StoreNode } from "./store_machine.ts";
import {
  isPermanent,
  type Outcome,
  reducerError,
  type Request,
  RETRY_DELAY_MS,
  type RetryContext,
  rolloutTimeout,
  StoreError,
  storeError,
  type StoreRequestOptions,
  timeoutsOf,
  withRetries,
} from "./store_request.ts";
import { type Shown, StoreView } from "./store_view.ts";
import { Turns } from "./turns.ts";
import { bindContext, CallerContext, inCallerContexts } from "../../base/async_context.ts";

/**
 * Options of `replicate`.
 *
 * @category Start here
 */
export type ReplicateOptions<State> = (MemberOptions | DiscoveringMemberOptions) & {
  /**
   * Converts a state that was stored by the lower `appVersion` `from`, or by raftfold before it had this option (0). It
   * must be pure. The result is stored once, when every process runs the new `appVersion`. Until then this process reads
   * a converted view.
   */
  // deno-lint-ignore no-explicit-any
  readonly migrate?: (state: any, from: number) => State;
};

/**
 * Options of `dispatch`.
 *
 * @category Start here
 */
export interface DispatchOptions extends StoreRequestOptions {
  /**
   * A string of 1 to 128 characters, such as a request's `Idempotency-Key` header. Repeating an applied action with its
   * key, in any process, changes nothing. It returns the first `result`, or `undefined` if `result` is not given.
   * Another action is rejected with `KeyReused`.
   */
  readonly idempotencyKey?: string;
}

/** A commit under construction. */
interface Draft {
  state: unknown;
  /** The JSON of each patch, and the state after it. */
  readonly patches: string[];
  readonly states: unknown[];
  length: number;
  readonly keys: Map<string, KeyRecord>;
  /** What each caller gets if the commit is applied. */
  readonly outcomes: Map<Request, Outcome>;
  /** The error for actions that add data, if the previous commit was rejected because a disk is nearly full. */
  readonly diskFull: ProposeError | null;
}

/** What a commit is based on. */
interface BatchStart {
  readonly began: number;
  readonly from: unknown;
  readonly header: Pick<Part, "writer" | "token" | "base" | "turnMs">;
  /** The JSON field with the initial state, which only the first commit has. */
  readonly initial: string;
  readonly leading: AbortSignal | undefined;
}

/** Each candidate for a batch costs a microtask, even if the batch ends before it. */
const MAX_BATCH_ACTIONS = 2_048;

/** A batch ends after this much reducer time. Applying it costs a replica less, so neither misses heartbeats. */
const MAX_BATCH_MS = 20;

/** The maximum length of a part's text. A batch also ends at this length, so only a large change needs several parts. */
const MAX_PART_LENGTH = 256 * 1024;
const MAX_HEADER_BYTES = 200;

const MAX_FORMER_WRITERS = 16;

/** The bounds of a turn. A writer that falls silent during its turn delays the others by that long. */
const MIN_TURN_MS = 250;
const MAX_TURN_MS = 10_000;

/** How often a process that waits for its turn checks that the writers ahead are still connected. */
const TURN_POLL_MS = 10;

const UPGRADE_POLL_MS = 1_000;

/** How long `close` waits for the dispatches in flight. */
const MAX_DRAIN_MS = 2_000;

const ROLLOUT_POLL_MS = 20;

const INITIAL_POLL_MS = 5;

export class Store {
  readonly machine: StoreMachine;
  readonly migration: Migration;
  readonly view: StoreView;
  readonly #options: ReplicateOptions<unknown>;
  readonly #appVersion: number;
  readonly #clock: Clock;
  #logger: Logger;
  readonly #reducer: (state: unknown, action: unknown) => unknown;
  readonly #stopped = new AbortController();
  readonly #limits: { readonly maxCommandBytes: number; readonly maxWaiting: number };
  readonly #retries: RetryContext;
  /** The requests with the default timeout share one timer. */
  readonly #deadlines: Deadlines;
  readonly #legacy: LegacyActions;
  #node!: StoreNode;
  #member!: Member;

  /** Oldest first. */
  readonly #requests = new Set<Request>();
  readonly #turns = new Turns();
  readonly #tokenPrefix: string;
  #tokenCount = 0;
  #turnMs = MIN_TURN_MS;
  /** Whether this process has needed a turn right after its own commit, and has not passed since. */
  #isBusyWriter = false;
  /** The term and the time in which a failed attempt was last retried. */
  #lastRetry = { term: -1, at: 0 };
  /** The write loop, while it runs. */
  #writing: Promise<void> | null = null;
  /** The loop serves all callers, so it takes the async context of none. */
  readonly #startWriting = bindContext(() => this.#writeLoop());
  /** Ends the write loop's wait for its turn, or its back-off. */
  #wake: Cancel = () => {};
  /** Whether this replica has been up to date since the start, and since the last failed proposal. */
  #isSynced = false;
  #isClosing = false;
  /** Why the queued requests are waiting. A request that times out reports it. */
  #obstacle: Obstacle = rejection("NoLeader");
  /** The rejection of the last commit, if a disk was nearly full. It applies to the next batch only. */
  #diskFull: ProposeError | null = null;
  #loggedFailure = "";

  /** Throws `NotJson` if the initial state is invalid. */
  constructor(
    options: ReplicateOptions<unknown>,
    reducer: (state: unknown, action: unknown) => unknown,
    initialState: unknown,
    logger: Logger,
    shownBefore?: Shown,
  ) {
    const { appVersion = 0, clock = systemClock, random = systemRandom } = options;
    this.#options = options;
    const { maxCommandBytes = NODE_DEFAULTS.maxCommandBytes, maxWaiting = NODE_DEFAULTS.maxWaiting } = options;
    this.#limits = { maxCommandBytes, maxWaiting };
    this.#appVersion = appVersion;
    this.#clock = clock;
    this.#logger = logger;
    this.#reducer = (state, action) => withoutUnhandledRejection(reducer(state, action));
    this.#retries = {
      clock,
      stopped: this.#stopped.signal,
      ...timeoutsOf(options),
      status: () => this.#node.status(),
    };
    this.#deadlines = new Deadlines(clock, this.#retries.timeoutMs);
    this.#tokenPrefix = randomName(random, 8);
    this.machine = new StoreMachine(this.#reducer, clock, {
      wantsEachState: () => this.view.hasSubscribers,
      changed: (state, version, revision) => this.view.changed(state, version, revision),
      initialized: (state, version, revision) => this.view.initialized(state, version, revision),
      partApplied: (part, isCommitted) => {
        this.#turns.observe(part, isCommitted, clock.now());
        this.#wake();
      },
      legacyApplied: (error) => this.#legacy.applied(error),
    });
    const { migrate } = options;
    this.migration = new Migration(
      this.machine,
      appVersion,
      migrate && ((state, from) => withoutUnhandledRejection(migrate(state, from))),
    );
    const initial = this.machine.json.freeze(initialState, "initialState");
    this.view = new StoreView({
      machine: this.machine,
      migration: this.migration,
      initial,
      clock,
      electionMs: options.electionMs,
      stopped: this.#stopped.signal,
      shownBefore,
    });
    this.#legacy = new LegacyActions({
      machine: this.machine,
      logger,
      appVersion,
      acceptsRejections: options.skipEntries !== undefined,
      isAhead: () => this.#isAhead(),
    });
  }

  /** Connects the store to the node that runs its `machine`. */
  attach(node: StoreNode, member: Member): void {
    this.#node = node;
    this.#logger = node.journal.watch(this.#logger);
    this.#member = member;
    this.view.attach(node, this.#logger);
    this.#legacy.attach(node);
    void node.stopped.then(() => {
      this.#stopped.abort();
      this.#deadlines.close();
      this.#wake();
      for (const request of this.#requests) this.#giveUp(request, rejection("Aborted"));
    });
    void this.migration.watch(node, this.#clock, this.#stopped.signal);
    void this.#upgradeWhenIdle();
    void this.#suspectFormerLeaders();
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

  /** `leading` identifies the run of the job that reads, if any. */
  async read(options: StoreRequestOptions, leading?: AbortSignal): Promise<unknown> {
    await withRetries(this.#retries, "read", options, async (attempt) => {
      const deadline = this.#clock.now() + (attempt.timeoutMs ?? 0);
      const result = await this.#node.read(null, attempt);
      // The processes may have different initial states, so none is an answer until it is committed.
      while (E.isRight(result) && this.machine.state === undefined && this.#needsUpgrade()) {
        if (this.#stopped.signal.aborted || attempt.signal?.aborted) return E.left(rejection("Aborted"));
        if (this.#clock.now() >= deadline) return E.left({ type: "Timeout" });
        this.#writing ??= this.#startWriting();
        await wait(INITIAL_POLL_MS, this.#clock, attempt.signal);
      }
      return result;
    });
    if (leading === undefined) this.view.endSetUp();
    return this.view.state;
  }

  /** `leading` identifies the run of the job that dispatches, if any. */
  dispatch(
    action: unknown,
    options: DispatchOptions & Pick<Partial<Request>, "result">,
    leading?: AbortSignal,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { idempotencyKey: key, result, signal, timeoutMs = this.#retries.timeoutMs } = options;
      const json = this.#validate(action, key);
      if (leading?.aborted) throw runEnded(false);
      if (signal?.aborted || this.#isClosing || this.#stopped.signal.aborted) {
        throw storeError(rejection("Aborted"), "write", false);
      }
      const abort = (): void => this.#giveUp(request, rejection("Aborted"));
      // The node knows better whether a sent action can still take effect, so `#send` enforces its deadline.
      const expire = (): void => {
        if (!request.isSent) this.#giveUp(request);
      };
      const cancel = this.#expireAfter(timeoutMs, expire);
      const settle = (outcome: Outcome): void => {
        if (this.#requests.delete(request)) this.#node.writeEnded(beganAt);
        cancel?.();
        signal?.removeEventListener("abort", abort);
        if (E.isRight(outcome) && leading === undefined) this.view.endSetUp();
        if (E.isRight(outcome)) resolve(outcome.right);
        else reject(outcome.left);
      };
      const beganAt = this.#clock.now();
      const request: Request = {
        action: json === null ? action : copyOf(action),
        json,
        key,
        result,
        context: new CallerContext(),
        deadline: beganAt + timeoutMs,
        signal,
        leading,
        settle,
        isSent: false,
      };
      signal?.addEventListener("abort", abort);
      this.#requests.add(request);
      this.#writing ??= this.#startWriting();
    });
  }

  #expireAfter(timeoutMs: number, expire: () => void): Cancel | undefined {
    if (timeoutMs === Infinity) return undefined;
    return timeoutMs === this.#retries.timeoutMs ? this.#deadlines.start(expire) : this.#clock.after(timeoutMs, expire);
  }

  /** Call when `leading` aborts. Rejects the dispatches and ends the subscriptions that a run of the job made with it. */
  endRun(leading: AbortSignal): void {
    for (const request of this.#requests) {
      if (request.leading === leading) request.settle(E.left(runEnded(request.isSent)));
    }
    this.view.endRun(leading);
  }

  /** Makes one attempt to commit the base of the job's fences, in a commit that changes nothing else. */
  async proposeFenceBase(fenceBase: number, signal: AbortSignal): Promise<void> {
    const { revision: base, version } = this.machine;
    if (base === 0) {
      // The first commit must hold the state.
      if (this.#needsUpgrade()) this.#writing ??= this.#startWriting();
      return;
    }
    const text = JSON.stringify({ version, expiredKeys: 0, keys: [], patches: [] });
    const header = { writer: FENCE_WRITER, token: `${fenceBase}`, base, turnMs: MIN_TURN_MS };
    await this.#node.propose({ ...header, index: 0, count: 1, noOps: 0, text }, { signal });
  }

  /** Refuses new dispatches, and gives those in flight a moment to finish. */
  async drain(): Promise<void> {
    this.#isClosing = true;
    if (this.#writing === null || this.#requests.size === 0) return;
    const done = new AbortController();
    void this.#writing.then(() => done.abort());
    await wait(MAX_DRAIN_MS, this.#clock, done.signal);
  }

  /** Returns the action's JSON, which it needs only to be compared under a key. Throws a `StoreError`. */
  #validate(action: unknown, key: string | undefined): string | null {
    const { maxCommandBytes, maxWaiting } = this.#limits;
    if (this.#requests.size >= maxWaiting) {
      const message = `The pending actions are at maxWaiting (${maxWaiting}).`;
      throw storeError({ ...rejection("Overloaded"), message }, "write", false);
    }
    let json: string;
    try {
      json = toJson(action, "action");
    } catch (error) {
      if (!(error instanceof NotJson)) throw error;
      if (key === undefined) return null;
      throw new StoreError("NotSerializable", `With an idempotencyKey, ${error.message}`);
    }
    if (json.length > maxCommandBytes) throw storeError(rejection("TooLarge"), "write", false);
    return json;
  }

  #giveUp(request: Request, why: Obstacle = this.#obstacle): void {
    const error = typeof why === "function" ? why() : storeError(why, "write", request.isSent, this.#retries.status);
    request.settle(E.left(error));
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
        for (const request of this.#requests) if (!request.isSent) request.settle(E.left(failure));
        this.#logFailure(failure);
      }
    } while ((this.#requests.size > 0 || owesTurn) && !this.#stopped.signal.aborted);
    this.#writing = null;
    this.#diskFull = null;
  }

  /** A repeated failure is only counted. An untrusted state is reported when the member stops. */
  #logFailure(failure: StoreError): void {
    if (this.machine.distrust === null) {
      const message = "The store cannot accept actions.";
      if (failure.message === this.#loggedFailure) {
        counterOf(this.#logger)?.count("error", message, errorFields(failure));
      } else this.#logger.log("error", message, errorFields(failure));
    }
    this.#loggedFailure = failure.message;
  }

  /** Commits one batch, or deals with what stands in its way. */
  async #step(): Promise<void> {
    const { machine } = this;
    if (!this.#isSynced && !await this.#sync()) return;
    if (machine.distrust !== null) {
      this.#member.fail(machine.distrust);
      throw new StoreError("ReducerThrew", machine.distrust);
    }
    if (!machine.isSealed) {
      await this.#askForTurn(); // seals the log
      if (!machine.isSealed) return;
    }
    if (this.#requests.size === 0 && !this.#needsUpgrade()) return this.#passTurn();
    if (this.#isAhead()) {
      const isBehind = ({ appVersion = 0, tieBreaker }: MemberStatus): boolean =>
        !tieBreaker && appVersion < this.#appVersion;
      // If `migrate` throws, that alone keeps the rollout from finishing, so the actions fail with its error.
      const isLast = machine.state !== undefined && !this.#node.status().members.some(isBehind);
      if (isLast) this.migration.convert(machine.state, machine.version);
      return this.#waitForRollout(isBehind);
    }
    if (machine.version > this.#appVersion) {
      const versions = `The state has appVersion ${machine.version}, but this process runs ${this.#appVersion}`;
      throw new StoreError("InvalidRequest", `${versions}. Upgrade it.`);
    }
    // Nothing is awaited between the checks above and the header of the batch, which relies on them.
    const delayMs = this.#requests.size === 0 ? 0 : this.#turns.delayMs(this.#node.id, this.#clock.now());
    if (delayMs !== null) return delayMs === 0 ? this.#commitBatch() : this.#waitForTurn(delayMs);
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

  async #sync(): Promise<boolean> {
    const result = await this.#node.barrier({ timeoutMs: this.#retries.attemptMs });
    if (E.isLeft(result)) {
      await this.#backOff(result.left.type === "Rejected" ? result.left : rejection("NoLeader"));
      return false;
    }
    this.#obstacle = TIMED_OUT;
    this.#legacy.reportReplay();
    this.#isSynced = true;
    return true;
  }

  /** The node itself waits for a leader, so only quickly repeated failures within one term need a pause. */
  async #backOff(error: ProposeError): Promise<void> {
    this.#isSynced = false;
    if (error.type === "Rejected") this.#obstacle = error;
    const { term } = this.#node.status();
    const isRepeated = term === this.#lastRetry.term && this.#clock.now() - this.#lastRetry.at < RETRY_DELAY_MS;
    if (isRepeated) await this.#sleep(RETRY_DELAY_MS);
    this.#lastRetry = { term, at: this.#clock.now() };
  }

  #waitForRollout(isBehind: (member: MemberStatus) => boolean): Promise<void> {
    const ids = this.#node.status().members.filter(isBehind).map(({ id }) => id).join(", ");
    const remedy = ids === "" ? "" : ` Upgrade or remove these nodes: ${ids}.`;
    this.#obstacle = () =>
      rolloutTimeout(`The action must wait until all processes run appVersion ${this.#appVersion}.${remedy}`);
    return wait(ROLLOUT_POLL_MS, this.#clock, this.#stopped.signal);
  }

  async #waitForTurn(delayMs: number): Promise<void> {
    const isWoken = await this.#sleep(Math.min(delayMs, TURN_POLL_MS));
    if (!isWoken) this.#turns.checkConnections(this.#node.status().members, this.#clock.now());
  }

  /** Resolves with true as soon as a part is applied, the leader changes or the node stops, and otherwise with false. */
  #sleep(ms: number): Promise<boolean> {
    if (this.#stopped.signal.aborted) return Promise.resolve(true);
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ms, () => resolve(false));
      this.#wake = () => {
        cancel();
        resolve(true);
      };
    });
  }

  async #askForTurn(): Promise<void> {
    const part = { ...this.#newHeader(), index: 0, count: 0, text: "" };
    const result = await this.#node.propose(part, { timeoutMs: this.#retries.attemptMs });
    if (E.isLeft(result)) await this.#backOff(result.left);
  }

  #newHeader(): BatchStart["header"] {
    const token = this.#tokenPrefix + (++this.#tokenCount).toString(36);
    // Without an action this process needs no turn, because any other commit does its work too.
    const turnMs = this.#requests.size === 0 ? 0 : this.#turnMs;
    return { writer: this.#node.id, token, base: this.machine.revision, turnMs };
  }

  #commitBatch(): Promise<void> {
    const { machine } = this;
    const began = this.#clock.now();
    const header = this.#newHeader();
    const from = machine.state;
    const diskFull = this.#diskFull;
    this.#diskFull = null;
    const draft: Draft = {
      state: from,
      patches: [],
      states: [],
      length: 0,
      keys: new Map(),
      outcomes: new Map(),
      diskFull,
    };
    let initial = "";
    if (machine.revision === 0) {
      const patch = machine.json.diff(undefined, this.view.state, "state");
      draft.state = machine.json.apply(undefined, patch);
      initial = `"initial":${JSON.stringify(patch)},`;
    } else if (this.view.state !== from) {
      this.#addPatch(draft, machine.json.diff(from, this.view.state, "state"));
    }
    const { leading, queued } = this.#nextBatch();
    // If another commit is applied before the actions run, the header's base keeps this one from applying.
    return inCallerContexts(queued, (request) => {
      if (!this.#requests.has(request)) return true; // it has just been aborted
      if (request.key !== undefined && draft.keys.has(request.key)) return false; // the next batch finds the key stored
      this.#runAction(request, draft);
      return draft.length < MAX_PART_LENGTH && this.#clock.now() - began < MAX_BATCH_MS;
    }, () => this.#commit(draft, { began, from, header, initial, leading }));
  }

  /** The oldest requests that all come from the program, or all from the same run of the job. */
  #nextBatch(): { leading: AbortSignal | undefined; queued: Request[] } {
    const [oldest] = this.#requests;
    const leading = oldest?.leading;
    const queued: Request[] = [];
    for (const request of this.#requests) {
      if (request.leading !== leading || queued.length === MAX_BATCH_ACTIONS) break;
      queued.push(request);
    }
    return { leading, queued };
  }

  async #commit(draft: Draft, { began, from, header, initial, leading }: BatchStart): Promise<void> {
    const { machine } = this;
    const version = this.#appVersion;
    if (draft.outcomes.size === 0 && !this.#needsUpgrade()) return;

    // The patches are JSON already, so the commit's JSON is put together as text.
    const keys = `"expiredKeys":${this.#countExpiredKeys()},"keys":${JSON.stringify([...draft.keys.values()])}`;
    const changes = `"patches":[${draft.patches.join(",")}]`;
    const text = `{${initial}${this.#formerWritersField()}"version":${version},${keys},${changes}}`;
    const texts = split(text, this.#maxPartLength());
    const { patches, states } = draft;
    // Reads wait for the initial state, so a full disk must not hold it back.
    const addsData = (): boolean =>
      initial === ""
        ? states.some((after, i) => grows(i === 0 ? from : states[i - 1], after, patches[i]))
        : from !== undefined || states.length > 0;
    machine.expected = { token: header.token, from, states, addsData };
    const again = this.#isBusyWriter && header.turnMs > 0 && !this.#isClosing;
    const isChange = patches.length > 0 || draft.keys.size > 0;
    const noOps = isChange ? undefined : [...draft.outcomes.values()].filter(E.isRight).length;
    const parts = texts.map((text, index) => ({ ...header, again, noOps, index, count: texts.length, text }));
    await this.#send(parts, draft.outcomes, leading);
    machine.expected = null;

    const tookMs = this.#clock.now() - began;
    const isCommitted = machine.tokens.get(header.writer) === header.token;
    // A slow writer asks for longer turns, or it would never finish one. An election is no reason for that.
    if (this.#isSynced) this.#turnMs = Math.min(MAX_TURN_MS, Math.max(MIN_TURN_MS, Math.ceil(2 * tookMs)));
    if (isCommitted) this.#obstacle = TIMED_OUT;
    for (const [request, outcome] of draft.outcomes) {
      if (isCommitted) request.settle(outcome);
      else if (!request.isSent && request.deadline <= this.#clock.now()) this.#giveUp(request);
    }
  }

  /** Runs one action on the draft's state. A repeated idempotency key is settled at once. */
  #runAction(request: Request, draft: Draft): void {
    const { json, keys } = this.machine;
    const { action, json: text, key, result } = request;
    const digest = key === undefined || text === null ? "" : digestOf(text);
    const known = key === undefined ? undefined : keys.get(key);
    if (known !== undefined) {
      if (known.digest !== digest) return this.#giveUp(request, rejection("KeyReused"));
      return request.settle(E.right(result === undefined ? undefined : parseResult(known.result)));
    }
    const before = draft.state;
    try {
      const next = this.#reducer(before, text === null ? action : copyOf(action));
      const patch = json.diff(before, next, "state");
      const after = json.apply(before, patch);
      if (draft.diskFull !== null && after !== before && grows(before, after, JSON.stringify(patch))) {
        return this.#giveUp(request, draft.diskFull);
      }
      const value = withoutUnhandledRejection(result?.(after as never, before as never));
      const stored = value === undefined ? null : toJson(value, "result");
      if (after !== before) this.#addPatch(draft, patch, after);
      if (key !== undefined) draft.keys.set(key, { key, digest, time: Math.round(this.#node.now()), result: stored });
      draft.outcomes.set(request, E.right(result === undefined ? after : parseResult(stored)));
    } catch (thrown) {
      draft.outcomes.set(request, E.left(reducerError(thrown)));
    }
  }

  #addPatch(draft: Draft, patch: Patch, after: unknown = this.machine.json.apply(draft.state, patch)): void {
    const text = JSON.stringify(patch);
    draft.patches.push(text);
    draft.length += text.length;
    draft.state = after;
    draft.states.push(draft.state);
  }

  /** Every deploy of ephemeral members leaves tokens behind. The newest stay, because their writers may still run. */
  #formerWritersField(): string {
    const { tokens } = this.machine;
    if (tokens.size <= MAX_FORMER_WRITERS) return "";
    const { members, removed = [] } = this.#node.status();
    const kept = [FENCE_WRITER, ...members.map(({ id }) => id), ...removed];
    const former = [...tokens.keys()].filter((id) => !kept.includes(id)).slice(0, -MAX_FORMER_WRITERS);
    return former.length > 0 ? `"formerWriters":[${former}],` : "";
  }

  /** Keys follow the rules of the node's own: the newest are kept, and all that are younger than `rememberMs`. */
  #countExpiredKeys(): number {
    const { requestTimeoutMs = 0, sessions } = this.#options;
    const excess = this.machine.keys.size - (sessions?.sessions ?? SESSION_LIMITS.sessions);
    if (!(excess > 0)) return 0;
    const oldest = this.#node.now() - retentionOf(sessions, requestTimeoutMs).rememberMs;
    let count = 0;
    for (const { time } of this.machine.keys.values()) {
      if (time >= oldest) break;
      count++;
      if (count === excess) break;
    }
    return count;
  }

  /** A UTF-16 code unit takes up to three bytes. */
  #maxPartLength(): number {
    const { maxCommandBytes } = this.#limits;
    return Math.max(2, Math.min(MAX_PART_LENGTH, Math.floor((maxCommandBytes - MAX_HEADER_BYTES) / 3)));
  }

  /** Proposes a commit until its outcome is known, or no caller waits for it. */
  async #send(parts: readonly Part[], batch: ReadonlyMap<Request, Outcome>, leading?: AbortSignal): Promise<void> {
    const [{ base, token, writer }] = parts;
    let waiting = [...batch.keys()];
    let mayBeApplied = false;
    markSent(waiting, true);
    for (let next = 0; this.machine.revision === base; next %= parts.length) {
      const now = this.#clock.now();
      const timeoutMs = waiting.reduce((ms, { deadline }) => Math.min(ms, deadline - now), this.#retries.attemptMs);
      const result = await this.#node.propose(parts[next], { signal: leading, timeoutMs: Math.max(1, timeoutMs) });
      if (E.isRight(result)) {
        next++;
        continue;
      }

      // Only the last part applies the commit.
      mayBeApplied ||= result.left.type !== "Rejected" && next === parts.length - 1;
      if (!mayBeApplied) markSent(waiting, false);
      if (!mayBeApplied && result.left.type === "Rejected" && result.left.reason === "DiskFull") {
        this.#diskFull = result.left;
      }
      if (isPermanent(result.left)) {
        for (const request of waiting) this.#giveUp(request, result.left);
      }
      await this.#backOff(result.left);
      if (!mayBeApplied || this.#stopped.signal.aborted) return;
      if (this.machine.revision !== base) break;
      for (const request of waiting) if (request.deadline <= this.#clock.now()) this.#giveUp(request, result.left);
      waiting = waiting.filter((request) => this.#requests.has(request));
      if (waiting.length === 0) return;
    }
    // Another commit came first, so this one never applies.
    if (this.machine.tokens.get(writer) !== token) markSent(waiting, false);
  }

  /** Whether a member still runs a lower `appVersion`. Its reducer could undo what this one writes. */
  #isAhead(): boolean {
    if (this.machine.version >= this.#appVersion) return false;
    const { appVersion = 0, clusterVersion = 0 } = this.#node.status();
    // Until the log has a cluster record, no appVersion is stored.
    return supports(clusterVersion, "record") && appVersion < this.#appVersion;
  }

  /** Whether a commit is due even without an action, to store the initial state or a migration, or to replace legacy actions. */
  #needsUpgrade(): boolean {
    const { revision, version } = this.machine;
    return (revision === 0 || version < this.#appVersion) && !this.#isAhead();
  }

  async #upgradeWhenIdle(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted && (this.machine.revision === 0 || this.machine.version < this.#appVersion)) {
      // The write loop also checks the replay of legacy actions.
      const isDue = this.#needsUpgrade() || this.machine.distrust !== null;
      if (isDue && !this.#isClosing) this.#writing ??= this.#startWriting();
      await wait(UPGRADE_POLL_MS, this.#clock, signal);
    }
    this.migration.finish();
  }
}

/** An error of the node, or a function that creates the store's own. */
type Obstacle = ProposeError | (() => StoreError);

const TIMED_OUT: Obstacle = () =>
  new StoreError("Timeout", "The action timed out while it was queued, and had no effect.");

function markSent(requests: readonly Request[], isSent: boolean): void {
  for (const request of requests) request.isSent = isSent;
}

function runEnded(isSent: boolean): StoreError {
  const cause = "The run of the job that dispatched the action has stopped leading.";
  return isSent
    ? new StoreError("OutcomeUnknown", `${cause} If the action was applied, the next run sees it.`)
    : new StoreError("Aborted", `${cause} The action had no effect.`);
}

function rejection(reason: WhyRejected): ProposalRejected {
  return { type: "Rejected", reason, leader: O.none };
}

/**
 * Whether a change needs disk space that it does not give back. One that keeps the size counts too, because it can be
 * repeated without end, and each repetition takes space in the log.
 */
function grows(before: unknown, after: unknown, patch: string): boolean {
  const freed = sizeOf(before) - sizeOf(after);
  return freed <= 0 || patch.length > Math.max(freed, MAX_PART_LENGTH);
}

/** Ignores the order of properties, because a client or a later release may build the same action in another order. */
function digestOf(actionJson: string): string {
  const sorted = JSON.stringify(parseJson(actionJson), (_, value: unknown) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
  });
  return createHash("sha256").update(sorted).digest("base64").slice(0, 12);
}

function parseResult(json: string | null): unknown {
  return json === null ? undefined : parseJson(json);
}

/** A promise is refused because it is not JSON. Its rejection must not crash the process as well. */
function withoutUnhandledRejection<A>(value: A): A {
  if (isInstance(value, Promise)) value.catch(() => {});
  return value;
}

/** Splits a string into pieces of at most `maxLength`, without separating a surrogate pair. */
function split(text: string, maxLength: number): readonly string[] {
  const pieces: string[] = [];
  for (let start = 0, end = 0; start < text.length; start = end) {
    end = start + maxLength;
    if (isLowSurrogate(text.charCodeAt(end))) end--;
    pieces.push(text.slice(start, end));
  }
  return pieces;
}

function isLowSurrogate(codeUnit: number): boolean {
  return (codeUnit & 0xfc00) === 0xdc00;
}
