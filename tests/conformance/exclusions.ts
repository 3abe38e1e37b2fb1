// The rules that exclude a transition from the conformance check. They are consulted only after a difference is found.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Node } from "../../core/mod.ts";
import { isEqual } from "../../effects/describe/difference.ts";
import type { Difference } from "./difference.ts";
import type { ExpectedState } from "./expected.ts";
import { type RunCache, toEntry } from "./entries.ts";
import type { RunKind, TransitionLine } from "./recorded.ts";
import type { RecordedMessage } from "./recorded_message.ts";
import { hasForeignField } from "./foreign_fields.ts";

/**
 * The name of a rule that excludes a transition from the conformance check.
 *
 * @ignore
 */
export type RuleName = "ForeignTerm" | "ForeignMember" | "ForeignReport" | "StateSetByHand";

/** An exclusion rule, valid for one kind of run. */
export interface Rule {
  readonly name: RuleName;
  readonly kind: RunKind;
  readonly reason: string;
}

export const RULES: { readonly [N in RuleName]: Rule } = {
  ForeignTerm: {
    name: "ForeignTerm",
    kind: "fuzz",
    reason: "a local request carries a term, which the reducer's host messages cannot express; etcd panics",
  },
  ForeignMember: {
    name: "ForeignMember",
    kind: "fuzz",
    reason: "a message has a field that is invalid for its type; etcd echoes it, keeps it or panics",
  },
  ForeignReport: {
    name: "ForeignReport",
    kind: "fuzz",
    reason: "the entries reported as applied are not the next ones in the log; the reducer's report is only an index",
  },
  StateSetByHand: {
    name: "StateSetByHand",
    kind: "suite",
    reason: "a test set a state directly that the reducer's role types cannot represent",
  },
};

/** The largest share of the transitions that may be excluded in runs of each kind. */
export const MAX_EXCLUDED_SHARE: { readonly [K in RunKind]: number } = {
  example: 0,
  random: 0,
  suite: 0.002,
  fuzz: 0.01,
};

/** A transition in which the reducer and the recording differ. */
export interface Mismatch {
  readonly kind: RunKind;
  readonly line: TransitionLine;
  readonly before: Node;
  /** The recorded state after the transition, or before it if etcd panicked. */
  readonly expected: ExpectedState;
  readonly differences: readonly Difference[];
  readonly cache: RunCache;
}

/** The rule that excludes these differences, if any. */
export function findExclusion({ kind, line, before, expected, differences, cache }: Mismatch): Option<Rule> {
  if (kind !== "fuzz") return O.none;
  if (differences.every(({ echo }) => echo) && involvesForeignField(line, before, expected)) {
    return O.some(RULES.ForeignMember);
  }
  if (line.panic?.includes("index out of range") && hasReadWithoutEntry(line, expected)) {
    return O.some(RULES.ForeignMember);
  }
  if (!("step" in line)) return O.none;
  const { step } = line;
  if (line.panic !== undefined && carriesTerm(step, before)) return O.some(RULES.ForeignTerm);
  if (step.type === "MsgStorageApplyResp" && !isValidApplyReport(step, before, cache)) {
    return O.some(RULES.ForeignReport);
  }
  return O.none;
}

/** Whether the input or a pending read has a field that is invalid for its type. */
function involvesForeignField(
  line: TransitionLine,
  before: Node,
  { readOnly, pendingReadIndex }: ExpectedState,
): boolean {
  if ("step" in line && hasForeignField(line.step)) return true;
  const asksForReads = before.role === "leader" || before.heldReads.length > 0;
  return asksForReads &&
      [...pendingReadIndex, ...readOnly.pending.map(({ request }) => request)].some(hasForeignField) ||
    asksForReads && "step" in line && line.step.type === "MsgHeartbeatResp";
}

/** Whether a read request lacks its context entry, which makes etcd panic when it responds. */
function hasReadWithoutEntry(line: TransitionLine, { readOnly, pendingReadIndex }: ExpectedState): boolean {
  const requests = [...pendingReadIndex, ...readOnly.pending.map(({ request }) => request)];
  if ("step" in line && line.step.type === "MsgReadIndex") requests.push(line.step);
  return requests.some(({ entries = [] }) => entries.length === 0);
}

/** Whether a local request, which normally has no term, carries one. */
function carriesTerm({ type, from, term = 0 }: RecordedMessage, { id }: Node): boolean {
  if (term === 0) return false;
  return type === "MsgProp" ? from === undefined || from === id : type === "MsgReadIndex" && from === undefined;
}

/** Whether the entries reported as applied match the next unapplied entries in the log. */
function isValidApplyReport({ entries = [] }: RecordedMessage, { log, applied }: Node, cache: RunCache): boolean {
  return entries.every((recorded, i) => {
    const entry = toEntry(recorded, cache);
    const { index } = entry;
    if (index !== applied + 1 + i || index < log.first || index > log.last.index) return false;
    return isEqual(entry, log.at(index));
  });
}
