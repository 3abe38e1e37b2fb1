// Generates the candidates that `guess.ts` compares with a recorded checksum: variants of a step's state and outbox that
// differ in one detail, as the outcome of another version of the reducer might.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox } from "../../../core/outbox.ts";

/** A number in a message is varied by up to this much. */
const MAX_OFFSET = 8;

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

/** Yields variations of `after`: one field set to a nearby value, or some fields reverted to `before`. */
export function* stateVariants(before: Node, after: Node, message: Message): Generator<Node> {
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

function numericValues(value: Message | Node): readonly number[] {
  return Object.values(value).filter((field) => typeof field === "number");
}

/**
 * Yields variations of `outbox`: an effect or message removed, a number changed, or the hard state taken from the node.
 */
export function* outboxVariants(outbox: Outbox, { commit, term, vote }: Node): Generator<Outbox> {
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
