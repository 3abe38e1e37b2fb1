// Reconstructs what the recorded reducer did in a step that today's reducer takes differently.
//
// A recording has no outcomes, only a checksum of each: 16 bits for the state, and 16 for the outbox. Two versions of a
// reducer usually differ in one detail, such as a vote or a commit index. So this file varies today's outcome in one
// detail at a time, first the state and then the outbox, until the checksum matches. One wrong variant in 65,536 also
// matches, which is why the report calls the result a guess.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Step } from "../../../core/step.ts";
import type { Payloads } from "../../wire/payload.ts";
import { StepChecks } from "../../recording/mod.ts";
import { outboxVariants, stateVariants } from "./outcome_variants.ts";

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

/** Returns a small variation of the actual outcome that matches the recorded checksum, if one is found. */
export function guess(step: UnknownOutcome): Step | null {
  const { actual: [node, outbox], check, keyframe, message, outcomes } = step;
  const [before] = outcomes.at(-1) ?? [keyframe];
  // Each try hashes all steps since the keyframe again.
  const maxTries = Math.floor(MAX_HASHED_STEPS / (outcomes.length + 1));
  const matches = (candidate: Step, bits: number): boolean =>
    (checksumAfter(step, candidate) & bits) === (check & bits);

  const states = [node, ...stateVariants(before, node, message)].slice(0, maxTries);
  const position = states.findIndex((state) => matches([state, outbox], STATE_BITS));
  if (position === -1) return null;
  const guessedState = states[position];

  const triesLeft = maxTries - (position + 1);
  const outboxes = [outbox, ...outboxVariants(outbox, guessedState)].slice(0, triesLeft);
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
