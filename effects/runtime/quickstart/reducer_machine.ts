/**
 * Adapts a `(state, action) => state` reducer to a state machine.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { createHash } from "node:crypto";
import type { Bytes } from "../../../core/entry.ts";
import { jsonCodec } from "../node/json_codec.ts";
import type { Batch, StateMachine } from "../node/state_machine.ts";
import { reasonOf } from "../problem.ts";
import { FrozenJson, NotJson, serialize } from "./frozen_json.ts";

export interface ActionCommand {
  /** Identifies the `dispatch` call. */
  readonly id: string;
  readonly action: unknown;
  /** The first command fixes the initial state, so replicas agree even if they were started with different ones. */
  readonly initial?: unknown;
}

/** Why an action was rejected, or null. Replies are cached for retries, so they do not contain the state. */
export type ActionReply = { readonly reason: "ReducerThrew" | "NotSerializable"; readonly message: string } | null;

export interface ReducerHooks<State> {
  /** Called for each action, with the resulting state and any exception from the reducer. */
  readonly onApplied: (id: string, state: State, thrown: unknown) => void;
  readonly onChanged: (state: State) => void;
}

/** Bounds the size of cached replies. */
const MAX_MESSAGE_LENGTH = 1_000;

export class ReducerMachine<State, Action> implements StateMachine<ActionCommand, ActionReply, null, State> {
  readonly codec: StateMachine<ActionCommand, ActionReply>["codec"] = {
    command: jsonCodec<ActionCommand>(
      t.intersection([t.type({ id: t.string, action: t.unknown }), t.partial({ initial: t.unknown })]),
    ),
    reply: jsonCodec<ActionReply>(
      t.union([t.null, t.type({ reason: t.keyof({ ReducerThrew: null, NotSerializable: null }), message: t.string })]),
    ),
  };
  readonly #json = new FrozenJson();
  readonly #reducer: (state: State, action: Action) => State;
  readonly #hooks: ReducerHooks<State>;
  readonly #initial: State;
  /** Undefined until the first command is applied. */
  #state: State | undefined;

  /** Throws `NotJson` if the initial state is invalid. */
  constructor(reducer: (state: State, action: Action) => State, initial: State, hooks: ReducerHooks<State>) {
    this.#reducer = reducer;
    this.#hooks = hooks;
    this.#initial = this.#json.freeze(initial, "initialState");
  }

  /** Throws `NotJson` if the action is invalid. */
  commandFor(id: string, action: Action): ActionCommand {
    const command = { id, action: this.#json.freeze(action, "action") };
    return this.#state === undefined ? { ...command, initial: this.#initial } : command;
  }

  apply({ commands }: Batch<ActionCommand, ActionReply>): readonly ActionReply[] {
    return commands.map((command) => this.#applyOne(command));
  }

  query(): State {
    return this.#state === undefined ? this.#initial : this.#state;
  }

  /** Lets replicas detect a reducer that is not deterministic. */
  digest(): string {
    return createHash("sha256").update(serialize(this.#state)).digest("hex").slice(0, 32);
  }

  async *snapshot(): AsyncIterable<Bytes> {
    yield new TextEncoder().encode(serialize(this.#state));
  }

  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    this.#state = this.#json.deserialize(text) as State | undefined;
    this.#hooks.onChanged(this.query());
  }

  #applyOne({ action, id, initial }: ActionCommand): ActionReply {
    if (this.#state === undefined) this.#state = this.#json.freeze(initial as State, "initialState");
    const before = this.query();
    const result = E.tryCatch(() => {
      const next = this.#reducer(before, action as Action);
      // An async reducer is refused below. Its unhandled rejection would crash every replica.
      if (next instanceof Promise) next.catch(() => {});
      return this.#json.freeze(next, "state");
    }, (thrown) => thrown);
    if (E.isRight(result)) this.#state = result.right;
    if (this.#state !== before) this.#hooks.onChanged(this.query());
    this.#hooks.onApplied(id, this.query(), E.isLeft(result) ? result.left : undefined);
    return E.isLeft(result) ? rejection(result.left) : null;
  }
}

/** Matches the errors of V8 and JavaScriptCore for writes to a frozen object. */
const FROZEN_WRITE = /read.?only|not extensible|delete property/i;

function rejection(thrown: unknown): ActionReply {
  const message = E.toUnion(E.tryCatch(() => reasonOf(thrown).slice(0, MAX_MESSAGE_LENGTH), () => "unknown error"));
  if (thrown instanceof NotJson) {
    return { reason: "NotSerializable", message: `The reducer's result is invalid: ${message}` };
  }
  const isMutation = thrown instanceof TypeError && FROZEN_WRITE.test(message);
  return {
    reason: "ReducerThrew",
    message: isMutation ? `The reducer must return a new state instead of modifying the old one: ${message}` : message,
  };
}
