// A commit under construction. It runs a batch of actions on the replica's state, and collects their changes as
// patches, their idempotency keys, and the outcomes that the callers get if the commit is applied.
import * as E from "fp-ts/lib/Either.js";
import { createHash } from "node:crypto";
import { parseJson } from "../../base/parse_json.ts";
import type { ProposeError } from "../../runtime/node/contract/raft_node.ts";
import { isInstance } from "../../base/realm.ts";
import { copyOf, sizeOf } from "./frozen_json.ts";
import type { Patch } from "./json_patch.ts";
import { toJson } from "./json_diff.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import type { KeyRecord } from "./store_commands.ts";
import type { Outcome, Request } from "./store_request.ts";
import { reducerError } from "./store_error.ts";
import type { StoreView } from "./store_view.ts";
import { type ActionQueue, rejection } from "./action_queue.ts";

/** The maximum length of a part's text. A batch also ends at this length, so only a large change needs several parts. */
export const MAX_PART_LENGTH = 256 * 1024;

/** What a draft needs of its store. */
export interface DraftParts {
  readonly machine: StoreMachine;
  readonly view: StoreView;
  readonly queue: ActionQueue;
  readonly reducer: (state: unknown, action: unknown) => unknown;
}

export class CommitDraft {
  /** The replica's state, on which the commit is based. Undefined before the first commit. */
  readonly from: unknown;
  /** The JSON of the patch that builds the initial state. Only the first commit has one. */
  readonly initial: string | undefined;
  /** The JSON of each patch. */
  readonly patches: string[] = [];
  /** The state after each patch. */
  readonly states: unknown[] = [];
  /** The idempotency keys that the commit adds. */
  readonly keys: Map<string, KeyRecord> = new Map();
  /** What each caller gets if the commit is applied. */
  readonly outcomes: Map<Request, Outcome> = new Map();
  readonly #parts: DraftParts;
  readonly #node: Pick<StoreNode, "now">;
  readonly #diskFull: ProposeError | null;
  /** The state after the last patch. */
  #state: unknown;
  /** The total length of `patches`. */
  #length = 0;

  /** `diskFull` is the error for actions that add data, if the previous commit was rejected for a nearly full disk. */
  constructor(parts: DraftParts, node: Pick<StoreNode, "now">, diskFull: ProposeError | null) {
    const { machine: { json, revision, state }, view } = parts;
    this.#parts = parts;
    this.#node = node;
    this.#diskFull = diskFull;
    this.from = state;
    this.#state = state;
    if (revision === 0) {
      const patch = json.diff(undefined, view.state, "state");
      this.#state = json.apply(undefined, patch);
      this.initial = JSON.stringify(patch);
    } else if (view.state !== state) {
      // The view shows a migrated state, which has not been stored yet.
      const patch = json.diff(state, view.state, "state");
      this.#addPatch(patch, json.apply(state, patch));
    }
  }

  /** Whether the patches fill one part of a commit. */
  get isFull(): boolean {
    return this.#length >= MAX_PART_LENGTH;
  }

  /** If the commit changes nothing, the number of its actions that have succeeded. */
  get noOps(): number | undefined {
    const isChange = this.patches.length > 0 || this.keys.size > 0;
    return isChange ? undefined : [...this.outcomes.values()].filter(E.isRight).length;
  }

  hasKeyOf({ key }: Request): boolean {
    return key !== undefined && this.keys.has(key);
  }

  /** Whether a nearly full disk must reject the commit. Reads wait for the initial state, so that alone is exempt. */
  addsData(): boolean {
    const { from, patches, states } = this;
    if (this.initial !== undefined) return from !== undefined || states.length > 0;
    return states.some((after, i) => grows(i === 0 ? from : states[i - 1], after, patches[i]));
  }

  /** Runs one action on the draft's state. A request with an idempotency key that is already stored is settled at once. */
  run(request: Request): void {
    const { json, key, result } = request;
    const digest = key === undefined || json === null ? "" : digestOf(json);
    const known = key === undefined ? undefined : this.#parts.machine.keys.get(key);
    if (known !== undefined) {
      if (known.digest !== digest) return this.#parts.queue.giveUp(request, rejection("KeyReused"));
      return request.settle(E.right(result === undefined ? undefined : parseResult(known.result)));
    }
    try {
      this.#reduce(request, digest);
    } catch (thrown) {
      this.outcomes.set(request, E.left(reducerError(thrown)));
    }
  }

  /** If the reducer or `result` throws, or returns something that is not JSON, the draft stays unchanged. */
  #reduce(request: Request, digest: string): void {
    const { machine: { json }, queue, reducer } = this.#parts;
    const { action, key, result } = request;
    const before = this.#state;
    // An action may run again after a conflict, so the reducer gets a copy if the action is JSON.
    const next = reducer(before, request.json === null ? action : copyOf(action));
    const patch = json.diff(before, next, "state");
    const after = json.apply(before, patch);
    const isChange = after !== before;
    if (this.#diskFull !== null && isChange && grows(before, after, JSON.stringify(patch))) {
      return queue.giveUp(request, this.#diskFull);
    }
    const value = withoutUnhandledRejection(result?.(after as never, before as never));
    const stored = value === undefined ? null : toJson(value, "result");
    if (isChange) this.#addPatch(patch, after);
    if (key !== undefined) this.keys.set(key, { key, digest, time: Math.round(this.#node.now()), result: stored });
    this.outcomes.set(request, E.right(result === undefined ? after : parseResult(stored)));
  }

  #addPatch(patch: Patch, after: unknown): void {
    const text = JSON.stringify(patch);
    this.patches.push(text);
    this.states.push(after);
    this.#length += text.length;
    this.#state = after;
  }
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
export function withoutUnhandledRejection<A>(value: A): A {
  if (isInstance(value, Promise)) value.catch(() => {});
  return value;
}
