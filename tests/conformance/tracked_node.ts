// Tracks one recorded node alongside the equivalent reducer state, and compares the two.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { draft } from "../../core/draft.ts";
import { type Effect, type Message, type Node, type Outbox, type Step, step as coreStep } from "../../core/mod.ts";
import { isInstance } from "../../effects/base/realm.ts";
import { compareOutbox, comparePanic, findRefusal } from "./compare_outbox.ts";
import { compareInit, compareNode } from "./compare_node.ts";
import { compareReady, PendingReady } from "./pending_ready.ts";
import { Differences } from "./difference.ts";
import { type RunCache, toConfChange } from "./entries.ts";
import { findExclusion, type Rule, RULES } from "./exclusions.ts";
import { applyDelta, type ExpectedState, initialExpectedState } from "./expected.ts";
import { toMessages, type Unrepresentable } from "./message.ts";
import type { LoadLine, PokeLine, ReadyLine, RecordedRawNode, RunKind, TransitionLine } from "./recorded.ts";
import { toNode } from "./to_node.ts";

/** The outcome of checking one line. */
export type LineResult =
  | { readonly type: "agree" }
  | { readonly type: "excluded"; readonly rule: Rule }
  | { readonly type: "disagree"; readonly differences: Differences["list"] };

/**
 * A reducer to check: the core's `step` or another version of it.
 *
 * @ignore
 */
export type StepFunction = (node: Node, message: Message) => Step;

/** One node under comparison. */
export class TrackedNode {
  /** The effects of the last transition. Empty if it ran no step. */
  outbox: Outbox = [];
  /** The inputs of the last transition. Empty if they cannot be represented. */
  input: readonly Message[] = [];
  /** The number of entries that the last transition committed, according to the recording. */
  committed = 0;
  readonly #kind: RunKind;
  readonly #cache: RunCache;
  readonly #step: StepFunction;
  readonly #rawNode: RecordedRawNode | undefined;
  readonly #expected: ExpectedState;
  /** The result of checking the node's start, if the load line has an `init`. */
  readonly init: LineResult | undefined;
  /** Caches the result of `node`. Undefined until first requested. */
  #node: Either<string, Node> | undefined;
  #pendingReady: PendingReady | undefined;

  constructor({ load, init, rawNode }: LoadLine, kind: RunKind, cache: RunCache, step: StepFunction = coreStep) {
    this.#kind = kind;
    this.#cache = cache;
    this.#step = step;
    this.#rawNode = rawNode;
    this.#expected = initialExpectedState(load, cache);
    const node = this.node;
    if (E.isRight(node)) this.#pendingReady = new PendingReady(node.right, init !== undefined);
    if (init === undefined) return;
    const found = new Differences();
    const outbox = compareInit(init, this.#expected, cache, found);
    this.init = found.none ? AGREE : { type: "disagree", differences: found.list };
    if (E.isRight(node)) this.#pendingReady?.add(node.right, outbox);
  }

  /** Applies a direct state change. */
  poke({ poke }: PokeLine): void {
    const before = this.#node;
    applyDelta(this.#expected, poke, this.#cache);
    this.#node = undefined;
    const after = this.node;
    if (before === undefined || E.isLeft(before) || E.isLeft(after)) return this.#discardPending();
    this.#pendingReady?.poked(before.right, after.right, poke.log);
  }

  transition(line: TransitionLine): LineResult {
    this.outbox = [];
    this.input = [];
    this.committed = 0;
    const before = this.node;
    if (E.isLeft(before)) return this.#skip(line, `state before: ${before.left}`, O.some(RULES.StateSetByHand));
    const input = this.#input(line, before.right);
    if (E.isLeft(input)) return this.#skip(line, `input: ${input.left}`, O.some(RULES.ForeignMember));
    this.input = input.right;
    const verdict = this.#compare(line, before.right, input.right);
    if (verdict.type !== "agree") this.#discardPending();
    return verdict;
  }

  ready(line: ReadyLine): LineResult {
    const node = this.node;
    if (E.isLeft(node)) return this.#excluded(`state: ${node.left}`, O.some(RULES.StateSetByHand));
    const found = new Differences();
    this.#pendingReady ??= new PendingReady(node.right, false);
    compareReady(line, node.right, this.#pendingReady, this.#rawNode, found);
    return found.none ? AGREE : { type: "disagree", differences: found.list };
  }

  /** The reducer state that equals the recorded state, or the reason why it cannot be represented. */
  get node(): Either<string, Node> {
    return this.#node ??= toNode(this.#expected, this.#cache);
  }

  #input(line: TransitionLine, before: Node): Either<Unrepresentable, readonly Message[]> {
    if ("step" in line) return toMessages(line.step, before, this.#cache);
    if ("tick" in line) return TICK;
    return E.right([{ type: "ApplyConfChange", change: toConfChange(line.conf, this.#cache) }]);
  }

  #compare(line: TransitionLine, before: Node, input: readonly Message[]): LineResult {
    const { panic, set = {}, drew = [] } = line;
    const cache = this.#cache;
    const found = new Differences();
    let after = before;
    let threw: unknown;
    try {
      [after, this.outbox] = stepAll(before, input, this.#step);
    } catch (error) {
      threw = error;
      found.add("step", "an answer", `an exception: ${isInstance(error, Error) ? error.stack : error}`);
    }
    if (panic !== undefined) {
      if (threw === undefined) comparePanic(panic, before, after, this.outbox, found);
      this.#pendingReady = undefined;
      return this.#verdict(line, before, found);
    }
    applyDelta(this.#expected, set, cache);
    this.committed = this.#expected.commit - before.commit;
    const refused = findRefusal(this.outbox);
    if (refused !== undefined) {
      found.add("panic", "none", refused);
    } else if (threw === undefined) {
      compareOutbox(line, input, after, this.outbox, cache, found);
      compareNode({ before, after, expected: this.#expected, set, drew, cache }, found);
    }
    if (!found.none) {
      this.#node = undefined;
      return this.#verdict(line, before, found);
    }
    // The node equals the recorded state except for a newly chosen timeout, so reuse it.
    this.#pendingReady?.add(after, this.outbox);
    if (drew.length > 0) {
      const drawn = draft(after);
      drawn.timeout = O.some(this.#expected.timeout);
      after = drawn;
    }
    if (after !== before) this.#node = E.right(after);
    return AGREE;
  }

  #verdict(line: TransitionLine, before: Node, found: Differences): LineResult {
    if (found.none) return AGREE;
    const rule = findExclusion({
      kind: this.#kind,
      line,
      before,
      expected: this.#expected,
      differences: found.list,
      cache: this.#cache,
    });
    return O.isSome(rule) ? { type: "excluded", rule: rule.value } : { type: "disagree", differences: found.list };
  }

  #skip(line: TransitionLine, why: string, rule: O.Option<Rule>): LineResult {
    if (line.set !== undefined && line.panic === undefined) applyDelta(this.#expected, line.set, this.#cache);
    this.#node = undefined;
    this.#discardPending();
    return this.#excluded(why, rule);
  }

  #excluded(why: string, rule: O.Option<Rule>): LineResult {
    if (O.isSome(rule) && rule.value.kind === this.#kind) return { type: "excluded", rule: rule.value };
    return {
      type: "disagree",
      differences: [{ field: why, expected: "a valid value", got: "an invalid value", echo: false }],
    };
  }

  /** Discards the accumulated effects, which no longer match the recording. */
  #discardPending(): void {
    this.#pendingReady = undefined;
  }
}

/** Steps through `input`. A refusal of any message leaves the node unchanged. */
function stepAll(before: Node, input: readonly Message[], step: StepFunction): Step {
  if (input.length === 1) return step(before, input[0]);
  let after = before;
  const outbox: Effect[] = [];
  for (const message of input) {
    const [next, effects] = step(after, message);
    if (findRefusal(effects) !== undefined) return [next === after ? before : next, effects];
    after = next;
    outbox.push(...effects);
  }
  return [after, outbox];
}

const AGREE: LineResult = { type: "agree" };

const TICK: Either<Unrepresentable, readonly Message[]> = E.right([{ type: "Tick", random: 0 }]);
