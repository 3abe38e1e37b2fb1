// The state machine of `replicate`. Its log holds changes of the state, so applying it runs no user code.
//
// A commit is a compare-and-swap: it names the revision that it was computed from, and has no effect on any other. That
// also makes it safe to send a commit twice.
//
// Before cluster version 4 the log held actions, which every replica passed to the reducer. Those still apply until the
// first `Part` seals the log. The first commit contains the whole state, so it never depends on their replay.
//
// `store_commands.ts` defines the commands. A snapshot is the table of `serialize` in `frozen_json.ts`, whose row 0
// holds the state, and from cluster version 4 also the revision and the idempotency keys.
import { createHash } from "node:crypto";
import { ABILITIES } from "../../base/abilities.ts";
import { parseJson } from "../../base/parse_json.ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { type Clock, TimeSlice } from "../../base/clock/clock.ts";
import { type MachineAbilities, PLAIN_MACHINE } from "../../machine/abilities.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { Batch, StateMachine } from "../../machine/state_machine.ts";
import { FrozenJson, serialize } from "./frozen_json.ts";
import { reducerError, type StoreError } from "./store_error.ts";
import type { LeadershipEvent } from "../../../core/leadership/view.ts";
import {
  COMMAND_CODEC,
  type Commit,
  type KeyRecord,
  type LegacyAction,
  type Part,
  REPLY_CODEC,
  type StoreCommand,
  type StoreReply,
} from "./store_commands.ts";

/** An entry can hold a whole batch of changes, so replaying one is slow compared with most state machines. */
export const ENTRIES_PER_SNAPSHOT = 2_000;

/**
 * The writer of the one commit whose token is the base of the job's fences. No node has this id. Releases without jobs
 * keep every writer's last token too, so a store can gain a job while they still run.
 */
export const FENCE_WRITER = 0;

export type StoreNode = RaftNode<StoreCommand, StoreReply, null, void> & {
  notifyLeadership(event: LeadershipEvent): Promise<unknown>;
  writeEnded(beganAt: number): void;
  readonly stateDefect: string | null;
};

/** The reply to a legacy action that came too late. It had no effect. */
const SEALED: StoreReply = { reason: "Replaced", message: "The cluster was upgraded." };

export interface StoreObserver {
  /** If not, the states of a commit are neither frozen nor passed to `changed`. That is so during a restart. */
  wantsEachState(): boolean;
  /** Called with each new state, the `appVersion` of its shape, and the revision that it belongs to. */
  changed(state: unknown, version: number, revision: number): void;
  /** Called with the first state, if it is committed without a change. */
  initialized(state: unknown, version: number, revision: number): void;
  /** Called for each part, except the duplicates of a commit that was applied. */
  partApplied(part: Part, isCommitted: boolean): void;
  /** Called for each legacy action. Applying waits for the result. */
  legacyApplied(error: StoreError | null): void | Promise<void>;
}

/** What a snapshot holds besides the state. Older releases ignore it. */
interface Bookkeeping {
  readonly revision: number;
  readonly version: number;
  readonly tokens: readonly (readonly [NodeId, string])[];
  readonly staged: readonly (readonly [NodeId, Staged])[];
  readonly keys: readonly KeyRecord[];
}

/** What only the writer of a commit knows about it. */
interface ExpectedCommit {
  readonly token: string;
  readonly from: unknown;
  /** The state after each patch, which saves computing them again. */
  readonly states: readonly unknown[];
  /** A function, because measuring the state is needed only while a disk is nearly full. */
  addsData(): boolean;
}

/** The parts of a commit that have arrived so far. */
interface Staged {
  readonly token: string;
  readonly texts: readonly string[];
}

export class StoreMachine implements StateMachine<StoreCommand, StoreReply, null, void> {
  readonly codec: StateMachine<StoreCommand, StoreReply>["codec"] = { command: COMMAND_CODEC, reply: REPLY_CODEC };
  readonly [ABILITIES]: MachineAbilities = { ...PLAIN_MACHINE, hasFixedRules: true };
  readonly json: FrozenJson = new FrozenJson();
  /** The number of applied commits. */
  revision = 0;
  /** The `appVersion` whose shape the state has. */
  version = 0;
  /** Whether legacy actions have ended. */
  isSealed = false;
  /** Why the state that legacy actions produced must be neither used nor stored, or null. */
  distrust: string | null = null;
  /** The idempotency keys, oldest first. */
  keys: Map<string, KeyRecord> = new Map();
  /** The token of each writer's last applied commit. */
  tokens: Map<NodeId, string> = new Map();
  /** The commit that this process has sent. */
  expected: ExpectedCommit | null = null;
  /** May be a draft (`FrozenJson.applyToDraft`), so only `#applyChanges` reads it directly. */
  #state: unknown;
  /** By writer, the parts of an incomplete commit. */
  #staged = new Map<NodeId, Staged>();
  readonly #reducer: (state: unknown, action: unknown) => unknown;
  readonly #clock: Clock;
  readonly #observer: StoreObserver;

  constructor(reducer: (state: unknown, action: unknown) => unknown, clock: Clock, observer: StoreObserver) {
    this.#reducer = reducer;
    this.#clock = clock;
    this.#observer = observer;
  }

  /** The frozen state. Undefined until the first commit or legacy action. */
  get state(): unknown {
    this.json.freezeDrafts();
    return this.#state;
  }

  /** The base of the job's fences, or 0 until a job has run. */
  get fenceBase(): number {
    return Number(this.tokens.get(FENCE_WRITER) ?? 0);
  }

  async apply({ commands }: Batch<StoreCommand, StoreReply>): Promise<readonly StoreReply[]> {
    const slice = new TimeSlice(this.#clock);
    const replies: StoreReply[] = [];
    for (const command of commands) {
      if (slice.isOver) await slice.pause();
      replies.push("writer" in command ? this.#applyPart(command) : await this.#applyLegacy(command));
    }
    return replies;
  }

  /** Only the proposing node asks, so the writer's own knowledge of its commit suffices. */
  mayGrow(command: StoreCommand): boolean {
    if (!("writer" in command)) return true;
    if (command.writer === FENCE_WRITER) return false; // the job may be what frees space
    return command.count > 0 && (this.expected?.token !== command.token || this.expected.addsData());
  }

  /** Reads use `state` once this has returned. */
  query(): void {
    if (this.distrust !== null) throw new Error(this.distrust);
  }

  async digest(): Promise<string> {
    const hash = createHash("sha256");
    for await (const chunk of this.snapshot()) hash.update(chunk);
    return hash.digest("hex").slice(0, 32);
  }

  async *snapshot(): AsyncIterable<Bytes> {
    this.query();
    const { revision, state: root, version } = this;
    const tokens = [...this.tokens];
    const staged = [...this.#staged];
    const keys = [...this.keys.values()];
    const store: Bookkeeping | undefined = this.isSealed ? { revision, version, tokens, staged, keys } : undefined;
    const slice = new TimeSlice(this.#clock);
    for (const line of serialize({ root, store })) {
      yield ENCODER.encode(line);
      if (slice.isOver) await slice.pause();
    }
  }

  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    // A tie-breaker's snapshot is empty until the first command.
    const snapshot = text === "" ? {} : await this.json.deserialize(text, new TimeSlice(this.#clock));
    const { root, store } = snapshot as { readonly root: unknown; readonly store?: Bookkeeping };
    this.#state = root;
    this.revision = store?.revision ?? 0;
    this.version = store?.version ?? 0;
    this.isSealed = store !== undefined;
    this.distrust = null;
    this.tokens = new Map(store?.tokens);
    this.#staged = new Map(store?.staged);
    this.keys = new Map(store?.keys.map((record) => [record.key, record]));
    if (root !== undefined) this.#observer.changed(root, this.version, this.revision);
  }

  /** A part has no effect if its commit was already applied, or is based on another revision. */
  #applyPart(part: Part): null {
    this.isSealed = true;
    if (this.tokens.get(part.writer) === part.token) return null;
    const text = part.base === this.revision ? this.#assemble(part) : null;
    if (text !== null) this.#commit(part, parseJson(text));
    this.#observer.partApplied(part, text !== null);
    return null;
  }

  /** Returns the commit's JSON if this part completes it. */
  #assemble({ count, index, text, token, writer }: Part): string | null {
    if (count < 1) return null; // the part only concerns the writer's turn
    if (count === 1) return text;
    const staged = this.#staged.get(writer);
    const earlier = staged?.token === token ? staged.texts : [];
    if (index !== earlier.length) return null; // a duplicate, or an earlier part is missing
    const texts = [...earlier, text];
    this.#staged.set(writer, { token, texts });
    return texts.length === count ? texts.join("") : null;
  }

  #commit({ token, writer }: Part, commit: Commit): void {
    const { expiredKeys, formerWriters, keys, version } = commit;
    this.#applyChanges(token, commit);
    this.#updateKeys(expiredKeys, keys);
    this.revision++;
    this.version = version;
    this.distrust = null;
    for (const former of formerWriters ?? []) this.tokens.delete(former);
    this.tokens.set(writer, token);
    this.#staged.clear();
  }

  /** Updates the state. Each intermediate state is frozen and reported, unless nobody needs it. */
  #applyChanges(token: string, { initial, patches, version }: Commit): void {
    // The writer of this commit has already computed its states.
    const isOwn = this.expected?.token === token && this.expected.from === this.state;
    const known = isOwn ? this.expected?.states ?? null : null;
    const revision = this.revision + 1;
    if (initial !== undefined) {
      const event = this.state === undefined ? "initialized" : "changed";
      this.#state = this.json.apply(undefined, initial);
      if (patches.length === 0) this.#observer[event](this.state, version, revision);
    }
    if (known === null && !this.#observer.wantsEachState()) {
      for (const patch of patches) this.#state = this.json.applyToDraft(this.#state, patch);
      return;
    }
    for (const [i, patch] of patches.entries()) {
      const before = this.state;
      this.#state = known !== null && initial === undefined ? known[i] : this.json.apply(before, patch);
      if (this.state !== before) this.#observer.changed(this.state, version, revision);
    }
  }

  /** Drops the `expiredCount` oldest idempotency keys, and adds new ones. */
  #updateKeys(expiredCount: number, added: readonly KeyRecord[]): void {
    if (expiredCount > 0) {
      let deleted = 0;
      for (const key of this.keys.keys()) {
        this.keys.delete(key);
        deleted++;
        if (deleted === expiredCount) break;
      }
    }
    for (const record of added) this.keys.set(record.key, record);
  }

  async #applyLegacy({ action, initial }: LegacyAction): Promise<StoreReply> {
    if (this.isSealed) return SEALED;
    if (this.state === undefined) this.#state = this.json.freeze(initial, "initialState");
    const before = this.state;
    let error: StoreError | null = null;
    try {
      this.#state = this.json.freeze(this.#reducer(before, action), "state", before, "legacy");
    } catch (thrown) {
      error = reducerError(thrown);
    }
    if (this.state !== before) this.#observer.changed(this.state, 0, this.revision);
    await this.#observer.legacyApplied(error);
    return error && { reason: error.reason, message: error.message };
  }
}

const ENCODER = new TextEncoder();

/** Whether a snapshot that begins with `opening` was written by a `StoreMachine`. */
export function isStoreSnapshot(opening: string): boolean {
  return /^\[\{("root":|"store":|\})/.test(opening);
}
