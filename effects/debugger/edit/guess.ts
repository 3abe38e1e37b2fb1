// Reconstructs what the recorded reducer did in a step that today's reducer takes differently.
//
// A recording has no outcomes, only a checksum of each: 16 bits for the state, and 16 for the outbox. Two versions of a
// reducer usually differ in one detail, such as a vote or a commit index. So this file varies today's outcome in one
// detail at a time, first the state and then the outbox, until the checksum matches. One wrong variant in 65,536 also
// matches, which is why the report calls the result a guess.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import type { Payloads } from "../../wire/payload.ts";
import { StepChecks } from "../../recording/mod.ts";

/** A diverging step, with the history needed to recompute its checksum. */
export interface UnknownOutcome {
  /** The recording's payload mode. */
  readonly payloads: Payloads;
  /** The state of the last keyframe before the step. */
  readonly keyframe: Node;
  /** The outcomes of the steps since the keyframe. */
  readonly outcomes: readonly Step[];
  /** The step's input. */
  readonly message: Message;
  /** The outcome with the current reducer. */
  readonly actual: Step;
  /** The recorded checksum. */
  readonly check: number;
}

/** The maximum number of steps hashed over all guesses. */
const MAX_HASHED_STEPS = 3_000_000;

/** The two halves of a step's checksum. */
const STATE_BITS = 0xffff_0000;
const OUTBOX_BITS = 0x0000_ffff;

/** A number in a message is varied by up to this much. */
const MAX_OFFSET = 8;

/** Returns a small variation of the actual outcome that matches the recorded checksum, if one is found. */
export function guess(step: UnknownOutcome): Step | null {
  const { actual: [node, outbox], check, keyframe, message, outcomes } = step;
  const [before] = outcomes.at(-1) ?? [keyframe];
  // Each try hashes all steps since the keyframe again.
  let triesLeft = Math.floor(MAX_HASHED_STEPS / (outcomes.length + 1));
  const matches = (candidate: Step, bits: number): boolean => {
    if (triesLeft <= 0) return false;
    triesLeft--;
    return (checksumAfter(step, candidate) & bits) === (check & bits);
  };

  const states = [node, ...stateVariants(before, node, message)];
  const guessedState = states.find((state) => matches([state, outbox], STATE_BITS));
  if (guessedState === undefined) return null;

  const outboxes = [outbox, ...outboxVariants(outbox, guessedState)];
  const guessedOutbox = outboxes.find((effects) => matches([guessedState, effects], OUTBOX_BITS));
  return guessedOutbox === undefined ? null : [guessedState, guessedOutbox];
}

function checksumAfter({ keyframe, outcomes, payloads }: UnknownOutcome, [node, outbox]: Step): number {
  const checks = new StepChecks(payloads);
  checks.begin(keyframe);
  checks.advance();
  for (const [after, effects] of outcomes) checks.step(after, effects);
  return checks.step(node, outbox);
}

/** Yields variations of `after`: one field set to a nearby value, or some fields reverted to `before`. */
function* stateVariants(before: Node, after: Node, message: Message): Generator<Node> {
  const senders = "from" in message ? [message.from] : [];
  const ids = [O.none, ...[...after.configuration.members, ...senders].map(O.some)];
  for (const vote of ids) yield { ...after, vote };
  for (const lead of ids) yield { ...after, lead };

  // The other reducer has probably taken a number from somewhere else, or is off by one.
  const numbers = new Set([...[message, before, after].flatMap(numericValues), after.log.last.index]);
  for (const name of NUMERIC_FIELDS) {
    for (const value of [after[name] - 1, after[name] + 1, ...numbers]) {
      if (value >= 0) yield { ...after, [name]: value };
    }
  }
  for (const timeout of [...[...numbers].map(O.some), O.none]) yield { ...after, timeout };

  const changed = COMMON_FIELDS.filter((name) => before[name] !== after[name]);
  for (const reverted of nonEmptySubsets(changed)) {
    yield { ...after, ...Object.fromEntries(reverted.map((name) => [name, before[name]])) };
  }
  yield before;
}

function* nonEmptySubsets<A>(items: readonly A[]): Generator<readonly A[]> {
  for (let bits = 1; bits < 2 ** items.length; bits++) yield items.filter((_, i) => (bits >> i) & 1);
}

const NUMERIC_FIELDS = ["term", "commit", "stable", "applied", "electionElapsed"] as const;

/** Frequently changing fields that all roles share. */
const COMMON_FIELDS = [
  "term",
  "vote",
  "lead",
  "log",
  "stable",
  "commit",
  "applied",
  "electionElapsed",
  "timeout",
] as const;

function numericValues(value: Message | Node): readonly number[] {
  return Object.values(value).filter((field) => typeof field === "number");
}

/**
 * Yields variations of `outbox`: an effect or message removed, a number changed, or the hard state taken from the node.
 */
function* outboxVariants(outbox: Outbox, { commit, term, vote }: Node): Generator<Outbox> {
  const written = outbox.map((effect): Effect => {
    return effect.type === "Persist" ? { ...effect, hardState: O.some({ term, vote, commit }) } : effect;
  });
  for (const base of [outbox, written]) {
    yield base;
    for (let i = 0; i < base.length; i++) {
      yield base.toSpliced(i, 1);
      for (const other of effectVariants(base[i])) yield base.with(i, other);
    }
  }
  yield [];
}

function* effectVariants(effect: Effect): Generator<Effect> {
  if (effect.type === "Send") {
    for (const message of messageVariants(effect.message)) yield { ...effect, message };
  }
  if (effect.type !== "Persist") return;
  const { then } = effect;
  yield { ...effect, hardState: O.none };
  yield { ...effect, sync: !effect.sync };
  for (let i = 0; i < then.length; i++) {
    yield { ...effect, then: then.toSpliced(i, 1) };
    for (const other of messageVariants(then[i])) yield { ...effect, then: then.with(i, other) };
  }
}

/** Yields variations of `message` with a number changed or the vote inverted. */
function* messageVariants<M extends Message>(message: M): Generator<M> {
  if ("granted" in message) yield { ...message, granted: !message.granted };
  for (const name of ["index", "commit", "term"] as const) {
    const value: unknown = Reflect.get(message, name);
    if (typeof value !== "number") continue;
    for (let other = Math.max(0, value - MAX_OFFSET); other <= value + MAX_OFFSET; other++) {
      if (other !== value) yield { ...message, [name]: other };
    }
  }
}
