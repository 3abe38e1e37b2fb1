// Reconstructs the recorded outcome of a diverging step. A recording keeps only 16 bits each of the state and outbox
// hashes, so small variations of the current reducer's outcome are tried until one matches. One wrong guess in 65,536
// also matches.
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

/** Returns a small variation of the actual outcome that matches the recorded checksum, if one is found. */
export function guess(step: UnknownOutcome): O.Option<Step> {
  const { actual: [node, outbox], check, keyframe, message, outcomes } = step;
  const before = outcomes.length === 0 ? keyframe : outcomes[outcomes.length - 1][0];
  let tries = Math.floor(MAX_HASHED_STEPS / (outcomes.length + 1));
  const checkOf = (candidate: Step): number => {
    tries--;
    return checksumAfter(step, candidate);
  };
  const find = <A>(candidates: Iterable<A>, fits: (candidate: A) => boolean): A | null => {
    for (const candidate of candidates) {
      if (tries <= 0) return null;
      if (fits(candidate)) return candidate;
    }
    return null;
  };
  const state = find([node, ...stateVariants(before, node, message)], (candidate) => {
    return checkOf([candidate, outbox]) >>> 16 === check >>> 16;
  });
  if (state === null) return O.none;
  const effects = find([outbox, ...outboxVariants(outbox, state)], (candidate) => {
    return (checkOf([state, candidate]) & 0xffff) === (check & 0xffff);
  });
  return effects === null ? O.none : O.some([state, effects]);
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
  const ids = [...after.configuration.members, ..."from" in message ? [message.from] : []];
  for (const vote of [O.none, ...ids.map(O.some)]) yield { ...after, vote };
  for (const lead of [O.none, ...ids.map(O.some)]) yield { ...after, lead };
  const numbers = new Set([
    ...numericValues(message),
    ...numericValues(before),
    ...numericValues(after),
    after.log.last.index,
  ]);
  for (const name of ["term", "commit", "stable", "applied", "electionElapsed"] as const) {
    for (const n of [after[name] - 1, after[name] + 1, ...numbers]) if (n >= 0) yield { ...after, [name]: n };
  }
  for (const n of [...numbers, null]) yield { ...after, timeout: O.fromNullable(n) };
  const names = COMMON_FIELDS.filter((name) => before[name] !== after[name]);
  for (let mask = 1; mask < 1 << names.length; mask++) {
    const members = names.filter((_, i) => (mask >> i) & 1).map((name) => [name, before[name]] as const);
    yield { ...after, ...Object.fromEntries(members) };
  }
  yield before;
}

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
  return Object.values(value).filter((member) => typeof member === "number");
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
  if (effect.type === "Send") { for (const message of messageVariants(effect.message)) yield { ...effect, message }; }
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
    if (!(name in message)) continue;
    for (let by = -8; by <= 8; by++) {
      const value: unknown = Reflect.get(message, name);
      if (typeof value === "number" && by !== 0 && value + by >= 0) yield { ...message, [name]: value + by };
    }
  }
}
